package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/budgettext"
	"raftboard/internal/fence"
	"raftboard/internal/nextstep"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

const aboutWaiting = "With wait, it waits until the items have ended, and shows their results; with status held, until one is claimed."

func claimsTool() Tool {
	return define("bb_claims", Reads, "Count the work items, and list those of one status (default: held and ready). It shows your own leases again, "+
		"who else is here, and locked paths. "+aboutWaiting,
		0, []param{
			{"pattern", aString, ""},
			{"status", oneOf("held", "ready", "blocked", "delayed", "parked", "done", "cancelled", "outdated"), ""},
			{"after", aString, ""},
			{"keys", aList, "instead of a pattern"},
			{"wait", aWait, ""},
			{"since", aString, `"start", then as the answer says: shows each ended item once, and wait ends at the next one`},
			{"log", aString, "an item's key: shows its attempts and what it printed"},
			{"generation", aNumber, "with log: an earlier attempt"},
		}, listClaims)
}

type claimsInput struct {
	Pattern, Status, After string
	Keys                   []string
	Wait                   seconds
	Since, Log             string
	Generation             uint64

	feeders *feederWait // set by showOutcomes
}

func listClaims(ctx context.Context, a *Agent, in claimsInput) (*client.Observation, error) {
	if a.Job != nil && in.Pattern == "" && len(in.Keys) == 0 && in.Log == "" {
		in.Pattern = a.Job.Keys[0] // its own group
	}
	switch {
	case in.Log != "":
		return showLog(ctx, a, in)
	case in.Generation > 0:
		return nil, badInput("generation goes only with log")
	case len(in.Keys) > 0 || in.Wait > 0 || in.Since != "":
		return showOutcomes(ctx, a, in)
	}
	b := a.board()
	statuses := strings.Fields(cmp.Or(in.Status, "held ready"))
	// Each function in reads fills in some of these variables, and a.all runs them.
	var queue *wirepb.QueueAnswer
	var own, team lines
	pages, hasMore := make([][]*wirepb.LeaseRow, len(statuses)), make([]bool, len(statuses))
	me := a.startPrincipal(ctx)
	reads := []func() error{func() (err error) {
		queue, _, err = b.QueueWithSums(ctx, cmp.Or(in.Pattern, "**"), client.ReadOptions{})
		if in.Pattern == "" && limitedToKeys(err) {
			keys, _ := b.OwnKeys(ctx, nil) // without them, the advice still holds
			return badInput("you cannot read all of this board, so pattern must name the items that you work on, within your keys %s", strings.Join(keys, ", "))
		}
		return err
	}}
	for i, status := range statuses {
		page := claimsInput{Pattern: in.Pattern, Status: status, After: in.After}
		reads = append(reads, func() (err error) {
			const anyHolder = ""
			pages[i], hasMore[i], err = itemsOf(ctx, b, page, anyHolder)
			if err == nil && status == "held" && len(pages[i]) > 0 {
				own, err = a.ownLeases(ctx, b, page, me, pages[i], hasMore[i])
			}
			return err
		})
	}
	if in.Status == "" && in.After == "" && a.Job == nil {
		reads = append(reads, func() (err error) { team, err = a.describeTeam(ctx, me); return err })
	}
	if err := a.all(reads...); err != nil {
		return nil, err
	}
	out := append(lines{describeCounts(queue)}, own...)
	fenced := append(describeSums(queue), describeRules(queue.GetRules())...) // may hold text of other agents, so it is shown as data
	var nextCalls lines
	if in.Status == "" && queue.GetCounts().GetDelayed() > 0 {
		out[0] += heldUpRemark(ctx, b, in.Pattern)
	}
	for i, rows := range pages {
		for _, row := range rows {
			renewed := row.Status == boardpb.ItemStatus_ITEM_STATUS_HELD && a.keeps(ctx, row.Lease.Loop)
			fenced.add("%s", describeItem(row, renewed))
		}
		if hasMore[i] {
			nextCalls.add("For more, call bb_claims with %sstatus %s and after %s",
				repeated("pattern %s", in.Pattern), statuses[i], rows[len(rows)-1].Lease.Key)
		}
	}
	if len(fenced) > 0 {
		out.add("%s", modeltext.Fence(fenced.String()))
	}
	return ok("%s", slices.Concat(out, team, nextCalls))
}

// limitedToKeys reports whether a read was refused because the credential reaches only some keys, so that a narrower
// pattern would help. A credential for other boards is refused with the same code and field, so we rule that case out.
func limitedToKeys(err error) bool {
	e, is := errors.AsType[*client.Error](err)
	return is && nextstep.RefusesKeys(e.Result)
}

// What a model can do about results that no longer stand.
const (
	outdatedAdvice    = "call bb_steer with retry and status outdated to redo the work, or with accept to use it as it is"
	invalidatedAdvice = "call bb_steer with retry and the key to redo the work"
)

func describeCounts(queue *wirepb.QueueAnswer) string {
	n := queue.GetCounts()
	text := fmt.Sprintf("%d ready, %d held, %d blocked, %d delayed, %d parked, %d done", n.GetReady(), n.GetHeld(), n.GetBlocked(), n.GetDelayed(), n.GetParked(), n.GetDone())
	if n.GetCancelled() > 0 {
		text += fmt.Sprintf(", %d cancelled", n.GetCancelled())
	}
	if w := queue.GetWithdrawn(); w.GetOutdated()+w.GetOutdatedJobs() > 0 {
		text += fmt.Sprintf("; %d outdated: %s", w.Outdated+w.OutdatedJobs, outdatedAdvice)
	}
	if n := queue.GetWithdrawn().GetInvalidated(); n > 0 {
		text += fmt.Sprintf("; %d invalidated: %s", n, invalidatedAdvice)
	}
	if queue.GetForOthers() > 0 {
		text += fmt.Sprintf("; %d assigned to others", queue.GetForOthers())
	}
	if queue.GetOwed() > 0 {
		text += "; " + advice.Owed(queue) + ", so ask your user to purge finished items or raise max_board_bytes"
	}
	if queue.GetOpen() {
		text += "; the queue is open, so more work is coming"
	}
	return text
}

// describeRules lists the rules that allow no grant now.
func describeRules(rows []*wirepb.RuleRow) (out lines) {
	rows = slices.DeleteFunc(rows, func(row *wirepb.RuleRow) bool { return row.HoldsBack == "" })
	for _, row := range rows[:min(len(rows), listedRules)] {
		out.add("%s", heldBack(row.Rule.Pattern, row.HoldsBack))
		if row.Rule.Reason != "" {
			out.add("%s", indent(row.Rule.Reason))
		}
	}
	if len(rows) > listedRules {
		out.add("%d more queues are paused or at a limit", len(rows)-listedRules)
	}
	return out
}

// listedRules bounds describeRules, because a board may have hundreds of rules.
const listedRules = 10

func heldBack(pattern, why string) string {
	return "the queue " + pattern + " " + budgettext.HeldBack(why)
}

// warnOfBudget warns that a queue's budget is spent. It refers the model to its user: no tool can raise
// a budget, because budgets are there to limit the agents.
func warnOfBudget(rule *boardpb.QueueRule) (out lines) {
	if s := rule.StoppingBudget(); s != nil {
		out.add("The queue %s has %s, so its items do not start. Ask your user to raise that budget.", rule.Pattern, budgettext.Spent(s))
	}
	return out
}

// The items of one status get statusBytes of an answer. That includes the line with the lease of each held item,
// which has the key twice and about leaseLineBytes more.
const statusBytes, leaseLineBytes = 10_000, 70

// itemsOf reads one page of the items of a status. The board filters by state, and a state may have several statuses.
func itemsOf(ctx context.Context, b *client.Board, in claimsInput, holder string) (rows []*wirepb.LeaseRow, more bool, err error) {
	// A status that is not also the name of a state belongs to the state free, except for cancelled.
	states := []boardpb.LeaseState{cmp.Or(boardpb.LeaseState(boardpb.LeaseState_value["LEASE_STATE_"+strings.ToUpper(in.Status)]), boardpb.LeaseState_LEASE_STATE_FREE)}
	outdated := in.Status == marktext.WordOutdated
	if in.Status == "cancelled" {
		states[0] = boardpb.LeaseState_LEASE_STATE_PARKED
	} else if outdated {
		states = append(states, boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE)
	}
	room := statusBytes
	// The first read asks for just enough rows. If too many of them have another status, the later reads ask for far more.
	for after, limit := in.After, uint32(pageRows+1); ; limit = 1000 {
		page, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: in.Pattern, Holder: holder, States: states, Outdated: outdated,
			After: after, Limit: limit}, client.ReadOptions{})
		for _, row := range page.GetLeases() {
			if !outdated && word(row.Status, "ITEM_STATUS_") != in.Status {
				continue
			}
			room -= len(fence.Lines(describeItem(row, false)))
			if in.Status == "held" {
				room -= 2*len(row.Lease.Key) + leaseLineBytes
			}
			if len(rows) == pageRows || room < 0 && len(rows) > 0 {
				return rows, true, nil
			}
			rows = append(rows, row)
		}
		if after = page.GetNext(); after == "" {
			return rows, false, err
		}
	}
}

// ownLeases lists the agent's leases, however many items others hold. It leaves out the leases of other loops, that is, other
// sessions under the same principal, which the model would take for its own work. held is the first page of
// everybody's held items, and more says that further pages exist.
func (a *Agent) ownLeases(ctx context.Context, b *client.Board, in claimsInput, principal func() (string, error),
	held []*wirepb.LeaseRow, more bool) (out lines, err error) {
	me, err := principal()
	if err != nil {
		return nil, err
	}
	rows := slices.DeleteFunc(slices.Clone(held), func(row *wirepb.LeaseRow) bool { return row.Lease.Owner != me })
	if more {
		rows, _, err = itemsOf(ctx, b, in, me)
	}
	loop := a.Loop
	onlyNamed := a.Loop == "" && a.Agent != "" // the loop must be looked up by the agent's name
	if len(rows) > 0 && err == nil && onlyNamed {
		// The cached loop of that name may have ended. Only a write shows that, so send a keepalive.
		err = a.inLoop(ctx, func(l *client.Loop) error {
			loop = l.ID()
			_, err := l.Keepalive(ctx)
			return err
		})
	}
	for _, row := range rows {
		if l := row.Lease; (loop == "" || l.Loop == loop) && (a.Job == nil || l.Key == a.Job.Key) {
			out.add("you hold %s (generation %d), lease: %s", l.Key, l.Generation, lease.HandleOf(b, l))
			if a.Item == nil {
				continue // no worker has started this agent for an item, so the notice below is not meant for it
			}
			// Once an item's Git changes are offered for merging, offeredText tells the item's agent to stop.
			if offered, err := a.hasOffered(ctx, row); err != nil {
				return nil, err
			} else if offered {
				out.add("You have %s", offeredText(l.Key))
			}
		}
	}
	return out, err
}

// blockedBy names the keys that block an item. It returns "" if there are none, as when the item's
// job waits and the board does not say for what.
func blockedBy(keys []string) string {
	if len(keys) == 0 {
		return ""
	}
	return " by " + strings.Join(keys, ", ")
}

// describeItem words one item. renewed says that the lease is renewed for the reader, who then sees
// no countdown.
func describeItem(row *wirepb.LeaseRow, renewed bool) string {
	l := row.Lease
	line := "- " + l.Key + " " + cmp.Or(marktext.Standing(l), word(row.Status, "ITEM_STATUS_"))
	switch row.Status {
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		lasts := span(max(row.ExpiresInMs, row.FreeInMs)) + " left unless it is renewed"
		if renewed {
			lasts = keptAlive
		}
		line += " by " + l.Owner + ", " + lasts
		if len(l.PartialRefs) > 0 {
			line += ", partial work: " + l.PartialRefs[0]
		}
	case boardpb.ItemStatus_ITEM_STATUS_DONE:
		line += fmt.Sprintf(" by %s, result: %s", l.Owner, cmp.Or(l.ResultRef, "none"))
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		line += " for " + span(row.FreeInMs)
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		line += blockedBy(row.BlockedBy)
	}
	if marktext.Standing(l) != "" {
		line += "; " + marktext.Cause(l)
	} else if source := l.Lineage.GetHeldUpBy(); source != "" {
		line += ", because a result of " + source + " is outdated"
	}
	if l.Wait != "" {
		line += ", its job " + queuetext.Suspended(l)
	}
	if l.HasAttachments {
		line += ", with input files"
	}
	if l.Question {
		line += ", a question to " + cmp.Or(l.FirstAssignee, l.Assignee)
	} else if l.Assignee != "" {
		line += ", assigned to " + l.Assignee
	}
	if row.HeldBack != "" {
		line += ", but " + heldBack(row.Rule, row.HeldBack)
	}
	if row.WaitsForRoom {
		line += ", but its output waits for room on the board"
	}
	if l.Retried != nil {
		line += ", sent back by " + l.Retried.By
	}
	line += landingLines(row.Landing, previewBytes)
	if row.Running != nil && !renewed {
		line += "\n" + indent(describeAttempt(row.Running))
	}
	if l.Reason != "" {
		line += "\n" + indent(reasonForModel(l.Reason))
	}
	return line
}
