package state

import (
	"bytes"
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// Tally adds up the digests of the boards in a backup as a Loader would, but keeps only the head record of each board.
// So it checks a backup of any size in little memory. Its zero value is ready to use.
type Tally struct{ taken *tallied }

type tallied struct {
	heads  *Loader
	prices map[string]*savedPrice // by board
}

func (t *Tally) loader() *Loader {
	if t.taken == nil {
		t.taken = &tallied{heads: NewLoader(), prices: map[string]*savedPrice{}}
	}
	return t.taken.heads
}

// Take adds one record to the digest of its board.
func (t *Tally) Take(r *boardpb.SnapshotRecord) (err error) {
	defer func() {
		// A backup file's checksum comes after its records. So a damaged record can get here unchecked, and cause a panic.
		if cause := recover(); cause != nil {
			err = fmt.Errorf("a record is incomplete: %v", cause)
		}
	}()
	l := t.loader()
	switch v := r.Record.(type) {
	case nil:
		return errors.New("a record of a kind this binary does not know: upgrade it")
	case *boardpb.SnapshotRecord_Digest, *boardpb.SnapshotRecord_ForkSource: // no digest covers these
		return nil
	case *boardpb.SnapshotRecord_Head:
		t.taken.prices[v.Head.Name] = &savedPrice{records: boardMemory, bytes: v.Head.LiveBytes}
		return l.loadHead(v.Head)
	}
	if err := l.enter(r.Board); err != nil {
		return err
	}
	if price := t.taken.prices[r.Board]; price != nil { // the cluster's own records may come without a head
		price.take(r)
	}
	e := &l.s.enc
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Event:
		if r.Note {
			l.last.notes.next++
		} else {
			l.last.changes.next++
		}
		l.account(e.event(r.Board, v.Event))
	case *boardpb.SnapshotRecord_Phase:
		l.account(e.phase(r.Board, v.Phase))
	case *boardpb.SnapshotRecord_PhaseState:
		l.account(e.phaseState(r.Board, e.phase(r.Board, v.PhaseState)))
	case *boardpb.SnapshotRecord_PhaseData:
		l.account(e.phaseData(r.Board, v.PhaseData))
	default:
		l.account(e.record(r))
	}
	return nil
}

// Digest is the digest of a board, whose head record Take must have seen.
func (t *Tally) Digest(name string) [16]byte {
	b := t.loader().s.boards[name]
	return b.sum.plus(b.headSum()).Bytes()
}

// Check verifies that the records given to Take are the whole snapshot with this header, by comparing their digests.
func (t *Tally) Check(h *boardpb.SnapshotHeader) error {
	if h.Cluster == nil {
		return errors.New("the snapshot has no cluster record")
	}
	s := t.loader().s
	s.cluster = h.Cluster
	s.hashRecord()
	sum := s.clusterSum()
	for _, b := range s.boards {
		sum = sum.plus(b.sum).plus(b.headSum())
	}
	if got := sum.Bytes(); h.Applied > 0 && !bytes.Equal(got[:], h.Digest) {
		return fmt.Errorf("the snapshot at index %d does not add up to its digest: it was written by a broken node or binary", h.Applied)
	}
	return nil
}

// record is what an exported record adds to the digest, for all kinds but those of phases. A nil
// record adds nothing.
func (e *encoder) record(r *boardpb.SnapshotRecord) Sum {
	switch v := r.GetRecord().(type) {
	case nil:
		return Sum{}
	case *boardpb.SnapshotRecord_Head:
		return sumOfHead(v.Head)
	case *boardpb.SnapshotRecord_Entry:
		return e.entry(r.Board, v.Entry)
	case *boardpb.SnapshotRecord_Lease:
		return e.lease(r.Board, v.Lease)
	case *boardpb.SnapshotRecord_Loop:
		return e.loop(r.Board, v.Loop)
	case *boardpb.SnapshotRecord_Kept:
		return e.kept(r.Board, v.Kept)
	case *boardpb.SnapshotRecord_Event:
		return e.event(r.Board, v.Event)
	case *boardpb.SnapshotRecord_Wait:
		return e.wait(r.Board, v.Wait)
	case *boardpb.SnapshotRecord_Posted:
		return e.posted(r.Board, v.Posted)
	}
	if t := tableByArm[r.ProtoReflect().WhichOneof(recordArms)]; t != nil && t.hash != nil {
		return t.hash(e, r)
	}
	return Sum{}
}

// sumOfHead hashes a board's head record as the reader of the backup will: it loads the head into an empty board.
func sumOfHead(h *boardpb.BoardHead) Sum {
	l := NewLoader()
	if l.loadHead(h) != nil {
		return Sum{} // the reader refuses it too
	}
	b := l.s.boards[h.Name]
	b.changes.next, b.notes.next = h.NextChange, h.NextNote
	return b.headSum()
}
