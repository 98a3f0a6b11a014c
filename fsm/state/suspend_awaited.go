package state

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// A job may wait for other items (see suspend.go). This file passes each change of an item on to the waits for it. Each wait
// keeps an Awaited record of how the item stands. That record pins the item's result and input, so the board does not drop them.

const (
	awaitedPending = boardpb.Awaited_STATUS_UNSPECIFIED
	awaitedDone    = boardpb.Awaited_STATUS_DONE
)

// endingOf is the status that a wait records for an item, which may be nil.
func (x *Txn) endingOf(l *boardpb.Lease) boardpb.Awaited_Status {
	switch {
	case !l.GetPosted():
		return boardpb.Awaited_STATUS_MISSING
	case l.Pending():
		return awaitedPending
	case lineage.StandingOf(l) == lineage.Outdated && !handsOnAnyResult(x): // until it is redone or accepted
		return awaitedPending
	case lineage.StandingOf(l) == lineage.Invalidated:
		return boardpb.Awaited_STATUS_INVALIDATED
	case l.Cancelled, lineage.StandingOf(l) == lineage.Moot:
		return boardpb.Awaited_STATUS_CANCELLED
	case isDone(l):
		return awaitedDone
	}
	return boardpb.Awaited_STATUS_PARKED
}

// tellWaits runs when a change of an item has been staged.
func (x *Txn) tellWaits(old, l *boardpb.Lease) {
	if x.b.suspend.waits.pairs.Len() == 0 {
		return
	}
	if planted.Bug("M70") && x.endingOf(l) == boardpb.Awaited_STATUS_PARKED { // the bug: a parked child wakes nobody
		return
	}
	switch {
	case l.Posted && !old.GetPosted():
		x.tellWaitsFrom(l.Key, "", x.GrowthOfWaits(l.Key))
	// A mark passes from child to parent, and a chain of those may be too long for one commit.
	case isDone(old) && isDone(l) && x.endingOf(old) != x.endingOf(l):
		x.tellWaitsLater(l.Key)
	case x.endingOf(old) != x.endingOf(l), old.GetAssignee() != l.Assignee:
		x.tellWaitsFrom(l.Key, "", 0)
	case isDone(old) && !isDone(l) && old.Lineage.GetOutdatedJob() != "": // its own job has not heard of that mark
		x.tellWaitsFrom(l.Key, "", 0)
	}
}

// tellWaitsLater leaves all of tellWaitsFrom to a follow-up.
func (x *Txn) tellWaitsLater(key string) {
	if x.b.suspend.waits.has(key) {
		owed := x.followUp(awaitedLeft, key).GetOwedBytes()
		x.putFollowUp(&boardpb.FollowUp{Kind: awaitedLeft, Key: key, OwedBytes: owed, CauseItem: x.withdrawerFor(key)})
	}
}

// withdrawerFor is the job whose withdrawal the waits for an item are to hear of, or "" if they are also due to hear of another.
func (x *Txn) withdrawerFor(key string) string {
	if begun := x.followUp(awaitedLeft, key); handsOnAnyResult(x) || begun != nil && begun.CauseItem != x.withdrawer {
		return ""
	}
	return strings.Clone(x.withdrawer)
}

// tellWaitsFrom updates the waits for an item. It walks an index whose entries are pairs of an item and a wait, and begins at the
// entry from. What this commit has no time for is left to a follow-up, which later commits carry out. To update a wait twice does
// no harm, so each new change of the item begins at the first entry again. paidBytes is room that the caller has found for the
// records of a new item.
func (x *Txn) tellWaitsFrom(key, from string, paidBytes uint64) {
	room := x.newAllowance()
	room.owedBytes = x.followUp(awaitedLeft, key).GetOwedBytes() + paidBytes
	x.head.liveBytes += paidBytes
	next := "" // the entry at which the follow-up goes on
	x.eachWaitFor(key, from, func(pair string, w *boardpb.JobWait) bool {
		if !room.take() {
			next = pair
			return false
		}
		if isActiveWait(w) || planted.Bug("M73") && w.GetState() == waitOver { // the bug: an answer changes afterwards
			x.tellWait(proto.CloneOf(w), key, room)
		} else if w.GetState() == waitOver {
			x.noteMendedItem(w, key)
			x.noteWithdrawnResult(x.JobWait(w.Key, w.Name), key)
			x.watchAgain(x.Awaited(w.Key, w.Name, key))
		}
		return true
	})
	if next == "" {
		room.release(room.owedBytes)
	}
	rest := &boardpb.FollowUp{Kind: awaitedLeft, Key: key, From: next, OwedBytes: room.owedBytes, CauseItem: x.withdrawerFor(key)}
	x.keepFollowUp(rest, next != "")
}

// tellWait records in w, which must be a copy, how the item key stands now. That may end the wait.
func (x *Txn) tellWait(w *boardpb.JobWait, key string, room *allowance) {
	if change := x.noteAwaited(w, key, room); change != recordChanged {
		if change == recordLacksRoom {
			x.interruptForRoom(w)
		}
		return
	}
	// The wait may still get items that match its patterns: a later operation of this txn command may post one, or a follow-up
	// may be about to add one. So a wait with nothing pending does not end yet. It goes back to gathering, the state in which a
	// follow-up collects its items in several passes. The follow-up stored here starts after the last pass, so it only ends the wait.
	mayGetMore := len(openPatterns(w)) > 0 && (x.Unsettled() || x.cmd.GetTxn() != nil)
	if w.State == waitWaiting && w.Pending == 0 && mayGetMore {
		w.State = waitGathering
		x.putFollowUp(&boardpb.FollowUp{Kind: gatherLeft, Key: w.Key, Pass: passesOf(w)})
	}
	x.settleWait(w)
}

// isOthersChild tells whether an item is the child of some job, and was posted before the wait began. A wait for a general
// pattern, as opposed to one for the job's own children, leaves such items out: a job that has no children tonight must not get
// those of last night. A child that is newer than the wait counts, because it may come from one of the wait's items.
func isOthersChild(w *boardpb.JobWait, l *boardpb.Lease) bool {
	return l.GetChildOf() != 0 && l.PostedPos < w.GetBeganPos()
}

// patternLeavesOut tells whether a wait does not take in an item that its pattern matches. A removed item concerns only the waits
// that have a record of it, and those are listed under its key.
func (x *Txn) patternLeavesOut(w *boardpb.JobWait, key string) bool {
	l := x.Lease(key)
	if l == nil {
		return !waitsTakeInRemovedItems(x)
	}
	return isOthersChild(w, l)
}

// eachWaitFor visits the waits of other items that cover a key, as they were indexed before this Txn. A wait covers the key by
// name, or by a pattern that still takes in new items. A wait may come twice. each gets nil for a wait that has been dropped, or
// that leaves the item out.
func (x *Txn) eachWaitFor(key, from string, each func(pair string, w *boardpb.JobWait) bool) {
	// Each entry of the index is a head, the key of a waiting job and the name of its wait, with NULs between them. The head is
	// the awaited key or pattern.
	heads := []string{key}
	x.b.suspend.patterns.matching(key, func(open *openWaits) { heads = append(heads, open.pattern) })
	slices.Sort(heads)
	for i, more := 0, true; i < len(heads) && more; i++ {
		prefix := heads[i] + "\x00"
		x.b.suspend.waits.pairs.Ascend(max(prefix, from), func(pair string) bool {
			id, found := strings.CutPrefix(pair, prefix)
			if parent, name, _ := strings.Cut(strings.TrimPrefix(id, retiredPrefix), "\x00"); found && parent != key {
				x.s.budget.Spend(2 * limits.ReadWork)
				w := x.JobWait(parent, name)
				if heads[i] != key && x.patternLeavesOut(w, key) {
					w = nil
				}
				more = each(pair, w)
			}
			return found && more
		})
	}
}

// suspendedFor calls each for the items whose jobs wait for a key now.
func (x *Txn) suspendedFor(key string, each func(*boardpb.Lease) bool) {
	if !isEmpty(x, jobWaitTable) {
		x.eachWaitFor(key, "", func(_ string, w *boardpb.JobWait) bool { return !isActiveWait(w) || each(x.Lease(w.Key)) })
	}
}

// recordChange is what has become of a wait's record of an item.
type recordChange int

const (
	recordUnchanged recordChange = iota
	recordChanged
	recordLacksRoom // it is out of date, so the caller must interrupt the wait
)

// noteAwaited records how an item stands, and counts it in w, which must be a copy.
func (x *Txn) noteAwaited(w *boardpb.JobWait, key string, room *allowance) recordChange {
	l := x.Lease(key)
	old := x.Awaited(w.Key, w.Name, key)
	if isStillExpected(w, old, l) {
		return recordUnchanged
	}
	a := x.newAwaited(w, key, x.endingOf(l))
	// An assignee that is recorded already wins: first that of this wait, then that of the record of the item as the job's
	// child, which has the wait name "".
	a.Assignee = cmp.Or(old.GetAssignee(), x.Awaited(w.Key, "", key).GetAssignee(), l.GetFirstAssignee(), l.GetAssignee())
	switch a.Status {
	case awaitedDone:
		a.By, a.DoneRev = l.Owner, doneRevFor(w, l)
		if a.Assignee != "" && a.By != a.Assignee {
			a.Status = boardpb.Awaited_STATUS_WRONG_PERSON
			break
		}
		a.ResultRef, a.Doubtful = l.ResultRef, lineage.HasDoubtfulResult(l)
		a.InputRef = strings.Clone(cmp.Or(leaseinfo.ReplacedInput(l), pinOf(key, PostedVersion(l, x.Key(key)))))
	case boardpb.Awaited_STATUS_PARKED, boardpb.Awaited_STATUS_CANCELLED:
		a.Reason = l.Reason
	}
	if old != nil {
		a.Rev = old.Rev
	}
	if !waitsGrowUnchecked(x) {
		a.PaidBytes = doneRecordsBytes(1, len(w.Key)+len(w.Name), key)
	}
	if proto.Equal(old, a) {
		return recordUnchanged
	}
	if !room.payFor(old, a) {
		return recordLacksRoom
	}
	// Each time the wait resumes, it begins a new round with counts of zero. So the counts include the old record only if that
	// record is of this round.
	if old.GetRound() == w.Round {
		*countOf(w, old.Status)--
		if old.Doubtful {
			w.Doubtful--
		}
	}
	*countOf(w, a.Status)++
	if a.Doubtful {
		w.Doubtful++
	}
	x.putAwaited(a)
	return recordChanged
}

func (x *Txn) newAwaited(w *boardpb.JobWait, item string, status boardpb.Awaited_Status) *boardpb.Awaited {
	return &boardpb.Awaited{Key: w.Key, Name: w.Name, Item: item, Generation: w.Generation, Rev: x.Rev(), Round: w.Round, Status: status}
}

func countOf(w *boardpb.JobWait, status boardpb.Awaited_Status) *uint64 {
	switch status {
	case awaitedPending:
		return &w.Pending
	case awaitedDone:
		return &w.Done
	}
	return &w.Failed
}

func pinOf(key string, version uint64) string { return key + "@" + strconv.FormatUint(version, 10) }

// isPinned tells whether a wait keeps a version of k. It misses the pins that this Txn has added. That is safe, because the items
// still refer to those versions.
func (x *Txn) isPinned(k *Key, key string, version uint64) (pinned bool) {
	if x.b.suspend.pins.pairs.Len() == 0 || k == nil || version < k.deleted() {
		return false
	}
	eachPair(&x.b.suspend.pins.pairs, pinOf(key, version)+"\x00", func(ref, id string) bool {
		a, _ := lookup(x, awaitedTable, id)
		pinned = slices.Contains(pinnedRefs(a), ref)
		return !pinned
	})
	return pinned
}

// eachLoosenedPin calls each for the versions that this Txn may have stopped pinning.
func (x *Txn) eachLoosenedPin(each func(key string, version uint64)) {
	seen := map[string]bool{}
	for _, ch := range awaitedTable.staged(x).list {
		old, _ := awaitedTable.on(x.b).get(ch.key)
		for _, ref := range pinnedRefs(old) {
			if !seen[ref] {
				seen[ref] = true
				each(splitRef(ref))
			}
		}
	}
}

// JobsWithOldResult calls each for the jobs whose waits keep an outdated result of l. A result is outdated if l no longer has it.
// With goesBack, l is about to be retried, so its current result is outdated too. A job may come twice. It visits at most limit
// waits.
func (x *Txn) JobsWithOldResult(l *boardpb.Lease, goesBack bool, limit int, each func(job *boardpb.Lease)) (visited int) {
	if isEmpty(x, jobWaitTable) || limit <= 0 {
		return 0
	}
	x.eachWaitFor(l.Key, "", func(_ string, w *boardpb.JobWait) bool {
		if w != nil && leaseinfo.KeepsAnswer(w) {
			a := x.Awaited(w.Key, w.Name, l.Key)
			needsNothing := a.GetWithdrawn() && !w.Outdated || x.goesBackByItself(w)
			if ref := a.GetResultRef(); ref != "" && !needsNothing && (goesBack || ref != l.ResultRef) {
				each(x.Lease(w.Key))
			}
		}
		visited++
		return visited < limit
	})
	return visited
}

// HasAnswerFrom tells whether a finished wait of a job has the result of an item that passes a test.
// It visits at most limit items.
func (x *Txn) HasAnswerFrom(job string, limit int, test func(item string) bool) (found bool, visited int) {
	if isEmpty(x, awaitedTable) || limit <= 0 {
		return false, 0
	}
	// The records of a job's children have an empty wait name, so they sort first. This start skips them.
	afterChildren := job + "\x00\x01"
	awaitedTable.on(x.b).index.Ascend(afterChildren, func(_ string, r *Record[*boardpb.Awaited]) bool {
		a := r.newest()
		if a.Key != job {
			return false
		}
		found = a.Status == awaitedDone && x.JobWait(job, a.Name).GetState() == waitOver && test(a.Item)
		visited++
		return !found && visited < limit
	})
	return found, visited
}

// WithdrawnAnswers lists the items whose results have made the waits of a job outdated.
func (x *Txn) WithdrawnAnswers(job string) (items []string) {
	x.eachFinishedWait(job, func(w *boardpb.JobWait) {
		if !w.Outdated {
			return
		}
		x.eachAwaited(job, w.Name, "", "", func(a *boardpb.Awaited) bool {
			x.s.budget.Spend(limits.KeyWork)
			if a = x.Awaited(job, w.Name, a.Item); a.GetWithdrawn() {
				items = append(items, a.Item)
			}
			return true
		})
	})
	return items
}

// watchAgain takes the mark off the record of a withdrawn result that was accepted since, so that its job hears of the next
// withdrawal. The record may be nil.
func (x *Txn) watchAgain(a *boardpb.Awaited) {
	if a.GetWithdrawn() && stands(a, x.Lease(a.Item)) {
		x.setWithdrawn(a, false)
	}
}
