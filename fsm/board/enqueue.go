package board

import (
	"bytes"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation enqueue.
var enqueueOp = newOp(operation[*boardpb.Enqueue]{level: state.Level2, role: writers, surface: leaseSurface, flags: alsoKV | says,
	check: checkEnqueue, reach: enqueueReach, recall: recallTally, apply: Enqueue,
	usesLevel3: func(o *boardpb.Enqueue) bool {
		return o.GetFence() != nil || o.GetBacklog().GetSent() > 0 || len(o.GetBacklog().GetSkipped()) > 0
	},
	keys: func(o *boardpb.Enqueue) []string {
		return append(namesOf(o.Items, (*boardpb.Item).GetKey), fenceKey(o)...)
	}})

func fenceKey(o *boardpb.Enqueue) []string {
	if o.GetFence() == nil {
		return nil
	}
	return []string{o.Fence.Key}
}

// Enqueue posts items with their priorities, delays and prerequisites, all of them or none.
func Enqueue(x *state.Txn, o *boardpb.Enqueue) *boardpb.Result {
	if r := OtherFence(x, o.Fence); r != nil {
		return r
	}
	tally := &boardpb.Tally{}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: tally}
	reached := backlogProgress(x, o.Backlog)
	for i, item := range o.Items {
		r := mayPost(x, item.Key)
		exists := itemExists(x, item.Key)
		// Whoever deleted an item by hand and sends it again wants it back.
		sentBefore := o.Backlog.GetOffset()+uint64(i) < reached && !x.Key(item.Key).Deleted()
		switch {
		case r != nil:
		case exists && o.SkipExisting, sentBefore:
			tally.Existing++
			if input := inputOf(x.Lease(item.Key), x.Key(item.Key)); input != nil && !bytes.Equal(input.Value, item.Value) {
				if tally.Different++; tally.Different == 1 {
					tally.FirstDifferent = uint64(i)
				}
			}
			if !sentBefore {
				expectDependents(x, item)
				dependentArrived(x, item)
			}
			continue
		case exists:
			r = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: item.Key}
			describe(r, x.Entry(item.Key))
			r.Field = fieldPosted
		default:
			r = postItem(x, item)
		}
		if r.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.FailedOp = new(uint32(i))
			return r
		}
		tally.Posted++
		out.Key, out.Version = r.Key, r.Version
	}
	if o.Backlog != nil && o.Backlog.Offset <= reached && reached < o.Backlog.Total {
		saveBacklogProgress(x, o.Backlog, max(reached, o.Backlog.Offset+uint64(len(o.Items))))
	}
	return out
}

func mayPost(x *state.Txn, key string) *boardpb.Result {
	space, r := leasedSpace(x, key)
	if r == nil && space.Writer != "" {
		return writerOnly(space, key, x.Command().Actor)
	}
	return r
}

// itemExists is also true of a key that was claimed without having been posted, until it is free again.
func itemExists(x *state.Txn, key string) bool {
	l := x.Lease(key)
	return l != nil && (l.Posted || l.State != free)
}

// inputOf is the version that posted an item, or nil if the board does not have it.
func inputOf(l *boardpb.Lease, k *state.Key) *boardpb.Entry {
	if k == nil {
		return nil
	}
	return k.Version(state.PostedVersion(l, k))
}

func postItem(x *state.Txn, item *boardpb.Item) *boardpb.Result {
	for _, key := range item.Needs {
		switch need := x.Lease(key); {
		case !need.GetPosted():
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: fieldNeeds}
		case need.Dependents >= state.MaxDependents:
			return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: key, Field: fieldNeeded, Got: uint64(need.Dependents), Limit: state.MaxDependents}
		}
	}
	r := put(x, write{key: item.Key, value: item.Value, source: item.Source, summary: item.Summary, cites: item.Cites})
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return r
	}
	if item.Priority == nil && item.DelayMs == 0 && len(item.Needs) == 0 && item.ExpectedDependents == 0 {
		return r
	}
	if need := state.NeedsBytes(item.Needs); need > 0 && !x.MakeRoom(item.Key, need) {
		return fullBoard(x, item.Key, need)
	}
	l := state.CloneLease(x.Lease(item.Key))
	l.Priority, l.Needs, l.ExpectedDependents = item.Priority, item.Needs, item.ExpectedDependents
	if item.DelayMs > 0 {
		l.DelayMs, l.FreeTMs = item.DelayMs, x.T()+item.DelayMs
	}
	x.PutLease(l)
	dependentArrived(x, item)
	return r
}

// expectDependents keeps an item that was on the board before this list until the list's items need it.
func expectDependents(x *state.Txn, item *boardpb.Item) {
	if l := x.Lease(item.Key); l.Posted && l.ExpectedDependents < item.ExpectedDependents {
		next := state.CloneLease(l)
		next.ExpectedDependents = item.ExpectedDependents
		x.PutLease(next)
	}
}

// dependentArrived tells the prerequisites of an item that they need not wait for it to be posted.
func dependentArrived(x *state.Txn, item *boardpb.Item) {
	for _, key := range item.Needs {
		if need := x.Lease(key); need.GetExpectedDependents() > 0 {
			next := state.CloneLease(need)
			next.ExpectedDependents--
			x.PutLease(next)
		}
	}
}

func checkEnqueue(o *boardpb.Enqueue) *boardpb.Result {
	n := uint64(len(o.Items))
	if n == 0 || n > state.MaxEnqueue {
		return bad("items", "%d items; send 1 to %d at a time", n, state.MaxEnqueue)
	}
	if b := o.Backlog; b != nil {
		if b.Id == "" || b.Total < n || b.Offset > b.Total-n {
			return bad("backlog", "it needs an id, and a total of at least the offset plus these %d items", n)
		}
		if r := checkText("backlog/id", b.Id, state.MaxIdemKey); r != nil {
			return r
		}
	}
	needs := 0
	for i, item := range o.Items {
		if r := checkItem(item); r != nil {
			r.FailedOp = new(uint32(i))
			return r
		}
		if needs += len(item.Needs); needs > state.MaxEnqueueNeeds {
			return bad("needs", "the items have more than %d needs together; send fewer items at a time", state.MaxEnqueueNeeds)
		}
	}
	return checkRef("fence", o.Fence)
}

func checkItem(item *boardpb.Item) *boardpb.Result {
	if r := checkSet(&boardpb.Set{Key: item.GetKey(), Value: item.GetValue(), Source: item.GetSource(), Summary: item.GetSummary(), Cites: item.GetCites()}); r != nil {
		return r
	}
	switch {
	case item.GetPriority() > state.LastPriority:
		return bad("priority", "%d; give 0 (first) to %d (last)", item.GetPriority(), state.LastPriority)
	case item.DelayMs < 0 || item.DelayMs > state.MaxDelayMs:
		return bad("delay_ms", "%d ms; give 0 to %d (366 days)", item.DelayMs, int64(state.MaxDelayMs))
	case len(item.Needs) > state.MaxNeeds:
		r := bad("needs", "%s needs %d items, and the limit is %d", item.Key, len(item.Needs), state.MaxNeeds)
		r.Hint = "post items in between that each need a part of them, and let this one need those"
		return r
	}
	sorted := slices.Sorted(slices.Values(item.Needs))
	for i, key := range sorted {
		switch why := state.CheckKey(key); {
		case why != "":
			return bad("needs", "%+q is not a key: %s", clip(key), why)
		case key == item.Key:
			return bad("needs", "%s needs itself, which is a cycle", key)
		case i > 0 && key == sorted[i-1]:
			return bad("needs", "%s names %s twice", item.Key, key)
		}
	}
	return nil
}

// enqueueReach has the keys that an Enqueue writes, needs or cites.
func enqueueReach(o *boardpb.Enqueue) (want Reach) {
	want.Keys = fenceKey(o)
	for _, item := range o.GetItems() {
		want.Keys = append(withCited(append(want.Keys, item.GetKey()), item), item.GetNeeds()...)
	}
	return want
}

// tallyFields lists the numbers of a tally in the order in which a remembered answer stores them.
func tallyFields(t *boardpb.Tally) []*uint64 {
	if t == nil {
		return nil
	}
	return []*uint64{&t.Posted, &t.Existing, &t.Different, &t.FirstDifferent, &t.Purged, &t.PurgedResults, &t.PurgedBytes, &t.Needed}
}

func recallTally(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome == boardpb.Outcome_OUTCOME_OK {
		r.Tally = &boardpb.Tally{}
		for i, field := range tallyFields(r.Tally) {
			*field = k.Numbers[i]
		}
	}
}

// The cases of refusals about posting and prerequisites, in Result.Field.
const (
	fieldPosted  = "posted"  // conflict: the item exists
	fieldNeeds   = "needs"   // not_found: the prerequisite does not exist
	fieldNeeded  = "needed"  // wrong_state, too_large: unfinished items need this one
	fieldBlocked = "blocked" // not_ready, timeout: a prerequisite is not done
)

// explainQueue words those refusals. The message is empty for any other answer.
func explainQueue(r *boardpb.Result) (message, hint string) {
	switch {
	case r.Field == fieldPosted && r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT:
		return fmt.Sprintf("the item %s exists already", r.Key), "choose another key, or look at the item: raftboard why " + r.Key
	case r.Field == fieldNeeds && r.Code == boardpb.Code_CODE_NOT_FOUND:
		return fmt.Sprintf("the prerequisite %s is not an item on this board", r.Key), "check its key, or post it first: raftboard post " + r.Key + " VALUE"
	case r.Field == fieldNeeded && r.Code == boardpb.Code_CODE_TOO_LARGE:
		return fmt.Sprintf("%d unfinished items need %s already, which is the limit", r.Got, r.Key),
			"post the rest when some of them are done, or let the rest need an item in between"
	case r.Field == fieldNeeded && r.Code == boardpb.Code_CODE_WRONG_STATE:
		return fmt.Sprintf("%s cannot be deleted while unfinished items need it: %s", r.Key, SomeOf(r.Missing, r.Got)),
			"finish or delete those items first"
	case r.Field == fieldBlocked && r.Code == boardpb.Code_CODE_UNSPECIFIED:
		return fmt.Sprintf("%s is blocked until its prerequisites are done: %s", r.Key, SomeOf(r.Missing, r.Got)),
			"take other work, or see how they stand: raftboard why " + r.Key
	}
	return "", ""
}
