package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

const aboutQueues = "For a pattern, open keeps workers waiting for more items until finish, and pause stops new claims until resume. "

func steerTool() Tool {
	tool := define("bb_steer", Replaces, "Change posted items, or invalidate findings. cancel withdraws items, even from a holder. retry sends done, parked or cancelled ones "+
		"back to be redone, with your note. edit replaces the given fields, as in bb_post, of items that nobody holds. "+
		"accept keeps outdated results as they are. "+
		aboutQueues+aboutInvalidate,
		2, []param{
			{"action", oneOf("cancel", "retry", "edit", "accept", "open", "finish", "pause", "resume", "invalidate"), ""},
			{"keys", aList, "or one pattern, such as claims/*"},
			{"note", aString, "why, with cancel, retry or invalidate"},
			{"dependents", aFlag, "also cancel or redo the items that need them"},
			{"status", aString, "only items of this status"},
			{"from_step", aString, "with retry: a job forgets this step and later ones"},
			{"text", aString, ""},
			{"needs", aList, ""},
			{"after", aList, ""},
			{"priority", anInteger, ""},
			{"for", aString, "empty: anybody"},
		}, steer)
	tool.withoutItems = &on(boardpb.Surface_SURFACE_KV, invalidateTool())[0]
	return tool
}

type steerInput struct {
	Action, Note, Status, Text string
	Keys                       []string
	FromStep                   string `json:"from_step"`
	Dependents                 *bool
	Needs, After               *[]string
	Priority                   *float64
	For                        *string
}

// check refuses arguments that the action would ignore. It lets empty values pass, because some MCP clients
// make a model fill in every field.
func (in steerInput) check() error {
	switch {
	case len(in.Keys) == 0 || slices.Contains(in.Keys, ""):
		return badInput("keys must name items, or one pattern such as claims/*")
	case len(in.Keys) > 1 && (in.ofQueue() || slices.ContainsFunc(in.Keys, isPattern)):
		return badInput("a pattern must stand alone in keys, and a queue is one pattern")
	case in.edits() && in.Action != "edit":
		return badInput("text, needs, after, priority and for go only with the action edit; %s takes its reason in note", in.Action)
	case in.withDependents() && in.Action != "cancel" && in.Action != "retry":
		return badInput("dependents goes only with the action cancel or retry")
	case in.FromStep != "" && in.Action != "retry":
		return badInput("from_step goes only with the action retry")
	case in.Status != "" && (in.ofQueue() || in.Action == "accept"):
		return badInput("the action %s takes no status", in.Action)
	}
	return nil
}

// edits reports whether a field of the action edit has a value that is not empty.
func (in steerInput) edits() bool {
	setsPriority := in.Priority != nil && *in.Priority != 0
	setsPrerequisites := filled(in.Needs) || filled(in.After)
	return in.Text != "" || setsPrerequisites || setsPriority || in.assigns()
}

func (in steerInput) assigns() bool {
	return in.For != nil && *in.For != ""
}

func (in steerInput) withDependents() bool { return in.Dependents != nil && *in.Dependents }

// ofQueue reports whether the action is about a whole queue, as pause is, rather than about items.
func (in steerInput) ofQueue() bool {
	return !slices.Contains([]string{"cancel", "retry", "edit", "accept"}, in.Action)
}

func (in steerInput) redoesOutdated() bool { return in.Action == "retry" && in.Status == "outdated" }

func isPattern(key string) bool { return strings.Contains(key, "*") }

// selection returns the items that the call is about. A retry takes a done item only if the model
// names its key or its status, so that a pattern does not redo all finished work.
func (in steerInput) selection() (client.Selection, error) {
	s := client.Selection{Keys: in.Keys}
	if len(in.Keys) == 1 {
		s = client.Selection{Pattern: in.Keys[0]}
	}
	if in.redoesOutdated() {
		return s, nil
	}
	statuses := in.Status
	if in.Action == "retry" && !isPattern(in.Keys[0]) {
		statuses = cmp.Or(statuses, "parked cancelled done delayed")
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(statuses, ",", " ")) {
		status := boardpb.ItemStatus(boardpb.ItemStatus_value["ITEM_STATUS_"+strings.ToUpper(name)])
		if status == boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED {
			return s, badInput("status is one of ready, held, blocked, delayed, parked, done and cancelled, or for retry only outdated")
		}
		s.Statuses = append(s.Statuses, status)
	}
	return s, nil
}

func steer(ctx context.Context, a *Agent, in steerInput) (*client.Observation, error) {
	if in.Action == "invalidate" {
		return invalidate(ctx, a, in)
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	if in.ofQueue() {
		return steerQueue(ctx, a, in)
	}
	items, err := in.selection()
	if err != nil {
		return nil, err
	}
	var did string
	var n client.Steered
	switch keyed := client.WithIdempotencyKey(inprocess.Patient(ctx), a.Key); in.Action {
	case "cancel":
		n, err = a.board().Cancel(keyed, items, client.CancelOptions{Reason: in.Note, Dependents: in.withDependents()})
		did = "cancelled " + counted(n.Changed, "item")
	case "retry":
		n, err = a.board().Retry(keyed, items, client.RetryOptions{Note: in.Note, Dependents: in.withDependents(),
			Outdated: in.redoesOutdated(), FromStep: in.FromStep})
		did = "sent " + counted(n.Changed, "item") + " back to the queue"
	case "accept":
		n, err = a.board().Accept(keyed, items, in.Note)
		did = "accepted " + counted(n.Changed, "item")
	case "edit":
		changes, fields, bad := in.changes()
		if bad != nil {
			return nil, bad
		}
		n, err = a.board().Edit(keyed, items, changes)
		did = "set " + strings.Join(fields, ", ") + " of " + counted(n.Changed, "item")
	}
	isPartial := errors.Is(err, client.ErrPartial)
	n, err = client.AllowPartial(n, err)
	if refused, is := errors.AsType[*client.Error](err); is && n.Changed > 0 {
		refused.Result.Message += "; before that, the call " + did
	}
	if err != nil {
		return nil, err
	}
	out := append(lines{did}, a.describeSteering(ctx, in, n)...)
	if in.Action == "retry" && in.Status == "delayed" {
		out = append(out, a.describePausingSlots(ctx, in.Keys[0])...)
	}
	if unknown := n.UnknownKeys(); n.Unknown > 0 {
		out.add("No item has these keys: %s.", someOf(unknown, namedItems, n.Unknown-uint64(len(unknown))))
	}
	// A call that has left out some of its items is no success, whatever it has done with the others.
	switch {
	case n.Forbidden > 0:
		return &client.Observation{Outcome: "forbidden", Text: "forbidden: " + out.String()}, nil
	case isPartial:
		return &client.Observation{Outcome: "not_ready", Text: "not_ready: " + out.String()}, nil
	}
	return ok("%s", out)
}

// changes returns the changes of an edit. It also lists their fields for the answer, because an
// empty value clears a field.
func (in steerInput) changes() (c client.Changes, fields []string, err error) {
	// Some MCP clients make a model fill every field. The empty values of such a call must not clear anything, so they are
	// dropped. Such a call has priority and for, and also both needs and after. A list that was filled with [""] arrives here
	// as absent, so dependents serves as a sign too: no real edit has that field.
	restFilled := in.Needs != nil && in.After != nil || in.Dependents != nil
	if in.Priority != nil && in.For != nil && restFilled {
		in.Needs = unless(!filled(in.Needs), in.Needs)
		in.After = unless(!filled(in.After), in.After)
		in.Priority = unless(*in.Priority == 0, in.Priority)
		in.For = unless(*in.For == "", in.For)
	}
	c = client.Changes{Needs: in.Needs, After: in.After, Assignee: in.For, Reason: in.Note}
	if in.Text != "" {
		c.Value = jsonString(in.Text)
	}
	for name, given := range map[string]bool{"text": in.Text != "", "needs": in.Needs != nil, "after": in.After != nil,
		"priority": in.Priority != nil, "for": in.For != nil} {
		if given {
			fields = append(fields, name)
		}
	}
	slices.Sort(fields)
	if len(fields) == 0 {
		return c, nil, badInput("edit needs text, needs, after, priority or for")
	}
	c.Priority, err = priorityOf(in.Priority)
	return c, fields, err
}

func filled(list *[]string) bool { return list != nil && len(*list) > 0 }

func unless[T any](blank bool, value *T) *T {
	if blank {
		return nil
	}
	return value
}

// describeSteering says what a cancel, a retry or an edit did besides changing the selected items, and what it left undone.
func (a *Agent) describeSteering(ctx context.Context, in steerInput, n client.Steered) (out lines) {
	if keys := n.OutdatedKeys(); n.Outdated > 0 {
		out.add("That leaves %s outdated: %s. With their keys, %s.",
			counted(n.Outdated, "dependent"), someOf(keys, len(keys), n.Outdated-uint64(len(keys))), outdatedAdvice)
	}
	if n.Dependents > 0 && in.Action == "retry" {
		out.add("It also sent back %s.", counted(n.Dependents, "dependent"))
	} else if n.Dependents > 0 {
		out.add("It also cancelled %s.", counted(n.Dependents, "dependent"))
	}
	if n.Withdrawn > 0 {
		out.add("It withdrew %s that triggers had posted for the old result.", counted(n.Withdrawn, "item"))
	}
	if keys := n.ChildrenLeftKeys(); n.ChildrenLeft > 0 {
		out.add("It left %s that the cancelled jobs had posted as children or waited for: %s. To cancel those too, call bb_steer with their keys.",
			counted(n.ChildrenLeft, "unfinished item"), someOf(keys, len(keys), n.ChildrenLeft-uint64(len(keys))))
	} else if n.ChildrenUnknown {
		out.add("The board did not say whether children of these items are left. To look, call bb_claims.")
	}
	unchanged := n.Forbidden + n.Skipped // the items that the call has reached but not changed
	switch {
	case n.Held > 0 && in.Action != "edit":
		out.add("It ended %s with their locks. A holder hears of it at its next tool call, and may edit files until then.", counted(n.Held, "lease"))
	case n.Held > 0:
		unchanged += n.Held
		out.add("It left %s unchanged. Call bb_send to tell the holder, or cancel it, edit it and retry it.", counted(n.Held, "held item"))
	}
	if n.Done > 0 {
		out.add("It found %s done already, with a result from before this edit. To have the work redone, call bb_steer with the action retry and the keys.",
			counted(n.Done, "item"))
	}
	if n.Forbidden > 0 {
		out.add("It left %s unchanged that only the poster or an orchestrator may change. To ask them, call bb_send.", counted(n.Forbidden, "item"))
	}
	if n.Skipped > 0 {
		out.add("It skipped %s that lost the input or a prerequisite, or would be in a cycle or exceed max_rounds. To learn which, call bb_steer for each key alone.", counted(n.Skipped, "item"))
	}
	retriesOnlyParked := in.Action == "retry" && in.Status == "" && isPattern(in.Keys[0])
	switch reached := n.Changed + unchanged; {
	case reached == 0 && n.Dependents+n.Withdrawn > 0: // the selected items were cancelled or sent back already
	case reached == 0 && retriesOnlyParked:
		out.add("No parked item matched. For done or cancelled ones, call bb_steer with that status, or with their keys.")
	case reached == 0:
		out.add("Nothing matched that has a status for %s. To see the items, call bb_claims with keys or a pattern.", in.Action)
	case !isPattern(in.Keys[0]) && reached < uint64(len(slices.Compact(slices.Sorted(slices.Values(in.Keys))))):
		out.add("The other keys are no items, or have no status for %s. To see them, call bb_claims with keys.", in.Action)
	}
	if in.Action == "cancel" && n.Changed > 0 {
		// A token that cannot read the whole board gets no count.
		if queue, _, _ := a.board().Queue(ctx, "**", client.ReadOptions{}); queue.GetStuck() > 0 {
			out.add("The board now has %s that cannot run until you retry what they need, edit their needs or cancel them. "+
				"To see them, call bb_claims with status blocked.", counted(queue.Stuck, "blocked item"))
		}
	}
	if in.Action == "edit" && n.Changed > 0 && in.assigns() {
		out = append(out, a.warnOfAbsentAssignees(ctx, []string{*in.For})...)
	}
	return out
}

func steerQueue(ctx context.Context, a *Agent, in steerInput) (*client.Observation, error) {
	op := &boardpb.QueueSet{Pattern: in.Keys[0], Reason: in.Note}
	var now string
	switch in.Action {
	case "open":
		op.Open, now = new(true), "is open: workers keep waiting for more items. After the last one, call bb_steer with the action finish"
	case "finish":
		op.Open, now = new(false), "takes no more work: workers stop once its items have ended"
	case "pause":
		op.Paused, now = new(true), "is paused: held items go on, and nothing new is granted. To end that, call bb_steer with the action resume"
	case "resume":
		op.Paused, now = new(false), "is not paused"
	}
	res, err := a.do(ctx, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}})
	if err != nil {
		return nil, err
	}
	out := lines{fmt.Sprintf("the queue %s %s.", op.Pattern, now)}
	if res.Tally.GetChanged() == 0 {
		out.add("It was so already.")
	}
	if in.Note != "" && in.Action != "pause" {
		out.add("Workers do not get this note. To tell them something, call bb_send.")
	}
	if in.Action == "finish" || in.Action == "resume" {
		rules, _, _ := a.board().Rules(ctx, op.Pattern, client.ReadOptions{}) // the change is made, so a failed read costs only the notes below
		var others []string
		for _, row := range rules.GetRules() {
			out = append(out, warnOfBudget(row.Rule)...)
			stillOpen := in.Action == "finish" && row.Rule.Open
			stillPaused := in.Action == "resume" && row.Rule.Paused
			if stillOpen || stillPaused {
				others = append(others, row.Rule.Pattern)
			}
		}
		if len(others) > 0 {
			out.add("But the rules of %s still apply to its items. To %s those, call bb_steer with each pattern.", someOf(others, listedRules, 0), in.Action)
		}
	}
	return ok("%s", out)
}
