package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation enqueue.
var enqueueOp = newOp(operation[*boardpb.Enqueue]{level: state.Level2, role: writers, surface: leaseSurface, flags: alsoKV | says,
	check: checkEnqueue, reach: enqueueReach, recall: recallTally, apply: postItems,
	usesLevel3: func(o *boardpb.Enqueue) bool {
		resumesList := o.GetBacklog().GetSent() > 0 || len(o.GetBacklog().GetSkipped()) > 0
		return o.GetFence() != nil || resumesList || slices.ContainsFunc(o.GetItems(), isSteered)
	},
	usesLevel4: func(o *boardpb.Enqueue) bool { return slices.ContainsFunc(o.GetItems(), attaches) },
	usesLevel5: func(o *boardpb.Enqueue) bool {
		return o.GetAcceptIdentical() || slices.ContainsFunc(o.GetItems(), attachesProgram)
	},
	usesLevel6: func(o *boardpb.Enqueue) bool { return o.GetChildren() || o.GetStep() != "" || asksQuestion(o) },
	usesLevel7: func(o *boardpb.Enqueue) bool {
		list := o.GetBacklog()
		hasFieldOfRecord := len(list.GetQueues()) > 0 || list.GetLastKey() != "" || list.GetSkippedAreMerged()
		return hasFieldOfRecord || slices.ContainsFunc(o.GetItems(), func(item *boardpb.Item) bool { return item.GetAcceptGaps() || item.GetSignal() })
	},
	keys: func(o *boardpb.Enqueue) []string {
		return append(namesOf(o.Items, (*boardpb.Item).GetKey), fenceKey(o)...)
	}})

// isSteered tells whether an item restricts who may claim it, or comes after other items.
func isSteered(item *boardpb.Item) bool { return item.GetAssignee() != "" || len(item.GetAfter()) > 0 }

func asksQuestion(o *boardpb.Enqueue) bool {
	return slices.ContainsFunc(o.GetItems(), (*boardpb.Item).GetQuestion)
}

func fenceKey(o *boardpb.Enqueue) []string {
	if o.GetFence() == nil {
		return nil
	}
	return []string{o.Fence.Key}
}

// postItems posts items with their priorities, delays and prerequisites, all of them or none.
func postItems(x *state.Txn, o *boardpb.Enqueue) *boardpb.Result {
	if r := OtherFence(x, o.Fence); r != nil {
		return r
	}
	tally := &boardpb.Tally{}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: tally}
	progress := progressOf(x, o.Backlog)
	progress.replaces = replacesList(x, o)
	var waiting []string // the posted items that wait for others
	const onBoard = true // progress records the row as posted, and not as skipped
	for i, item := range o.Items {
		r := mayPost(x, item.Key)
		exists := itemExists(x, item.Key)
		row := o.Backlog.GetOffset() + uint64(i)
		// taken says that an earlier command has already posted this row of a long list (o.Backlog). That does not count for
		// the children of a job, because another job may have posted the same list.
		taken := progress.took(x, row, item.Key) && !o.Children
		switch l := x.Lease(item.Key); {
		// The caller may not post this key. The refusal is returned below.
		case r != nil:
		case repeatsSignal(x, l, item), item.Signal && taken && !exists:
			out.Key, out.Version = item.Key, l.GetPostedVersion()
			keepExisting(x, item, i, progress, tally)
			continue
		case item.Signal:
			r = postSignal(x, item, progress.expectedDependents(x, item, row))
			progress.mark(row, onBoard)
		// A job repeats its own post after a wait, or takes an existing item as its child. The item stays as it is.
		case isPostedAgain(x, o, item), o.Children && exists && mayAdopt(x, o, item):
			out.Key, out.Version = item.Key, l.GetPostedVersion()
			tally.Existing++
			progress.mark(row, onBoard)
			continue
		// The key of a child is in use. If the job posted that item before it started afresh, the item runs again. Otherwise
		// the post is refused.
		case o.Children && exists:
			if mayCloseCycle(x, l, item) {
				waiting = append(waiting, item.Key)
			}
			r = postTakenChild(x, o, item)
			progress.mark(row, onBoard)
		// The item exists, but the board no longer has its input. Posting it again may restore that input.
		case lostInput(x, l):
			if r = restoreInput(x, item); r.Outcome == boardpb.Outcome_OUTCOME_OK {
				tally.Restored++
				out.Key, out.Version = r.Key, r.Version
				keepExisting(x, item, i, progress, tally)
				continue
			}
		case o.SkipExisting && !taken && isHeldByName(x, l):
			r = heldBy(x, l)
			r.Field = fieldNoItem
		case exists && o.SkipExisting, taken:
			keepExisting(x, item, i, progress, tally)
			continue
		case exists && o.AcceptIdentical && isIdentical(x, l, item):
			out.Key, out.Version = item.Key, inputHeader(x, l).Version
			keepExisting(x, item, i, progress, tally)
			continue
		case exists:
			r = existsAlready(x, item.Key)
		case progress.isInDoubt(x, row, item.Key) && !o.Children:
			r = &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: item.Key, Field: fieldPerhapsPosted}
		default:
			r = postItem(x, item, progress.expectedDependents(x, item, row))
			progress.mark(row, onBoard)
			if len(item.Needs)+len(item.After) > 0 {
				waiting = append(waiting, item.Key)
			}
		}
		if r.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.FailedOp = new(uint32(i))
			return r
		}
		tally.Posted++
		out.Key, out.Version = r.Key, r.Version
		x.ReuseResult(r)
	}
	// Record the items as children of the job before the search for cycles, which reads those records. Among children that run
	// again, their needs alone can close a cycle.
	if o.Children {
		if r := markChildren(x, o); r != nil {
			return r
		}
	}
	if r := refusePostedCycle(x, o, waiting); r != nil {
		return r
	}
	if r := progress.save(x, o); r != nil {
		return r
	}
	giveUpReplacedLists(x, o)
	return out
}

// isHeldByName tells whether somebody holds a key that was never posted.
func isHeldByName(x *state.Txn, l *boardpb.Lease) bool {
	return l.GetState() == held && !l.Posted && !postsSkipHeldKeys(x)
}

// refusePostedCycle refuses the command if the items in posted have closed a cycle, and otherwise returns nil. The refusal
// names the item of the cycle that was posted last.
func refusePostedCycle(x *state.Txn, o *boardpb.Enqueue, posted []string) *boardpb.Result {
	if len(posted) == 0 || checksCyclesPerItem(x) {
		return nil
	}
	cycle := x.CycleAmong(posted)
	for _, key := range slices.Backward(posted) {
		if at := slices.Index(cycle, key); at >= 0 {
			r := RefuseCycle(slices.Concat(cycle[at:], cycle[:at]))
			r.FailedOp = new(uint32(slices.IndexFunc(o.Items, func(item *boardpb.Item) bool { return item.Key == key })))
			return r
		}
	}
	return nil
}

// keepExisting leaves the i-th item of an Enqueue as the board has it, and counts it.
func keepExisting(x *state.Txn, item *boardpb.Item, i int, progress *listProgress, tally *boardpb.Tally) {
	l := x.Lease(item.Key)
	row := progress.part.GetOffset() + uint64(i)
	input := inputOf(x, l)
	taken := progress.took(x, row, item.Key) // an earlier command has posted this row
	// A key that was claimed by name and finished, without being posted, has no input to compare. It still keeps the item from
	// being posted, so it counts as different.
	wasNeverPosted := !l.GetPosted() && !taken && !finishedClaimsEqualAnyItem(x)
	hasOtherInput := input != nil && !isInput(input, item.Value, item.Attachments)
	if input == nil { // nothing shows that an erased input was this one, and its item will not run
		hasOtherInput = inputHeader(x, l).GetErased()
	}
	// A signal comes here only as a repeat. Work never equals a signal, which no worker has run.
	isOtherWork := wasNeverPosted || hasOtherInput
	different := !item.Signal && (isOtherWork || isSignal(x, l))
	tally.Existing++
	if different {
		tally.Different++
		if tally.Different == 1 {
			tally.FirstDifferent = uint64(i)
		}
	}
	// A row whose key holds a different item is recorded as skipped, so that it can be posted later.
	onBoard := !different || differingRowsCountAsPosted(x)
	if row >= progress.sent { // no earlier command has sent this row
		expectDependents(x, item, progress.replaces)
	}
	if onBoard && !taken {
		dependentArrived(x, item)
	}
	progress.mark(row, onBoard)
}

func existsAlready(x *state.Txn, key string) *boardpb.Result {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: key}
	describe(x, r, x.Entry(key))
	r.Field = fieldPosted
	return r
}

func mayPost(x *state.Txn, key string) *boardpb.Result {
	space, r := leasedSpace(x, key)
	if r == nil && space.Writer != "" {
		return writerOnly(space, key, x.Command().Actor)
	}
	return r
}

// itemExists tells whether an item was posted under a key. It is also true of a key that was claimed without having been
// posted, until that key is free again.
func itemExists(x *state.Txn, key string) bool {
	l := x.Lease(key)
	return l != nil && (l.Posted || l.State != free)
}

func postItem(x *state.Txn, item *boardpb.Item, expectedDependents uint32) *boardpb.Result {
	if r := CheckWaitsExist(x, item.Needs, item.After); r != nil {
		return r
	}
	r := put(x, write{key: item.Key, value: item.Value, source: item.Source, summary: item.Summary, cites: item.Cites, after: item.After, files: item.Attachments})
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return r
	}
	hasOptions := item.Priority != nil || item.DelayMs != 0 || isSteered(item)
	hasLinks := len(item.Needs) > 0 || item.AcceptGaps || expectedDependents > 0
	if !hasOptions && !hasLinks {
		return r
	}
	if need := state.NeedsBytes(item.Needs) + state.NeedsBytes(item.After); need > 0 && !makeRoom(x, item.Key, need) {
		return fullBoard(x, item.Key, need)
	}
	l := state.CloneLease(x.Lease(item.Key))
	l.Priority, l.Needs = item.Priority, item.Needs
	l.Assignee, l.Question = item.Assignee, item.Question
	setAcceptsGaps(l, item)
	markAsRow(x, l)
	expect(x, l, expectedDependents)
	if item.DelayMs > 0 {
		l.DelayMs, l.FreeTMs = item.DelayMs, x.T()+item.DelayMs
	}
	x.PutLease(l)
	if checksCyclesPerItem(x) {
		if refused := RefuseCycle(new(state.CycleSearch).Cycle(x, l)); refused != nil {
			return refused
		}
	}
	dependentArrived(x, item)
	return r
}

// setAcceptsGaps gives l, which must be a copy, the option of the item that is posted.
func setAcceptsGaps(l *boardpb.Lease, item *boardpb.Item) {
	if l.Lineage.GetAcceptsGaps() != item.AcceptGaps {
		lineage.Change(l, func(v *boardpb.Lineage) { v.AcceptsGaps = item.AcceptGaps })
	}
}

func checkEnqueue(o *boardpb.Enqueue) *boardpb.Result {
	n := uint64(len(o.Items))
	if n == 0 || n > state.MaxEnqueue {
		return bad("items", "%d items; send 1 to %d at a time", n, state.MaxEnqueue)
	}
	if o.SkipExisting && o.AcceptIdentical {
		return bad("accept_identical", "skip_existing accepts every item that exists, so give only one of the two")
	}
	if o.Children && o.Fence == nil {
		return bad("children", "only a job can post children, and it must name its lease")
	}
	if asksQuestion(o) && !o.Children {
		return bad("question", "only a job can ask one, and it must post it as a child")
	}
	if o.Step != "" && !o.Children {
		return bad("step", "only a post of children names its step")
	}
	if r := checkOptionalName("step", o.Step); r != nil {
		return r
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
		if r := cmp.Or(checkItem(item), checkSignal(o, item)); r != nil {
			r.FailedOp = new(uint32(i))
			return r
		}
		needs += len(item.Needs) + len(item.After)
		if needs > state.MaxEnqueueNeeds {
			return bad("needs", "the items have more than %d needs together; send fewer items at a time", state.MaxEnqueueNeeds)
		}
	}
	return checkRef("fence", o.Fence)
}

func checkItem(item *boardpb.Item) *boardpb.Result {
	if r := checkSet(&boardpb.Set{Key: item.GetKey(), Value: item.GetValue(), Source: item.GetSource(), Summary: item.GetSummary(), Cites: item.GetCites(),
		Attachments: item.GetAttachments()}); r != nil {
		return r
	}
	return checkOrder(item)
}

// checkOrder refuses what is wrong with when an item may run, and for whom.
func checkOrder(item *boardpb.Item) *boardpb.Result {
	if why := state.CheckAfter(item.After); why != "" {
		return bad("after", "%s", why)
	}
	switch {
	case slices.Contains(item.After, item.Key):
		return bad("after", "%s comes after itself, which is a cycle", item.Key)
	case item.Assignee != "" && state.CheckName(item.Assignee) != "":
		return bad("assignee", "%+q: %s", clip(item.Assignee), state.CheckName(item.Assignee))
	case item.Question && item.Assignee == "":
		return bad("assignee", "a question needs the name of the one who is asked")
	case item.Question && item.Assignee == boardpb.Human:
		return bad("assignee", "a question counts only from the one who is asked, so give her name; only a message can go to %q", boardpb.Human)
	case item.GetPriority() > state.LastPriority:
		return bad("priority", "%d; give 0 (first) to %d (last)", item.GetPriority(), state.LastPriority)
	case item.DelayMs < 0 || item.DelayMs > state.MaxDelayMs:
		return bad("delay_ms", "%d ms; give 0 to %d (366 days)", item.DelayMs, int64(state.MaxDelayMs))
	case len(item.Needs) > state.MaxNeeds:
		r := bad("needs", "%s needs %d items, and the limit is %d", item.Key, len(item.Needs), state.MaxNeeds)
		r.Hint = "post items in between that each need a part of them, and let this one need those"
		return r
	}
	sorted := slices.Clone(item.Needs)
	slices.Sort(sorted)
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

// enqueueReach lists the keys that an Enqueue writes, needs or cites. The caller's credential must cover them.
func enqueueReach(o *boardpb.Enqueue) (want Reach) {
	want.Keys = fenceKey(o)
	for _, item := range o.GetItems() {
		want.Keys = append(withCited(append(want.Keys, item.GetKey()), item), item.GetNeeds()...)
		want.Keys = append(want.Keys, item.GetAfter()...)
	}
	return want
}

// tallyFields lists the numbers of a tally in the order in which the board stores them for the answer to a retry.
func tallyFields(t *boardpb.Tally) []*uint64 {
	if t == nil {
		return nil
	}
	fields := []*uint64{&t.Posted, &t.Existing, &t.Different, &t.FirstDifferent, &t.Purged, &t.PurgedResults, &t.PurgedBytes, &t.Needed}
	// The counts that feature level 3 added are stored only if one is set, so that all other stored answers keep their length.
	if added := level3Counts(t); slices.ContainsFunc(added, func(n *uint64) bool { return *n > 0 }) {
		fields = append(fields, added...)
	}
	return fields
}

func level3Counts(t *boardpb.Tally) []*uint64 {
	return []*uint64{&t.Restored, &t.Changed, &t.Dependents, &t.Held, &t.Forbidden, &t.Skipped}
}

// recallTally rebuilds the tally of a stored answer for a retry. k.Numbers has the order of tallyFields. For an empty tally,
// tallyFields leaves out the counts of level 3, so they are appended here.
func recallTally(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome == boardpb.Outcome_OUTCOME_OK {
		r.Tally = &boardpb.Tally{}
		for i, field := range append(tallyFields(r.Tally), level3Counts(r.Tally)...)[:len(k.Numbers)] {
			*field = k.Numbers[i]
		}
	}
}

// The cases of refusals about posting and prerequisites, in Result.Field.
const (
	fieldPosted       = "posted"        // conflict: the item exists
	fieldNeeds        = "needs"         // not_found: the prerequisite does not exist
	fieldNeeded       = "needed"        // wrong_state, too_large: unfinished items need this one
	fieldBlocked      = "blocked"       // not_ready, timeout: a prerequisite is not done
	fieldNoItem       = "no_item"       // held: the key was claimed by name, and nobody posted it
	fieldInput        = "input"         // compacted: the item has lost its input
	fieldLostNeed     = "lost_need"     // wrong_state: a prerequisite was removed before it was done
	fieldNeededResult = "needed_result" // wrong_state: the key holds a result that unfinished items need

	fieldPerhapsPosted = "perhaps_posted" // wrong_state: an earlier run of the list may have posted the row
	fieldOpenLists     = "open_lists"     // too_large: too many lists are unfinished
)

// reasonHeldUp goes with fieldBlocked if the item is blocked until somebody acts.
const reasonHeldUp = "it rests on something that is outdated"

// explainQueue words those refusals. It asks explainSuspension and explainSignal first, and passes any other answer on to explainFiles.
func explainQueue(r *boardpb.Result) (message, hint string) {
	if message, hint = explainSuspension(r); message != "" {
		return message, hint
	}
	if message, hint = explainSignal(r); message != "" {
		return message, hint
	}
	switch {
	case r.Field == fieldPosted && r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT:
		return fmt.Sprintf("the item %s exists already", r.Key), "choose another key, or look at the item: {why $key}; with accept_identical, posting the very same item again is no conflict"
	case r.Field == fieldPerhapsPosted:
		return "an earlier run of this list skipped so many rows that the board cannot tell whether it posted " + r.Key,
			"take the rows that were done and purged out of the list, or post it afresh, which posts those again"
	case r.Field == fieldOpenLists:
		return fmt.Sprintf("%d posts of many items are unfinished on this board, which is the limit", r.Limit),
			"post again when some have ended; {queue-list} shows them, and {queue-finish PATTERN} gives up those that were interrupted"
	case r.Field == fieldNoItem && r.Outcome == boardpb.Outcome_OUTCOME_HELD:
		return fmt.Sprintf("%s cannot be posted while %s holds it by name", r.Key, r.Holder),
			"post again when it is released, or choose another key; {why $key} shows the lease"
	case r.Field == fieldInput && r.Code == boardpb.Code_CODE_COMPACTED:
		return fmt.Sprintf("%s cannot be retried, because the board no longer has its input", r.Key),
			"post the item again with its original value, which restores the input, and then retry it"
	case r.Field == fieldErasedInput:
		return fmt.Sprintf("the input of %s was erased, so the item cannot run", r.Key), "give it a new value with an edit, and then retry it"
	case r.Field == fieldLostNeed && r.Code == boardpb.Code_CODE_WRONG_STATE:
		return fmt.Sprintf("%s cannot run again, because %s was removed before it was done", r.Key, strings.Join(append([]string{"its prerequisite"}, r.Missing...), " ")),
			lostNeedHint
	case r.Field == fieldRounds && r.Code == boardpb.Code_CODE_WRONG_STATE:
		return r.Key + " is parked because its result was sent back more often than max_rounds allows, so no job may retry it",
			"a person can let it go on: {retry $key}"
	case r.Field == fieldNeededResult && r.Code == boardpb.Code_CODE_WRONG_STATE:
		return fmt.Sprintf("%s cannot be deleted while unfinished items need the result that it holds: %s", r.Key, SomeOf(r.Missing, r.Got)),
			"finish or delete those items first"
	case r.Field == fieldNeeds && r.Code == boardpb.Code_CODE_NOT_FOUND:
		return fmt.Sprintf("the prerequisite %s is not an item on this board", r.Key), "check its key, or post it first: {post $key}"
	case r.Field == fieldNeeded && r.Code == boardpb.Code_CODE_TOO_LARGE:
		return fmt.Sprintf("%d unfinished items need %s already, which is the limit", r.Got, r.Key),
			"post the rest when some of them are done, or let the rest need an item in between"
	case r.Field == fieldNeeded && r.Code == boardpb.Code_CODE_WRONG_STATE && r.Got == 0:
		return r.Key + " cannot be deleted while unfinished items need it", "finish or delete those items first; {why $key} names those within your keys"
	case r.Field == fieldNeeded && r.Code == boardpb.Code_CODE_WRONG_STATE:
		return fmt.Sprintf("%s cannot be deleted while unfinished items need it: %s", r.Key, SomeOf(r.Missing, r.Got)),
			"finish or delete those items first"
	case r.Field == fieldBlocked && r.Reason == reasonHeldUp:
		return r.Key + " is blocked, because " + r.Reason, "{why $key} says what to redo or accept"
	case r.Field == fieldBlocked && r.Code == boardpb.Code_CODE_UNSPECIFIED && r.Got == 0:
		return fmt.Sprintf("%s is blocked until these have ended: %s", r.Key, cmp.Or(strings.Join(r.Missing, ", "), "the items that it waits for")),
			"take other work, or see how they stand: {why $key}"
	case r.Field == fieldBlocked && r.Code == boardpb.Code_CODE_UNSPECIFIED:
		return fmt.Sprintf("%s is blocked until its prerequisites are done: %s", r.Key, SomeOf(r.Missing, r.Got)),
			"take other work, or see how they stand: {why $key}"
	}
	return explainFiles(r)
}
