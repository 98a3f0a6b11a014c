package board

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job that waits runs from the top after each wait, and so posts its children again. A job may also start afresh, without its
// saved steps, and then finds the children of its earlier start on the board. This file decides what such posts do when their
// keys are in use. For each child that the job has posted since it last started afresh, the board keeps a "mark"
// (boardpb.Awaited) with a checksum of what was posted. A mark belongs to no wait, so x.Awaited finds it under the wait name "".
// In an Enqueue that a job sends, Fence names the job's own item, the parent.

// constant: the operation repeat_children, with which a later run of a job says that it still posts these children. It takes no
// rev and leaves no event.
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
	return firstBad(checkKey(o.Key), checkOptionalName("step", o.Step))
}

// checkOptionalName checks the name of a step or a wait, which may be absent.
func checkOptionalName(field, name string) *boardpb.Result {
	if name == "" {
		return nil
	}
	return checkStepName(field, name)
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
	mark = proto.CloneOf(mark)
	mark.ReachedMs = runTimeMs(x, x.Lease(mark.Key))
	x.RepeatChild(mark, generation, step)
	return nil
}

// sumOfChild returns the checksum for a child's mark. The sum does not depend on the order of the files, because that order
// often comes from listing a directory.
func sumOfChild(item *boardpb.Item) []byte {
	var files []string
	for _, file := range item.Attachments {
		files = append(files, file.Name+"\x00"+file.Sha256)
	}
	slices.Sort(files)
	assignee := item.Assignee
	if item.Question {
		assignee += leaseinfo.NoWorker // so that a question and a plain item for the same assignee have different sums
	}
	return sumOfTexts(append([]string{string(item.Value), assignee}, files...)...)
}

// hasMarkFor tells whether a job has posted this child before. The mark shows that even if somebody has edited the child since.
func hasMarkFor(x *state.Txn, parent string, item *boardpb.Item) bool {
	mark := x.Awaited(parent, "", item.Key)
	if mark == nil {
		return false
	}
	// The mark of an erased child has no checksum. The job's later runs must not bring that child back.
	wasErased := len(mark.InputSum) == 0 && (!itemExists(x, item.Key) || inputHeader(x, x.Lease(item.Key)).GetErased())
	if wasErased || bytes.Equal(mark.InputSum, sumOfChild(item)) {
		return true
	}
	// The members of a JSON object may come in another order in each run, which changes the checksum. So also accept a value
	// that equals the stored input as JSON, if the mark fits that input.
	stored := &boardpb.Item{Value: inputOf(x, x.Lease(item.Key)).GetValue(), Assignee: item.Assignee, Question: item.Question,
		Attachments: item.Attachments}
	return bytes.Equal(mark.InputSum, sumOfChild(stored)) && leaseinfo.EqualJSON(stored.Value, item.Value)
}

// isPostedAgain tells whether a job only repeats a post of an earlier run. A post is no repeat if the present run has already
// waited for that item: the job then wants another result, as in the next round of a loop.
func isPostedAgain(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) bool {
	if o.Children {
		// With AcceptIdentical, the job is content with the result that it has already seen, unless the item is assigned to
		// somebody.
		takesSameResult := o.AcceptIdentical && item.Assignee == ""
		return hasMarkFor(x, o.Fence.Key, item) && (takesSameResult || !x.HasSeenEndOf(x.Lease(o.Fence.Key), item.Key))
	}
	// The rest is for a job that posts ordinary items, which have no marks.
	if o.SkipExisting || !itemExists(x, item.Key) {
		return false
	}
	parent := parentOf(x, write{})
	// Only a job that has waits or children has a JobWait without a name.
	if parent == nil || x.JobWait(parent.Key, "") == nil || x.HasSeenEndOf(parent, item.Key) {
		return false
	}
	wasAskedBeforeFreshStart := item.Assignee != "" && !x.CameDuringWaits(parent, x.Lease(item.Key))
	return !wasAskedBeforeFreshStart && mayBeOwnPost(x, parent, item)
}

// mayBeOwnPost tells whether the job of parent may have posted the identical item that is on the board. That rules out an item
// that is older than parent, such as one from last night's run. It also rules out any child, because the job would have a mark
// for a child of its own.
func mayBeOwnPost(x *state.Txn, parent *boardpb.Lease, item *boardpb.Item) bool {
	l := x.Lease(item.Key)
	return l.PostedPos > parent.PostedPos && l.ChildOf == 0 && isIdentical(x, l, item)
}

// mayAdopt tells whether an item that is on the board without a mark may become a child as it is. An item with an assignee,
// such as a question, never may, because its answer may have been given for other work.
func mayAdopt(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) bool {
	parent := x.Lease(o.Fence.Key)
	switch {
	case item.Assignee != "", lineage.IsForgotten(x.Lease(item.Key)), mayRedoChild(x, parent, x.Lease(item.Key)):
		return false
	case o.AcceptIdentical:
		return item.Key != parent.Key && isIdentical(x, x.Lease(item.Key), item)
	}
	return mayBeOwnPost(x, parent, item)
}

// postTakenChild posts a child whose key is in use. If the item under that key is a child from an earlier start of the job, it
// runs again, as does an identical child that another job has forgotten. In any other case the post is refused.
func postTakenChild(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) *boardpb.Result {
	parent, old := x.Lease(o.Fence.Key), x.Lease(item.Key)
	// The result of a forgotten child no longer counts, so the job cannot take it as it is.
	sharesForgottenChild := o.AcceptIdentical && lineage.IsForgotten(old) && isIdentical(x, old, item)
	if sharesForgottenChild || mayRedoChild(x, parent, old) {
		return redoChild(x, item)
	}
	r := existsAlready(x, item.Key)
	switch {
	case x.Awaited(parent.Key, "", item.Key) == nil:
		r.Field = leaseinfo.FieldNotOwnChild
	case x.HasSeenEndOf(parent, item.Key):
		r.Field = leaseinfo.FieldUsedChild
	default:
		r.Field = leaseinfo.FieldChangedChild
	}
	return r
}

func mayRedoChild(x *state.Txn, parent, child *boardpb.Lease) bool {
	isOfEarlierStart := isChildOf(x, parent, child) && x.Awaited(parent.Key, "", child.Key) == nil
	// Children get their marks only at the end of an Enqueue. Until then, a new input shows that this command has redone the
	// child.
	isRedoneByThisList := child.PostedVersion != x.LeaseBefore(child.Key).GetPostedVersion()
	return isOfEarlierStart && !isRedoneByThisList && !isInputOf(parent, child)
}

// isChildOf tells whether the job of parent has posted an item. ChildOf only stands for a key, so a child that is older than
// parent is of an earlier item under that key.
func isChildOf(x *state.Txn, parent, child *boardpb.Lease) bool {
	return child.ChildOf == leaseinfo.ParentSum(parent.Key) && (child.PostedPos > parent.PostedPos || state.ItemsInheritByKey(x))
}

// isInputOf tells whether a job needs an item or comes after it. A new result of that item would make the job start afresh. So
// if the job could redo the item as its child, the two would restart each other without end.
func isInputOf(job, item *boardpb.Lease) bool {
	covers := func(entry string) bool {
		p, _ := state.ParsePattern(entry)
		// A pattern counts only for the items that were posted before the job.
		return p.Match(item.Key) && (p.Literal() || item.PostedPos < job.PostedPos)
	}
	return slices.Contains(job.Needs, item.Key) || slices.ContainsFunc(job.After, covers)
}

// mayCloseCycle tells whether redoing the child old as item could close a cycle. It cannot if the child is still pending, keeps
// its After list, and gets no new prerequisite that itself waits for items. This test avoids a search for cycles in each log
// entry when a job redoes a long chain of unfinished children.
func mayCloseCycle(x *state.Txn, old *boardpb.Lease, item *boardpb.Item) bool {
	if !old.Pending() || !slices.Equal(old.After, item.After) {
		return true
	}
	had := slices.Sorted(slices.Values(old.Needs))
	return slices.ContainsFunc(item.Needs, func(key string) bool {
		_, isOld := slices.BinarySearch(had, key)
		return !isOld && state.WaitsForItems(x.Lease(key))
	})
}

const noteOfRedoneChild = "its parent has started afresh"

// redoChild edits a child in place and puts it back into the queue. Deleting it and posting it again would strand the siblings
// that need it. The child belongs to the job, whichever worker has posted it, so no permission is checked.
func redoChild(x *state.Txn, item *boardpb.Item) *boardpb.Result {
	if r := CheckWaitsExist(x, item.Needs, item.After); r != nil {
		return r
	}
	if l := x.Lease(item.Key); l.State == held {
		Redo(x, l, noteOfRedoneChild)
	}
	old := x.Lease(item.Key)
	w, r := editedInput(x, item.Key, inputOf(x, old), item.Value, &boardpb.AttachmentList{Attachments: item.Attachments})
	if r != nil {
		return r
	}
	w.source, w.summary, w.cites = item.Source, item.Summary, item.Cites
	next, r := storeInput(x, old, w)
	if r != nil {
		return r
	}
	if need := state.NeedsBytes(item.Needs) + state.NeedsBytes(item.After); need > 0 {
		if r := RoomFor(x, item.Key, need); r != nil {
			return r
		}
	}
	x.ReplaceNeeds(next, item.Needs)
	next.Priority, next.After = item.Priority, item.After
	next.Assignee, next.Question = item.Assignee, item.Question
	setAcceptsGaps(next, item)
	x.ForgetSteps(next)
	next.Attempts = 0
	next.Rev = x.Rev()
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

// markChildren gives the job a mark for each item of an Enqueue. It runs when all those items are on the board.
func markChildren(x *state.Txn, o *boardpb.Enqueue) *boardpb.Result {
	if !x.Lease(o.Fence.Key).Posted {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Fence.Key, Field: fieldNotAnItem}
	}
	var followers []*boardpb.Item // the new children that come after others
	var newChildren []string
	for _, item := range o.Items {
		isNew := x.Awaited(o.Fence.Key, "", item.Key) == nil
		if isNew {
			newChildren = append(newChildren, item.Key)
		}
		if isNew && len(item.After) > 0 {
			followers = append(followers, item)
		}
		if r := markChild(x, o, item); r != nil {
			return r
		}
	}
	if r := refuseDifferingRun(x, x.Lease(o.Fence.Key), newChildren); r != nil {
		return r
	}
	return refuseMixedPatterns(x, o, followers)
}

// mixedScan bounds how many keys refuseMixedPatterns looks at, so that one log entry does not take too long.
const mixedScan = 20_000

// refuseMixedPatterns refuses a child that comes after a pattern which matches the children of any job. In a wait, a pattern
// stands only for the job's own children. In After it stands for all items that match, so tomorrow's run of the job would also
// get today's results. The post is refused on the first day already, while somebody is watching.
func refuseMixedPatterns(x *state.Txn, o *boardpb.Enqueue, followers []*boardpb.Item) *boardpb.Result {
	left := mixedScan
	isChecked := map[string]bool{}
	for _, follower := range followers {
		for _, entry := range follower.After {
			p, _ := state.ParsePattern(entry)
			if p.Literal() || isChecked[entry] || left <= 0 {
				continue
			}
			isChecked[entry] = true
			isInput := func(key string) bool { return key != follower.Key && key != o.Fence.Key && p.Match(key) }
			// Look for a matching child on the board, and then among the items of this command.
			child, scanned := x.FirstChild(p.Prefix(), left, isInput)
			if at := slices.IndexFunc(o.Items, func(item *boardpb.Item) bool { return isInput(item.Key) }); at >= 0 {
				child = o.Items[at].Key
			}
			if child != "" {
				return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: entry, Field: leaseinfo.FieldMixedPattern, Missing: []string{child}}
			}
			left -= scanned + len(o.Items)
		}
	}
	return nil
}

func markChild(x *state.Txn, o *boardpb.Enqueue, item *boardpb.Item) *boardpb.Result {
	if hasMarkFor(x, o.Fence.Key, item) {
		return repeatChild(x, x.Awaited(o.Fence.Key, "", item.Key), o.Fence.Generation, o.Step)
	}
	if r := RoomFor(x, item.Key, state.LeaseBytes+uint64(len(o.Step))); r != nil {
		return r
	}
	if !state.ChildrenStayUnlinked(x) {
		x.LinkChild(x.Lease(o.Fence.Key), x.Lease(item.Key))
	}
	job := x.Lease(o.Fence.Key)
	x.MarkChild(job, &boardpb.Awaited{Item: item.Key, Assignee: item.Assignee, InputSum: sumOfChild(item), Step: o.Step, ReachedMs: runTimeMs(x, job)})
	return nil
}
