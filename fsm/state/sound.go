package state

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// perRev bounds the numbers of revs, on nodes of every version alike.
const perRev = 1024

// sound tells why a board that was brought from outside is none that this code could have made,
// or is nil: numbers rise, stand in their bounds and add up. The orders that a board derives
// from its records rest on that, and what breaks them stops every node.
func (b *board) sound() error {
	s := soundness{b: b, places: map[uint64]bool{}}
	h := &b.head
	s.must(h.rev > 0 && h.rev < most/perRev && h.nextQueuePos < most && h.versionFloor < most && h.generationFloor < most &&
		h.restores < most/RestoredGenerations/2, "its numbers are out of bounds")
	floorTable.on(b).scan(func(key string, r *Record[*boardpb.Floor]) bool {
		f := r.newest()
		return s.must(f.Version < most && f.Generation < most, "the floor of %q is out of bounds", key)
	})
	askedTable.on(b).scan(func(_ string, r *Record[*boardpb.AskedKeys]) bool {
		return s.must(isSoundAskedKeys(r.newest()), "its record of removed questions is not valid")
	})
	entryTable.on(b).scan(func(key string, r *Record[*Key]) bool { return s.key(key, r.newest()) })
	leaseTable.on(b).scan(func(key string, r *Record[storedLease]) bool { return s.lease(key, r.newest()) })
	loopTable.on(b).scan(func(id string, r *Record[*boardpb.Loop]) bool {
		l := r.newest()
		return s.must(l.Id == id && id != "" && l.Principal != "" && l.State > 0 && l.State <= boardpb.LoopState_LOOP_STATE_ENDED &&
			l.Floor > 0 && l.Floor < most && CheckProcess(l.Process) == "" && within(l.CheckTMs, l.LastTMs, l.RenewedTMs, l.TtlMs), "loop %q is incomplete", id)
	})
	if s.err == nil {
		b.miscountedNeeds(func(l *boardpb.Lease, _, _ uint32) { s.must(false, "the prerequisites of %q do not add up", l.Key) })
	}
	s.phases()
	waitTable.on(b).scan(func(_ string, r *Record[*boardpb.Wait]) bool {
		w := r.newest()
		_, loop := loopTable.on(b).get(w.Loop)
		return s.must(loop && w.Number > 0 && ofOneKind(w) && within(w.UntilTMs), "a claim that waits is incomplete")
	})
	s.messages()
	s.spared()
	s.removed()
	s.dayHistory()
	s.followUps()
	s.rules()
	s.lists()
	s.triggers()
	s.patternRuns()
	s.ancestry()
	s.logs()
	s.counts()
	s.leaseScopes()
	s.reviews()
	s.jobSteps()
	s.pieces()
	s.jobWaits()
	s.files()
	s.must(uploadTable.on(b).len()+storedFileTable.on(b).len() == 0, "it has records of the store of attachments, which belong to a cluster")
	for _, log := range []*eventLog{&b.changes, &b.notes} {
		rev, sub := uint64(0), uint32(0)
		for o := log.first; o < log.next; o++ {
			ev := log.at(o)
			s.must((ev.Rev > rev || ev.Rev == rev && ev.Sub > sub) && ev.Rev <= h.rev && within(ev.TMs) && IsNote(ev.Kind) == (log == &b.notes), "its events are not in order")
			s.must(ev.UnfitBytes <= MaxMemoryBudget, "the size of a refused result is not valid")
			rev, sub = ev.Rev, ev.Sub
		}
	}
	markTable.on(b).scan(func(ref string, r *Record[*boardpb.Invalidation]) bool {
		v := r.newest()
		s.bytes += MarkBytes(v)
		return s.must(v.Ref == ref && v.Rev <= h.rev, "the mark of %q is not of this board", ref)
	})
	s.must(h.keys == s.keys && h.liveBytes == s.bytes, "it says that it has %d keys and %d bytes, and has %d and %d", h.keys, h.liveBytes, s.keys, s.bytes)
	s.must(h.nextAudit >= h.oldestAudit && h.nextAudit-h.oldestAudit == uint64(auditTable.on(b).len()), "its audit is not whole")
	return s.err
}

// most bounds numbers that go on rising, with room to spare.
const most = 1 << 62

// lastWallMs is the end of the year 9999: a time that is shown has four digits for its year.
const lastWallMs = 253_402_300_799_999

// within tells whether times and durations are ones that arithmetic can be done on.
func within(times ...int64) bool {
	for _, t := range times {
		if t < 0 || t > 1<<60 {
			return false
		}
	}
	return true
}

type soundness struct {
	b           *board
	err         error
	keys, bytes uint64
	places      map[uint64]bool // in the queue
}

// must keeps the first thing that does not hold, and tells whether to go on.
func (s *soundness) must(holds bool, format string, args ...any) bool {
	s.b.meter.spend(1)
	if !holds && s.err == nil {
		s.err = fmt.Errorf(format, args...)
	}
	return s.err == nil
}

func (s *soundness) key(key string, k *Key) bool {
	s.must(CheckKey(key) == "", "%q is no key", key)
	version, rev := uint64(0), uint64(0)
	e := new(boardpb.Entry)
	for i, p := range k.versions {
		length := p.readHeader(e)
		s.must(e.Key == key && e.Version > version && e.Version < most && e.Rev > 0 && e.Rev >= rev &&
			e.Rev <= s.b.head.rev && within(e.TMs) && e.WallMs >= 0 && e.WallMs <= lastWallMs, "the versions of %q do not rise", key)
		s.must(e.Deleted == (length == 0) && (i == 0 || !e.First), "a version of %q is incomplete", key)
		s.must(areSoundFiles(e.Attachments) && (!e.Deleted || len(e.Attachments) == 0), "the files of %q are not valid", key)
		s.must(hasSoundOrigin(e), "the cause of %q is not valid", key)
		s.must(isSoundIfErased(e), "an erased version of %q is not empty", key)
		version, rev = e.Version, e.Rev
		s.bytes += EntryBytes(e) + uint64(length)
	}
	if !k.versions[len(k.versions)-1].Deleted {
		s.keys++
	}
	return s.err == nil
}

func (s *soundness) lease(key string, stored storedLease) bool {
	rec := leaseStates(stored, "")
	_, lock := PhaseOf(key)
	s.must(lock || CheckKey(key) == "" || CheckLockKey(key) == "", "%q is no key", key)
	generation, rev := uint64(0), uint64(0)
	l := new(boardpb.Lease) // after the loop it is the newest state
	for _, p := range rec.all() {
		p.readLease(l)
		s.must(l.Key == key && l.Generation >= generation && l.Generation < most && l.Rev > rev && l.Rev <= s.b.head.rev, "the states of the lease of %q do not rise", key)
		s.must(l.State > 0 && l.State <= boardpb.LeaseState_LEASE_STATE_DONE && len(l.Previous) <= MaxPrevious &&
			within(l.ExpiresTMs, l.FreeTMs, l.DurationMs, l.HeartbeatTMs), "the lease of %q is incomplete", key)
		s.must(soundOrder(l) && l.PostedPos < max(1, s.b.head.nextQueuePos), "the priority or the prerequisites of %q are not valid", key)
		s.must(soundAfter(l) && within(l.TimeLimitMs) && l.NeedsPos < max(1, s.b.head.nextQueuePos) && (l.Assignee == "" || CheckName(l.Assignee) == "") &&
			(!l.Cancelled || l.Posted && l.State == boardpb.LeaseState_LEASE_STATE_PARKED), "the steering of %q is not valid", key)
		s.must(isSoundRetries(l.Retries), "the retries of %q are not valid", key)
		s.must(isSoundRepeatedStep(l), "the repeated step of %q is not valid", key)
		s.must(isSoundFinished(l), "the host with the finished work of %q is not valid", key)
		s.must(l.DiskLimits <= leaseinfo.AllDiskLimits, "the disk limits of %q are not valid", key)
		s.must(isSoundLineage(l.Lineage) && (l.Lineage.GetSparedFor() == "" || isDone(l) || l.Cancelled), "the lineage of %q is not valid", key)
		s.must(isSoundRounds(l.Rounds), "the rounds of %q are not valid", key)
		generation, rev = l.Generation, l.Rev
	}
	s.suspension(l)
	s.bytes += leaseOverhead + lockKeyBytes(key) + pastOverhead*uint64(len(rec.past.versions))
	s.must(l.LockFor == "" && !IsPathLock(key) || IsPathLock(key) && isHeld(l) && !l.Posted && len(rec.past.versions) == 0 &&
		!strings.Contains(l.Owner+l.Loop, "\x00") && (l.LockFor == "" || CheckKey(l.LockFor) == ""), "the lock %q is not valid", key)
	s.must((l.QueuePos > 0) == isReady(l) &&
		l.QueuePos < s.b.head.nextQueuePos && !s.places[l.QueuePos], "%q has no place of its own in the queue", key)
	s.must(!s.places[l.PostedPos], "%q has no place of its own in the queue", key)
	s.places[l.QueuePos], s.places[l.PostedPos] = l.QueuePos > 0, l.PostedPos > 0
	input, _ := sparedTable.on(s.b).get(sparedKey(key, l.PostedVersion))
	files := input.attachments()
	if k := s.b.key(key); k.Retains(l.PostedVersion) {
		files = k.version(l.PostedVersion).attachments()
	}
	s.must(l.HasAttachments == (len(files) > 0), "%q and its input disagree on whether it has files", key)
	s.bytes += listBytes(l)
	return s.err == nil
}

func soundOrder(l *boardpb.Lease) bool {
	distinct := slices.Compact(slices.Sorted(slices.Values(l.Needs)))
	return int(l.LostNeed) <= len(l.Needs) && within(l.DelayMs) && Priority(l) <= LastPriority && len(l.Needs) <= MaxNeeds && len(distinct) == len(l.Needs) && (l.Posted || len(l.Needs) == 0) &&
		!slices.ContainsFunc(l.Needs, func(key string) bool { return CheckKey(key) != "" })
}

func (s *soundness) messages() {
	last := uint64(0)
	messageTable.on(s.b).scan(func(_ string, r *Record[*boardpb.Posted]) bool {
		p := r.newest()
		m := p.Message
		s.bytes += MessageBytes(p)
		parent := s.b.message(m.Parent).GetMessage()
		s.must(m.Sequence > last && m.Sequence < most && m.Rev > 0 && m.Rev <= s.b.head.rev && m.Author != nil && m.Kind > 0, "message %d is incomplete", m.Sequence)
		s.must(p.Archived == nil || s.b.isSoundStub(p), "archived message %d does not match its digest", m.Sequence)
		s.must(!p.Erased || m.Content == "", "erased message %d has a text", m.Sequence)
		s.must(!slices.ContainsFunc(m.ToItems, func(to *boardpb.ItemRef) bool { return CheckKey(to.Key) != "" }) &&
			(m.FromItem == nil || CheckKey(m.FromItem.Key) == ""), "message %d names an item that has no key", m.Sequence)
		last = m.Sequence
		return s.must(m.Parent == 0 || m.Parent < m.Sequence && parent != nil && parent.Desk == m.Desk, "message %d answers none of its desk", m.Sequence)
	})
	watermarkTable.on(s.b).scan(func(_ string, r *Record[*boardpb.Watermark]) bool {
		w := r.newest()
		s.bytes += WatermarkBytes
		return s.must(w.Principal != "" && len(w.PresentAbove) <= MaxPresent && w.Version <= s.b.head.rev, "a watermark of %q is incomplete", w.Principal)
	})
}

func (s *soundness) phase(id string, rec *phaseRecord) bool {
	s.bytes += phaseOverhead + pastOverhead*uint64(len(rec.past.versions))
	p := rec.now.Phase
	if !s.must(p != nil, "phase %q has earlier states alone", id) {
		return false
	}
	last := uint64(0)
	for _, was := range rec.all() {
		s.must(was.States > last && was.States < most, "the states of phase %q do not rise", id)
		last = was.States
	}
	data, _ := phaseDataTable.on(s.b).get(id)
	return s.must(CheckPhaseID(id) == "" && p.Status > 0 && p.Version < most && (dataOf(data, p.Version) != nil) == (p.Version > 0), "phase %q is incomplete", id)
}

func (s *soundness) phases() {
	phaseTable.on(s.b).scan(func(id string, r *Record[*phaseRecord]) bool {
		return s.phase(id, r.newest())
	})
	phaseDataTable.on(s.b).scan(func(id string, r *Record[*dataRecord]) bool {
		last := uint64(0)
		for _, d := range r.newest().versions {
			s.bytes += PhaseBytes(d.PhaseData)
			s.must(d.Version > last, "the versions of the data of phase %q do not rise", id)
			last = d.Version
		}
		return s.must(len(r.newest().versions) <= PhaseVersions, "phase %q has %d versions of its data", id, len(r.newest().versions))
	})
	disputeTable.on(s.b).scan(func(_ string, r *Record[*boardpb.PhaseConflict]) bool {
		c := r.newest()
		_, phase := phaseTable.on(s.b).get(c.Phase)
		s.bytes += ConflictBytes(c)
		return s.must(phase, "a conflict is of no phase")
	})
	pastPhaseTable.on(s.b).scan(func(_ string, r *Record[*boardpb.PastPhase]) bool {
		s.bytes += PastPhaseBytes(r.newest())
		return s.must(r.newest().Phase != nil, "a phase of an earlier execution is empty")
	})
}
