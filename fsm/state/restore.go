package state

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protodelim"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

var partTable = new(plainTable[storedPart]) // constant: by number, on the cluster's board only

// RestoredGenerations is what one restore lifts every generation of a board by (SPEC F-35):
// far more than a board can have granted since it was saved, and small enough for 2^23 of them.
const RestoredGenerations = 1 << 40

// ErrLevel says that a board has records of a feature level that the cluster has not reached.
var ErrLevel = errors.New("it was saved at a higher feature level than this cluster has")

// Part is the newest part of the restore that is under way, or nil. There is one at a time.
// It lacks its data if that is in the store.
func (x *Txn) Part() *boardpb.RestorePart { return x.s.boards[ClusterBoard].newestPart() }

func (b *board) newestPart() *boardpb.RestorePart {
	if _, r, ok := partTable.on(b).index.Max(); ok {
		return r.newest().RestorePart
	}
	return nil
}

// PutPart adds a part behind the others.
func (x *Txn) PutPart(p *boardpb.RestorePart) {
	partTable.put(x, numberKey(p.Part), x.s.storePart(p), false)
}

// DropParts gives up what was brought.
func (x *Txn) DropParts() {
	partTable.on(x.b).scan(func(key string, _ *Record[storedPart]) bool {
		partTable.put(x, key, storedPart{}, true)
		return true
	})
}

// commitParts moves their deadline with them: that of the newest.
func (x *Txn) commitParts(at uint64) {
	x.s.followParts(x.b, func() { commitPlain(x, at, partTable, (*encoder).storedPart) })
}

func (s *State) followParts(b *board, change func()) {
	if p := b.newestPart(); p != nil {
		s.deadlines.Delete(partsDeadline(b, p))
	}
	change()
	if p := b.newestPart(); p != nil {
		s.deadlines.Set(partsDeadline(b, p))
	}
}

func partsDeadline(b *board, p *boardpb.RestorePart) Deadline {
	return Deadline{p.TMs + RestoreIdleMs, b.name, DeadlineParts, ""}
}

// recordSource calls each for the records of a board, and stops at the first error.
type recordSource func(each func(*boardpb.SnapshotRecord) error) error

// foldedRecords has an element for each record of a fold: its stored form if it is an entry, and otherwise nil. Entries are most
// of a board's bytes, and a restore does not change them, so the new board takes them over as they are.
type foldedRecords []*packed

// brought reads the records that the parts hold, one at a time. Each is of the board name. It does not decode a
// record, counted from 0, that skip has dealt with.
func (s *State) brought(name string, skip func(i int) bool, each func(*boardpb.SnapshotRecord) error) error {
	total := int64(s.boards[ClusterBoard].newestPart().GetTotal())
	in := bufio.NewReaderSize(s.boards[ClusterBoard].uploaded(), 64<<10)
	for n := 1; ; n++ {
		next, _ := in.Peek(binary.MaxVarintLen64) // fewer bytes at the end
		if len(next) == 0 {
			return nil
		}
		size, width := binary.Uvarint(next)
		s.meter.spend(3 + int(min(size, MaxValueBytes))/bytesPerWork)
		if skip(n - 1) {
			if _, err := in.Discard(width + int(size)); err != nil {
				return err
			}
			continue
		}
		r := &boardpb.SnapshotRecord{}
		if err := (protodelim.UnmarshalOptions{MaxSize: total}).UnmarshalFrom(in, r); err != nil {
			return fmt.Errorf("they end within record %d, or it is none", n)
		}
		if r.Board != name || r.GetHead() != nil && r.GetHead().Name != name || r.GetDigest() != nil || r.GetRestorePart() != nil || isOfJob(r) {
			return fmt.Errorf("record %d is not of board %s", n, name)
		}
		if !s.AtLevel(boardpb.MaxLevel) && RecordLevel(r) > max(s.cluster.Level, 1) { // an older node finds another digest, and refuses too
			return ErrLevel
		}
		if err := each(r); err != nil {
			return err
		}
	}
}

// Restore makes the board that the parts hold, in the place of the one of that name, under a
// new incarnation. Deadlines of the cluster the board was saved in mean nothing here: see
// timeShift and rebase. Nothing was kept in the future. What was held is still held, by loops that
// live, and what waited waits: to end them is up to the caller, before anything else runs. If the
// parts do not add up to the digest at the rev, nothing is made and the error says why.
func (s *State) Restore(name, incarnation string, rev uint64, digest []byte) error {
	defer s.shareValues()() // each pass brings the same ones
	saved, brought, err := s.folded(name, func(each func(*boardpb.SnapshotRecord) error) error {
		return s.brought(name, func(int) bool { return false }, each)
	})
	if err != nil {
		return err
	}
	if got := saved.Digest(); saved.Rev() != rev || !bytes.Equal(got[:], digest) {
		return fmt.Errorf("they add up to something else, at rev %d", saved.Rev())
	}
	// Whoever wrote the file may have written anything. What is made of it must be what a node
	// would write of it again, or the next snapshot would be refused by every node.
	exported := 0
	saved.outline(func() {
		s.meter.spend(2)
		exported++
	})
	// A job loads them into a scratch State, so it needs this proof only if a record replaced another.
	proves := !s.isScratch || exported != len(brought)
	if proves {
		if again, _, err := s.folded(name, saved.Export); err != nil || again.Digest() != saved.Digest() {
			return errors.Join(errors.New("they are no board that a node would have saved"), err)
		}
	}
	// Otherwise the parts are read a second time, so that the folded board is garbage while the new one grows.
	loader := newLoader(s)
	records := recordSource(func(each func(*boardpb.SnapshotRecord) error) error {
		return s.brought(name, func(i int) bool { return loader.takeOver(name, brought[i]) }, each)
	})
	if proves || restoresAlwaysExport(s) {
		records = saved.Export
	}
	if changes, notes, _ := Retention(saved.settings); Hoards(saved.settings) && changes+notes > s.EventRoom(name) {
		return fmt.Errorf("it is set to keep %d events, and the boards set above the default may keep %d together", changes+notes, uint64(MaxEvents))
	}
	if s.BoardExists(name) {
		s.DropBoard(name)
	}
	s.SetCluster(func(c *boardpb.ClusterRecord) {
		c.Restores = min(max(c.Restores, saved.head.restores), math.MaxUint64/RestoredGenerations-1) + 1
	})
	shift := s.shiftFrom(saved)
	if err := records(func(r *boardpb.SnapshotRecord) error {
		if !restoresKeepSavedTimes(s) {
			shift.apply(r)
		}
		if !s.rebase(r) {
			return nil
		}
		return loader.Load(r)
	}); err != nil {
		panic("state: a record that was folded is refused: " + err.Error())
	}
	loader.settle()
	b := s.boards[name]
	b.head.incarnation, b.head.restores, b.head.noteSecond = incarnation, s.cluster.Restores, 0
	b.recount()
	s.touch(b)
	return nil
}

// takeOver loads an element of foldedRecords, and tells whether it has.
func (l *Loader) takeOver(board string, entry *packed) bool {
	if entry == nil || l.enter(board) != nil {
		return false
	}
	l.gather(kindEntry, entry)
	return true
}

// folded is the board that records add up to. Where they are so wrong that the fold panics, that
// is an error: nothing of it is kept.
func (s *State) folded(name string, records recordSource) (b *Board, taken foldedRecords, err error) {
	defer func() {
		if p := recover(); p != nil {
			b, err = nil, fmt.Errorf("they are no board: %v", p)
		}
	}()
	var unchecked uint64
	fold := &Replay{newLoader(newState(new(garbage), s.meter, s.values))}
	if err := records(func(r *boardpb.SnapshotRecord) error {
		if err := fold.Take(r); err != nil {
			return err
		}
		var entry *packed
		if gathered := fold.loader.gathered; r.GetEntry() != nil {
			entry = gathered[len(gathered)-1]
		}
		taken = append(taken, entry)
		unchecked += residentBytes(r)
		hasGrownMuch := s.hasDiskBudget() && unchecked > maxRecordBytes // otherwise the upload has fitted into memory
		if len(taken)%1024 != 0 && !hasGrownMuch {
			return nil
		}
		unchecked = 0
		return s.restoreFits(fold.loader.s.boards[name]) // before it has taken the memory
	}); err != nil {
		return nil, nil, err
	}
	if b, err = fold.Board(name); err == nil && b == nil {
		err = errors.New("there is no head of the board among them")
	}
	if err == nil {
		err = cmp.Or(fold.Sound(name), s.restoreFits(fold.loader.s.boards[name]))
	}
	return b, taken, err
}

// rebase changes a record from the time of the cluster it was saved in to this one's, which
// may be any. False: it means nothing here.
func (s *State) rebase(r *boardpb.SnapshotRecord) bool {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_NoteRate, *boardpb.SnapshotRecord_ExpirySweep:
		return false
	case *boardpb.SnapshotRecord_Kept:
		v.Kept.KeptTMs = min(v.Kept.KeptTMs, s.T())
	case *boardpb.SnapshotRecord_Loop:
		v.Loop.CheckTMs = min(v.Loop.CheckTMs, s.T()+EndedKeptMs)
	case *boardpb.SnapshotRecord_Lease:
		if l := v.Lease; isDone(l) && !restoresKeepAgeOfDone(s) { // keep_done_ms starts anew, or it could empty a backup at once
			l.AcquiredTMs, l.EndedTMs = s.T()-(l.EndedTMs-l.AcquiredTMs), s.T()
		} else if l.Cancelled {
			l.EndedTMs = s.T()
		}
	case *boardpb.SnapshotRecord_QueueRule: // its recent grants count for one more window at most
		v.QueueRule = proto.CloneOf(v.QueueRule)
		for _, g := range v.QueueRule.Grants {
			g.TMs = min(g.TMs, s.T())
		}
	case *boardpb.SnapshotRecord_GroupRule: // its windows may have emptied since the backup
		return needsRecord(v.GroupRule, false)
	case *boardpb.SnapshotRecord_Member:
		v.Member.IdleTMs = s.T()
	case *boardpb.SnapshotRecord_Trigger:
		v.Trigger = pausedBy(triggerinfo.PausedByImport, v.Trigger)
	}
	return true
}

// Unfinished lists, in order, the keys of what runs out by board time: leases that are held,
// and items that wait for their time; and the loops that have not ended. Linear in both: an
// operator's act. What this Txn staged does not show.
func (x *Txn) Unfinished() (held, waiting, loops []string) {
	leaseTable.on(x.b).scan(func(key string, r *Record[storedLease]) bool {
		switch l := r.newest().now.lease(); {
		case l.State == boardpb.LeaseState_LEASE_STATE_HELD:
			held = append(held, key)
		case l.State == boardpb.LeaseState_LEASE_STATE_FREE && l.FreeTMs > 0:
			waiting = append(waiting, key)
		}
		return true
	})
	loopTable.on(x.b).scan(func(id string, r *Record[*boardpb.Loop]) bool {
		if r.newest().State != boardpb.LoopState_LOOP_STATE_ENDED {
			loops = append(loops, id)
		}
		return true
	})
	return held, waiting, loops
}
