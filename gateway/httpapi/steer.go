package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// steeredItems names the items of a cancel, a retry or an edit.
type steeredItems struct {
	itemSelection
	Keys   []string  `json:"keys" doc:"Several items, instead of a key or a pattern."`
	Status oneOrMore `json:"status" enum:"ready delayed blocked held parked cancelled done stalled retrying" doc:"Only items with one of these statuses. stalled and retrying are those of GET /search, and stand alone."`

	MayAffect []string `json:"may_affect,omitempty" doc:"With if_match: the other items that a retry may redo, withdraw or make outdated. It is refused if it would reach any more."`
}

// A steering is one of Board.Cancel, Board.Retry, Board.Edit and Board.Accept with its options.
type steering func(context.Context, client.Selection) (client.Steered, error)

func cancelItems(q *request, in *struct {
	steeredItems
	Reason     string `json:"reason" doc:"Why the work is withdrawn."`
	Dependents bool   `json:"dependents" doc:"Also cancel the items that need a cancelled one, directly or through others."`
	Children   bool   `json:"children,omitempty" doc:"Also cancel the items that their jobs have posted as children, and theirs, even below items that are done or cancelled."`
}) (jsonform.Object, error) {
	return in.steer(q, in, func(ctx context.Context, items client.Selection) (client.Steered, error) {
		return q.board.Cancel(ctx, items, client.CancelOptions{Reason: in.Reason, Dependents: in.Dependents, Children: in.Children})
	})
}

// retryItems puts the parked items back into the queue, or those of another status.
func retryItems(q *request, in *struct {
	steeredItems
	Note       string `json:"note" doc:"The next claimant is told this."`
	Dependents bool   `json:"dependents,omitempty" doc:"Also redo the done and held items that used a result which is or was sent back."`
	Afresh     bool   `json:"forget_steps,omitempty" doc:"Drop the stored steps of the items, so that they run all again. Without a status, this takes the parked items and those that wait."`
	Outdated   bool   `json:"outdated,omitempty" doc:"Instead of a status: redo the outdated items, and the outdated ones that they were made from."`
	FromStep   string `json:"from_step,omitempty" doc:"Make the job of one key forget the step or wait of this name, and all that came after it. It needs no status."`
}) (jsonform.Object, error) {
	needsNoStatus := in.Afresh || in.Outdated || in.FromStep != ""
	switch {
	case in.Status == nil && needsNoStatus:
	// In 0.6.0 this request ended delays. It must not retry the parked items instead, if their number happens to match.
	case in.Status == nil && in.Expect != nil && !in.Dependents:
		return nil, badRequest("status", `add "status":"parked", or "status":"delayed" to end delays`, "expect needs a status")
	case in.Status == nil && in.Key != "" && !in.Dependents: // a key says which item is meant, so its delay may end too
		in.Status = oneOrMore{"parked", "delayed"}
	case in.Status == nil:
		in.Status = oneOrMore{"parked"}
	case slices.Contains(in.Status, "stalled"):
		return nil, badRequest("status", "use one of: parked, cancelled, done, delayed, retrying", "a retry cannot take stalled items")
	}
	o, err := in.steer(q, in, func(ctx context.Context, items client.Selection) (client.Steered, error) {
		if slices.Contains(in.Status, "retrying") { // of those, only the ones in a pause have anything to retry
			items.Statuses = []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DELAYED}
		}
		return q.board.Retry(ctx, items, client.RetryOptions{Note: in.Note, Dependents: in.Dependents, ForgetSteps: in.Afresh,
			Outdated: in.Outdated, FromStep: in.FromStep})
	})
	if res := endedOtherwise(err); res != nil && !in.Outdated {
		res.Hint = fmt.Sprintf(`to retry it all the same, send "status":%q`, res.Field)
		return nil, refuse(res)
	}
	return append(o, jsonform.Obj("count", o.Get("changed"))...), err // as in the answer of a release
}

// endedOtherwise returns a copy of the refusal in err if it says that the item is parked, cancelled, done or delayed.
// A retry that named that status would take the item. For any other error it returns nil.
func endedOtherwise(err error) *boardpb.Result {
	if !errors.Is(err, client.ErrWrongState) || !slices.Contains([]string{"parked", "cancelled", "done", "delayed"}, resultOf(err).Field) {
		return nil
	}
	return proto.CloneOf(resultOf(err))
}

func editItems(q *request, in *struct {
	steeredItems
	Priority *uint32      `json:"priority" doc:"From 0, which is claimed first, to 9."`
	Delay    *millis      `json:"delay_ms" doc:"How long nobody can claim the item, from now. 0 ends a delay."`
	Needs    *[]string    `json:"needs" doc:"Replaces the list of items that must be done first."`
	After    *[]string    `json:"after" doc:"Replaces the list of keys and patterns that must have ended first."`
	For      *string      `json:"for" doc:"The only principal that can claim the item. An empty text lets anybody claim it."`
	Value    jsonform.Raw `json:"value" doc:"The new input: any JSON value."`
	Reason   string       `json:"reason" doc:"Why the item is changed."`

	Attachments *jsonform.Uploads `json:"attachments,omitempty" doc:"Replaces the files of the input with these, each as POST /uploads gave it."`
}) (jsonform.Object, error) {
	changesOrder := in.Priority != nil || in.Delay != nil
	changesPrerequisites := in.Needs != nil || in.After != nil
	changesInput := in.Value != nil || in.Attachments != nil
	if !changesOrder && !changesPrerequisites && !changesInput && in.For == nil {
		return nil, badRequest("body", "add one of: priority, delay_ms, needs, after, for, value, attachments", "the body names no change")
	}
	changes := client.Changes{Priority: in.Priority, Needs: in.Needs, After: in.After, Assignee: in.For, Value: in.Value, Reason: in.Reason}
	if in.Attachments != nil {
		changes.Attachments = new(in.Attachments.Messages())
	}
	if in.Delay != nil {
		changes.Delay = new(in.Delay.duration())
	}
	return in.steer(q, in, func(ctx context.Context, items client.Selection) (client.Steered, error) {
		return q.board.Edit(ctx, items, changes)
	})
}

// steer applies a steering to the selected items. body is the whole request, which a repeat must match.
func (in steeredItems) steer(q *request, body any, apply steering) (jsonform.Object, error) {
	items, err := in.selection()
	if err != nil {
		return nil, err
	}
	// q.ctx carries the request's idempotency key, and this context does not. The switch below decides which key the commands get.
	ctx := inprocess.Patient(q.r.Context())
	if in.searches() {
		if items, err = in.found(q, items); err != nil {
			return nil, err
		}
	}
	listed := newListing()
	if in.List {
		items.List = listed.add
	}
	// The node checks these itself, so a repeat needs the verdict of the first try.
	hasPrecondition := in.Expect != nil || in.Generation != nil || in.guardsEffects(q)
	var replayed bool
	switch {
	case in.DryRun: // no key, so that it stays unused for the real request that follows
	case in.searches() || hasPrecondition:
		// verified uses up the request's key to store its verdict, so the commands get a key derived from it, or none.
		if items, replayed, err = in.verified(ctx, q, body, items, apply); err != nil {
			return nil, err
		}
		if in.sameEachTime() {
			ctx = client.WithIdempotencyKey(ctx, keynames.NextSubkey(q.idempotencyKey))
		}
	default: // the request's own key
		ctx = inprocess.Patient(q.ctx)
	}
	total, err := apply.unlessEmpty(ctx, items)
	if errors.Is(err, client.ErrPartial) {
		return nil, withSteeredCounts(err, total, replayed || q.replay.Happened())
	}
	if err != nil {
		changedSome := total.Changed+total.Dependents+total.Children+total.Withdrawn > 0
		return nil, partlyDone(err, !in.DryRun && (replayed || changedSome))
	}
	replayed = replayed || q.replay.Happened()
	o := jsonform.Steered(listed.withoutRepeats(total), in.DryRun)
	if in.List {
		listed.addTo(&o)
	}
	if total.Done > 0 {
		o.Add("hint", `an item that is done keeps its result; to run it again, send its key to POST /items/retry with "status":"done"`)
	}
	if total.Outdated > 0 && !in.DryRun {
		o.Add("hint", `the results of the outdated items are not handed on; to redo them, send their keys with "outdated":true and no status; `+
			`to use them as they are, send their keys to POST /items/accept`)
	}
	o.AddSet("replayed", replayed)
	return o, nil
}

func (apply steering) unlessEmpty(ctx context.Context, items client.Selection) (client.Steered, error) {
	if items.Pattern == "" && len(items.Keys)+len(items.IfMatch) == 0 {
		return client.Steered{}, nil
	}
	return apply(ctx, items)
}

// derivedStatus reports whether the request names a status that only a search knows.
func (in steeredItems) derivedStatus() bool {
	return slices.Contains(in.Status, "stalled") || slices.Contains(in.Status, "retrying")
}

// searches reports whether the request has a filter that the board's commands lack.
func (in steeredItems) searches() bool {
	return in.Text != "" || in.Holder != "" || in.Failure != "" || in.derivedStatus()
}

// guardsEffects reports whether the request must not reach other items than it names. Only a retry could.
func (in steeredItems) guardsEffects(q *request) bool {
	return in.IfMatch != nil && q.endpoint.id == "retryItems"
}

// sameEachTime reports whether a repeat sends the same commands, so that the board can replay those that it has had.
func (in steeredItems) sameEachTime() bool { return !in.searches() && in.Generation == nil }

// selection checks the request, and returns what the board can select by itself.
func (in steeredItems) selection() (client.Selection, error) {
	etags, err := in.etags()
	items := client.Selection{Pattern: cmp.Or(in.Key, in.Pattern), Keys: in.Keys, IfMatch: etags, DryRun: in.DryRun}
	switch {
	case err != nil:
		return items, err
	case in.MayAffect != nil && etags == nil:
		return items, badRequest("may_affect", "name the selected items in if_match", "may_affect needs if_match")
	case in.Keys != nil && len(in.Keys) == 0 && items.Pattern == "":
		return items, badRequest("key", "name at least one key", "the list of keys is empty")
	case min(len(in.Key), 1)+min(len(in.Keys), 1)+min(len(in.Pattern), 1)+min(len(etags), 1) != 1:
		return items, badRequest("key", `send {"key":…}, {"keys":[…]} or {"pattern":…}`, "the body must have exactly one of key, keys, pattern and if_match")
	case strings.Contains(in.Key, "*"):
		return items, badRequest("key", "send it as pattern to change all the items that match", "the key %.256q is a pattern", in.Key)
	case in.searches() && in.Pattern == "":
		return items, badRequest("pattern", `add a pattern, such as "claims/*"`, "text, holder, failure, stalled and retrying filter the items of a pattern")
	case in.Generation != nil && in.Key == "":
		return items, badRequest("if_generation", "name one item in key", "if_generation is for a single item")
	case in.Status != nil && len(in.Status) == 0: // a list that a program has filtered down to nothing must not mean the default
		return items, badRequest("status", "name a status, or leave the list out for the usual ones", "status is empty")
	case in.derivedStatus() && len(in.Status) > 1:
		return items, badRequest("status", "send a request for each", "stalled and retrying cannot be combined with another status")
	}
	for _, word := range in.Status {
		if word == "stalled" {
			word = "held"
		}
		if status, known := boardpb.ItemStatus_value["ITEM_STATUS_"+strings.ToUpper(word)]; known {
			items.Statuses = append(items.Statuses, boardpb.ItemStatus(status))
		}
	}
	return items, nil
}

// found replaces the pattern with the keys that the filter finds, in the order of posting. That puts most prerequisites first,
// but not one that an edit has added or a pattern in After matches. The board orders those within each command of a retry.
func (in steeredItems) found(q *request, items client.Selection) (client.Selection, error) {
	statuses := slices.Compact(slices.Sorted(slices.Values(in.Status)))
	if len(statuses) == 0 {
		statuses = []string{""}
	}
	var leases []*boardpb.Lease
	for _, status := range statuses {
		some, rev, err := in.list(q, status)
		if err != nil {
			return items, err
		}
		leases = append(leases, some...)
		// These filters describe one attempt, so UpToRev leaves out the items that have moved on since the search.
		// With the other filters, a cancel must also reach an item that is claimed meanwhile.
		if in.Holder != "" || in.Failure != "" || status == "stalled" {
			items.UpToRev = cmp.Or(items.UpToRev, rev)
		}
	}
	slices.SortStableFunc(leases, byPosting)
	items.Pattern = ""
	for _, l := range leases {
		items.Keys = append(items.Keys, l.Key)
	}
	items.Keys = slices.Compact(items.Keys) // an item may have changed its status between two searches
	return items, nil
}

// verified checks expect, if_generation and may_affect, and returns the items to change. A repeated request would see what
// its first try has done, so it reuses the result of that try's check. Unless the board can replay the commands,
// the repeat changes only the items that are still as they were at the first try.
func (in steeredItems) verified(ctx context.Context, q *request, body any, items client.Selection, apply steering) (_ client.Selection, replayed bool, err error) {
	mismatch, err := in.mismatch(ctx, q, &items, apply)
	if err != nil {
		return items, false, err
	}
	request, _ := json.Marshal(body) // it was decoded from JSON
	// markFirstTry stores the verdict of a first try on the board, and gives that verdict to a repeat. In a repeat, firstTry is
	// marked as replayed, and has the revision of the first try.
	passed, firstTry, err := markFirstTry(q, q.endpoint.id+" "+string(request), mismatch == nil)
	switch {
	case err != nil:
		return items, false, err
	case !passed:
		mismatch = cmp.Or(mismatch, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: "expect",
			Message: "the items were not as expected at the first try, so nothing was changed", Hint: "send it again with a new Idempotency-Key"})
		mismatch.Replayed = firstTry.GetReplayed()
		return items, false, refuse(mismatch)
	case firstTry.GetReplayed() && !in.sameEachTime():
		items.UpToRev = firstTry.Rev
		// Pattern can only hold a single key here. The board refuses such a key if its status has changed, but skips it in a list.
		if items.Pattern != "" {
			items.Pattern, items.Keys = "", []string{items.Pattern}
		}
	}
	return items, firstTry.GetReplayed(), nil
}

// mismatch returns a refusal if the items are not as the caller expects. After it has checked a generation, it sets
// items.UpToRev, so that a later generation is left alone.
func (in steeredItems) mismatch(ctx context.Context, q *request, items *client.Selection, apply steering) (*boardpb.Result, error) {
	if in.IfMatch != nil {
		return unshownEffect(ctx, *items, in.MayAffect, apply)
	}
	if in.Generation != nil {
		page, read, err := q.board.Leases(ctx, &wirepb.LeasesQuery{Pattern: in.Key, Limit: 1, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE,
			boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE}}, client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		if rows := page.Leases; len(rows) > 0 && rows[0].Lease.Generation != *in.Generation {
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: in.Key, Field: "if_generation", Generation: rows[0].Lease.Generation,
				Message: fmt.Sprintf("%s has generation %d now, so nothing was changed", in.Key, rows[0].Lease.Generation),
				Hint:    "look at it again, and send its new generation"}, nil
		}
		items.UpToRev = read.Rev
	}
	if in.Expect == nil {
		return nil, nil
	}
	trial := *items
	trial.DryRun = true
	would, err := apply.unlessEmpty(ctx, trial)
	if errors.Is(err, client.ErrWrongState) { // the first try may have changed the key
		return proto.CloneOf(resultOf(err)), nil
	}
	if err != nil || would.Changed == *in.Expect {
		return nil, err
	}
	return unexpectedCount(*in.Expect, would.Changed), nil
}
