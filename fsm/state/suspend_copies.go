package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// This file copies the waits of jobs (see suspend.go) into a fork, and checks those of a restored board. A JobWait
// record describes one wait, and an Awaited record describes one item that a job waits for.
//
// In a forking, f.then is the source board at the fork's rev, and f.b is the new board.

func (f *forking) isOfThePast() bool { return f.then.Rev() < f.then.Today().Rev() }

// waitThen is a wait as the fork gets it, or nil. The board has no history of a wait, so a fork of the past
// interrupts each one that was not over by then.
func (f *forking) waitThen(w *boardpb.JobWait) *boardpb.JobWait {
	switch {
	// The wait began after the fork's rev, or the fork lacks its item.
	case w == nil, w.Rev > f.then.Rev(), f.b.packedLease(w.Key) == nil:
		return nil
	// The wait was over by the fork's rev, and outdated through a removed item only later.
	case w.State == waitOver && w.OverRev <= f.then.Rev() && w.InputWithdrawnRev > f.then.Rev():
		w = proto.CloneOf(w)
		w.InputWithdrawnRev = 0
		return w
	// The wait is the same now as at the fork's rev.
	case !f.isOfThePast(), w.State == waitOver && w.OverRev <= f.then.Rev():
		return w
	}
	w = proto.CloneOf(w)
	w.State = waitInterrupted
	// Clear all that says how the wait ended, and what the job did afterwards.
	w.OverRev, w.AnsweredGeneration, w.AnsweredPos, w.Outdated = 0, 0, 0, false
	w.Partial, w.GoneOnAt, w.Mended, w.JobRetried = false, 0, false, false
	if w.InputWithdrawnRev > f.then.Rev() {
		w.InputWithdrawnRev = 0
	}
	return w
}

func (f *forking) jobWaits() {
	jobWaitTable.walk(f.then, func(w *boardpb.JobWait) bool {
		w = f.waitThen(w)
		return w == nil || f.carry("job_wait", w, jobWaitBytes(w))
	})
}

func (f *forking) awaited() {
	awaitedTable.walk(f.then, func(a *boardpb.Awaited) bool {
		w, _ := jobWaitTable.on(f.b).get(jobWaitID(a.Key, a.Name))
		mayBeNewer := f.isOfThePast() && w.GetState() != waitOver
		if w == nil || mayBeNewer && a.Rev > f.then.Rev() {
			return true
		}
		// The record may describe the item after the fork's rev, so the fork gets it without a status or a result. The wait looks
		// at the item anew when the job asks again.
		if mayBeNewer {
			a = &boardpb.Awaited{Key: a.Key, Name: a.Name, Item: a.Item, Generation: a.Generation, Rev: a.Rev, Assignee: a.Assignee,
				InputSum: a.InputSum, RepeatedGeneration: a.RepeatedGeneration, Step: a.Step, ReachedMs: a.ReachedMs, Pos: a.Pos}
		}
		for _, ref := range pinnedRefs(a) {
			f.pinned(splitRef(ref))
		}
		return f.carry("awaited", a, awaitedBytes(a))
	})
}

// pinned copies into the fork a version that has left its key's history, and that the board keeps ("spares") only because waits
// refer to it.
func (f *forking) pinned(key string, version uint64) {
	p := f.then.sparedVersion(key, version)
	if p != nil && f.b.key(key) != nil && !f.b.spares(key, version) {
		f.b.sum = f.b.sum.plus(f.s.loadPackedSpared(f.b, p))
		f.b.head.liveBytes += p.entryBytes()
	}
}

// WakeInterrupted runs on a new fork. If the fork has interrupted an item's wait, or has not copied it, the item goes back into
// the queue.
func (x *Txn) WakeInterrupted() {
	if lacksJobWaits(x) {
		return
	}
	x.ItemKeys("", func(key string, status boardpb.ItemStatus) bool {
		x.s.meter.spend(1)
		if status != boardpb.ItemStatus_ITEM_STATUS_BLOCKED && status != boardpb.ItemStatus_ITEM_STATUS_DELAYED {
			return true
		}
		if l := x.Lease(key); l.Wait != "" && !isActiveWait(x.JobWait(key, l.Wait)) {
			// Staging the item unchanged is enough: PutLease wakes an item whose wait is not active.
			x.PutLease(CloneLease(l))
		}
		return true
	})
}

// isDropping tells whether the board is partway through dropping an item's waits of this lease generation.
func (s *soundness) isDropping(key string, generation uint64) bool {
	f, _ := followUpTable.on(s.b).get(followUpID(waitsLeft, key))
	return generation <= f.GetMade().GetGeneration()
}

func (s *soundness) jobWaits() {
	counted := map[string]*boardpb.JobWait{}
	awaitedTable.on(s.b).scan(func(_ string, r *Record[*boardpb.Awaited]) bool {
		a := r.newest()
		id := jobWaitID(a.Key, a.Name)
		s.bytes += awaitedBytes(a)
		w, _ := jobWaitTable.on(s.b).get(id)
		if isActiveWait(w) && a.Round == w.Round {
			if counted[id] == nil {
				counted[id] = new(boardpb.JobWait)
			}
			*countOf(counted[id], a.Status)++
		}
		hasWait := w != nil || s.isDropping(a.Key, a.Generation)
		namesItem := a.Item != "" && isPatternOrEmpty(a.Item)
		s.must(a.PaidBytes <= s.b.head.liveBytes, "the room for an item that %q waits for is not valid", a.Key)
		s.must(within(a.ReachedMs), "the time of a child of %q is not valid", a.Key)
		s.must(!a.Expected || a.Status == awaitedPending, "a key that %q expects has ended", a.Key)
		return s.must(hasWait && namesItem && a.Generation > 0, "an item that %q waits for is not valid", a.Key)
	})
	jobWaitTable.on(s.b).scan(func(id string, r *Record[*boardpb.JobWait]) bool {
		w := r.newest()
		s.bytes += jobWaitBytes(w)
		fitsItem := s.isDropping(w.Key, w.Generation) || s.fitsItem(w, counted[id])
		return s.must(isWellFormed(w) && fitsItem, "a wait of %q is not valid", w.Key)
	})
}

// fitsItem tells whether a wait agrees with its item. counted holds the counts that the wait's Awaited records add up to.
func (s *soundness) fitsItem(w, counted *boardpb.JobWait) bool {
	l := s.b.lease(w.Key)
	if !isActiveWait(w) {
		return w.Generation <= l.GetGeneration()
	}
	// A wait that is not waiting yet needs the follow-up (stored work for later commits) that gathers its items.
	_, isBeingGathered := followUpTable.on(s.b).get(followUpID(gatherLeft, w.Key))
	suspendsItem := w.Name != "" && l.GetWait() == w.Name
	canEnd := w.State == waitWaiting || isBeingGathered
	return suspendsItem && canEnd && w.Pending == counted.GetPending()
}

func isWellFormed(w *boardpb.JobWait) bool {
	isNoPattern := func(text string) bool { return !strings.Contains(text, "*") || !isPatternOrEmpty(text) }
	areDistinct := len(slices.Compact(slices.Sorted(slices.Values(w.Patterns)))) == len(w.Patterns)
	hasPatterns := areDistinct && len(w.Patterns) <= leaseinfo.MaxWaitPatterns && !slices.ContainsFunc(w.Patterns, isNoPattern)
	namesFit := max(len(w.Name), len(w.DoubtfulWait)) <= boardpb.MaxStepNameBytes && max(len(w.NewestWork), len(w.KeptWork)) <= maxWorkNameBytes
	namesFit = namesFit && len(w.OutdatedBy) <= MaxKeyBytes && len(w.Forgotten) <= maxForgottenNames
	hasIdentity := namesFit && !strings.Contains(w.Name, "\x00") && w.Generation > 0
	hasTimes := within(w.UntilTMs) && w.WallMs >= 0 && w.WallMs <= lastWallMs
	return hasPatterns && hasIdentity && hasTimes
}

// suspension checks what an item says of its waits, and that something will wake it.
func (s *soundness) suspension(l *boardpb.Lease) {
	s.must(len(l.KeptWork) <= maxWorkNameBytes && len(l.DoubtfulWait) <= boardpb.MaxStepNameBytes, "a warning of %q is not valid", l.Key)
	if l.Wait != "" {
		w, _ := jobWaitTable.on(s.b).get(jobWaitID(l.Key, l.Wait))
		s.must(isActiveWait(w) && l.State == boardpb.LeaseState_LEASE_STATE_FREE, "the wait of %q is missing", l.Key)
	}
}
