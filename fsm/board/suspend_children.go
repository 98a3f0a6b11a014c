package board

import (
	"bytes"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
)

// A job that waits runs from the top several times, and may start afresh. This file decides what its posts do when
// their keys are taken.

// constant: the operation repeat_children. It takes no rev and leaves no event.
var repeatChildrenOp = keyOp(operation[*boardpb.RepeatChildren]{level: state.Level6, role: writers, surface: leaseSurface, flags: needsLoop,
	check: checkRepeatChildren, apply: repeatChildren})

func checkRepeatChildren(o *boardpb.RepeatChildren) *boardpb.Result {
	if n := len(o.Items); n == 0 || n > leaseinfo.MaxRepeatedChildren {
		return bad("items", "%d keys; send 1 to %d at a time", n, leaseinfo.MaxRepeatedChildren)
	}
	for _, key := range o.Items {
		if r := checkKey(key); r != nil {
			return r
		}
	}
	return firstBad(checkKey(o.Key), checkStepOfChildren(o.Step))
}

func checkStepOfChildren(step string) *boardpb.Result {
	if step == "" {
		return nil
	}
	return checkStepName("step", step)
}

func repeatChildren(x *state.Txn, o *boardpb.RepeatChildren) *boardpb.Result {
	if r := OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}); r != nil {
		return r
	}
	for _, key := range o.Items {
		mark := x.Awaited(o.Key, "", key)
		if mark == nil { // the first post did not make it a child
			continue
		}
		if r := repeatChild(x, mark, o.Generation, o.Step); r != nil {
			return r
		}
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
}

func repeatChild(x *state.Txn, mark *boardpb.Awaited, generation uint64, step string) *boardpb.Result {
	if growth := len(step) - len(mark.Step); growth > 0 {
		if r := RoomFor(x, mark.Item, uint64(growth)); r != nil {
			return r
		}
	}
	x.RepeatChild(mark, generation, step)
	return nil
}

func sumOfChild(item *boardpb.Item) []byte {
	texts := []string{string(item.Value), item.Assignee}
	for _, file := range item.Attachments {
		texts = append(texts, file.Name, file.Sha256)
	}
	return sumOfTexts(texts...)
}

// isPostedAgain tells that a job, which runs from the top after a wait, has made this post before. A child is known
// by its mark, even if somebody has edited or removed it since.
func isPostedAgain(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) bool {
	if o.Children {
		return bytes.Equal(x.Awaited(o.Fence.Key, "", item.Key).GetInputSum(), sumOfChild(item))
	}
	if o.SkipExisting || !itemExists(x, item.Key) {
		return false
	}
	parent := parentOf(x, write{})
	if parent == nil || x.JobWait(parent.Key, "") == nil {
		return false
	}
	wasAskedBeforeFreshStart := item.Assignee != "" && !x.CameDuringWaits(parent, x.Lease(item.Key))
	return !wasAskedBeforeFreshStart && mayBeOwnPost(x, parent, item)
}

// mayBeOwnPost leaves out an item that is older than the job, such as the one of last night's run, and any child.
func mayBeOwnPost(x *state.Txn, parent *boardpb.Lease, item *boardpb.Item) bool {
	l := x.Lease(item.Key)
	return l.PostedPos > parent.PostedPos && l.ChildOf == 0 && isIdentical(x, l, item)
}

// mayAdopt tells whether an item that is on the board without a mark may become a child as it is. A question never
// does, because its answer may have been given for other work.
func mayAdopt(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) bool {
	switch {
	case item.Assignee != "":
		return false
	case o.AcceptIdentical:
		return item.Key != o.Fence.Key && isIdentical(x, x.Lease(item.Key), item)
	}
	return mayBeOwnPost(x, x.Lease(o.Fence.Key), item)
}

// postTakenChild makes a child of an earlier start of the job run again, and refuses any other item that has the key.
func postTakenChild(x *state.Txn, parent *boardpb.Lease, item *boardpb.Item) *boardpb.Result {
	if mayRedoChild(x, parent, x.Lease(item.Key)) {
		return redoChild(x, item)
	}
	r := existsAlready(x, item.Key)
	r.Field = fieldNotOwnChild
	if x.Awaited(parent.Key, "", item.Key) != nil {
		r.Field = fieldChangedChild
	}
	return r
}

func mayRedoChild(x *state.Txn, parent, child *boardpb.Lease) bool {
	if child.ChildOf != leaseinfo.ParentSum(parent.Key) || x.IsAwaited(child.Key) {
		return false
	}
	isTwiceInList := child.PostedVersion != x.LeaseBefore(child.Key).GetPostedVersion()
	return !isTwiceInList && !isInputOf(parent, child)
}

// isInputOf tells whether a new result of an item would make a job start afresh, which would redo the item without end.
func isInputOf(job, item *boardpb.Lease) bool {
	covers := func(entry string) bool {
		p, _ := state.ParsePattern(entry)
		return p.Match(item.Key) && (p.Literal() || item.PostedPos < job.PostedPos)
	}
	return slices.Contains(job.Needs, item.Key) || slices.ContainsFunc(job.After, covers)
}

const noteOfRedoneChild = "its parent has started afresh"

// redoChild does what an edit and a retry would do. To delete and post the item would strand the siblings that need it.
func redoChild(x *state.Txn, item *boardpb.Item) *boardpb.Result {
	if r := CheckWaitsExist(x, item.Needs, item.After); r != nil {
		return r
	}
	if l := x.Lease(item.Key); l.State == held {
		Redo(x, l, noteOfRedoneChild)
	}
	old := x.Lease(item.Key)
	w, _ := editedInput(x, item.Key, inputOf(x, old), item.Value, &boardpb.AttachmentList{Attachments: item.Attachments})
	w.source, w.summary, w.cites = item.Source, item.Summary, item.Cites
	next, r := storeInput(x, old, w)
	if r != nil {
		return r
	}
	if r := reorderChild(x, next, item); r != nil {
		return r
	}
	x.ForgetSteps(next)
	next.Attempts, next.Rev = 0, x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_EDIT, Surface: leaseSurface, Key: item.Key, Generation: next.Generation,
		To: item.Assignee, Reason: noteOfRedoneChild})

	switch l := x.Lease(item.Key); l.State {
	case done:
		Redo(x, l, noteOfRedoneChild)
	case parked:
		requeue(x, l, noteOfRedoneChild, l.Rounds)
	}
	next = x.CloneLease(x.Lease(item.Key))
	next.FirstAssignee = ""
	DelayItem(x, next, item.DelayMs)
	x.PutLease(next)
	dependentArrived(x, item)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: item.Key, Version: next.PostedVersion}
}

// reorderChild gives a copy of a child the priority, the assignee and the prerequisites of its new post.
func reorderChild(x *state.Txn, l *boardpb.Lease, item *boardpb.Item) *boardpb.Result {
	l.Priority, l.Assignee = item.Priority, item.Assignee
	keepsLinks := l.Pending() && slices.Equal(l.Needs, item.Needs) && slices.Equal(l.After, item.After)
	if keepsLinks { // a search for each item of a long chain would take quadratic time
		return nil
	}
	if need := state.NeedsBytes(item.Needs) + state.NeedsBytes(item.After); need > 0 {
		if r := RoomFor(x, item.Key, need); r != nil {
			return r
		}
	}
	x.ReplaceNeeds(l, item.Needs)
	l.After = item.After
	proposed := state.CloneLease(l)
	proposed.State, proposed.Cancelled = free, false
	return RefuseCycle(new(state.CycleSearch).Cycle(x, proposed))
}

// markChildren runs when all items of an Enqueue are on the board.
func markChildren(x *state.Txn, o *boardpb.Enqueue) *boardpb.Result {
	if !x.Lease(o.Fence.Key).Posted {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Fence.Key, Field: fieldNotAnItem}
	}
	for _, item := range o.Items {
		if r := markChild(x, o, item); r != nil {
			return r
		}
	}
	return nil
}

func markChild(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) *boardpb.Result {
	if isPostedAgain(x, o, item) {
		return repeatChild(x, x.Awaited(o.Fence.Key, "", item.Key), o.Fence.Generation, o.Step)
	}
	if r := RoomFor(x, item.Key, state.LeaseBytes+uint64(len(o.Step))); r != nil {
		return r
	}
	x.MarkChild(x.Lease(o.Fence.Key), &boardpb.Awaited{Item: item.Key, Assignee: item.Assignee, InputSum: sumOfChild(item), Step: o.Step})
	return nil
}
