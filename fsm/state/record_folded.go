package state

import (
	"bytes"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Most items are posted, claimed once and done. Their leases then have three states (ready, held and done) that say nearly the
// same. One folded record stands for all three. It holds a few numbers from the two earlier states, and then the done state
// without the fields that repeat others. Its digest is the sum of the digests of the three states.
//
// A record is folded only if unfolding it gives the earlier states back byte for byte. So no answer,
// digest or snapshot depends on which records are folded.

const (
	foldedStates = 3
	foldedFlag   = 1 << 8 // in packed.Version, above the status
)

func (p *packed) isFolded() bool { return p != nil && p.Version&foldedFlag != 0 }

// beforeDone is what the earlier states say beyond the done one.
type beforeDone struct {
	readyRev, heldRev    uint64
	heartbeat, expiresBy int64 // by how many ms the completion moved HeartbeatTMs and ExpiresTMs
	maxAttempts          uint32
	timeLimitMs          int64
}

func (e *encoder) writeBeforeDone(was beforeDone, doneRev uint64) {
	e.u64(doneRev - was.heldRev)
	e.u64(was.heldRev - was.readyRev)
	e.i64(was.heartbeat)
	e.i64(was.expiresBy)
	e.u64(uint64(was.maxAttempts))
	e.i64(was.timeLimitMs)
}

// readFolded begins to read a folded record. The reader then stands at the done state.
func (p *packed) readFolded() (r reader, was beforeDone) {
	r = p.reader()
	was.heldRev = p.Rev - r.u64()
	was.readyRev = was.heldRev - r.u64()
	was.heartbeat, was.expiresBy, was.maxAttempts, was.timeLimitMs = r.i64(), r.i64(), r.u32(), r.i64()
	return r, was
}

// readDone reads the done state, and restores two things that fold has left out. If the ref of the result has the form
// key@version, the record holds that ref in the place of the key. And the record has no entry for the item's only attempt if the
// other fields of the lease describe it fully.
func (p *packed) readDone(l *boardpb.Lease, room *attemptRoom) beforeDone {
	r, was := p.readFolded()
	r.attempts = room
	r.lease(l)
	if key, _, isRef := strings.Cut(l.Key, "@"); isRef {
		l.Key, l.ResultRef = key, l.Key
	}
	if l.Previous == nil {
		l.Previous = room.extend(nil)
		*l.Previous[0] = boardpb.Previous{Owner: l.Owner, Loop: l.Loop, Generation: l.Generation, EndedBy: l.EndedBy, EndedTMs: l.EndedTMs, EndedWallMs: l.EndedWallMs}
	}
	return was
}

// repeatsLease tells whether an attempt says nothing beyond the fields of its lease, so that readDone can make it again.
func repeatsLease(p *boardpb.Previous, l *boardpb.Lease) bool {
	sameGrant := p.Owner == l.Owner && p.Loop == l.Loop && p.Generation == l.Generation
	sameEnding := p.EndedBy == l.EndedBy && p.EndedTMs == l.EndedTMs && p.EndedWallMs == l.EndedWallMs
	return sameGrant && sameEnding && hasNoDetails(p)
}

// hasNoDetails tells whether an attempt sets no field beyond those of its grant and its ending.
func hasNoDetails(p *boardpb.Previous) bool {
	hasPartialWork := len(p.PartialRefs) > 0 || p.PartialOmitted != 0
	hasOldInput := p.InputRef != "" || len(p.OutdatedRefs) > 0
	explainsEnding := p.Reason != "" || p.Stopped || p.BlamesItem
	explainsEnding = explainsEnding || p.Forgotten
	changesNumbering := p.Refunded || p.DroppedAfter != 0
	if hasPartialWork || hasOldInput {
		return false
	}
	return !explainsEnding && !changesNumbering
}

// undoCompletion turns a done state into the held one, and undoClaim turns that into the ready one.
func (was beforeDone) undoCompletion(l *boardpb.Lease) {
	l.State = boardpb.LeaseState_LEASE_STATE_HELD
	l.Rev = was.heldRev
	l.MaxAttempts = was.maxAttempts
	l.TimeLimitMs = was.timeLimitMs
	l.HeartbeatTMs -= was.heartbeat
	l.ExpiresTMs -= was.expiresBy
	// Clear what the completion has set.
	l.EndedBy = boardpb.EndedBy_ENDED_BY_UNSPECIFIED
	l.EndedTMs, l.EndedWallMs = 0, 0
	l.ResultRef = ""
	l.Previous = nil
}

func (was beforeDone) undoClaim(l *boardpb.Lease) {
	l.State = boardpb.LeaseState_LEASE_STATE_FREE
	l.Rev = was.readyRev
	l.First = true
	l.Generation--
	l.QueuePos = l.PostedPos
	// Clear what the grant and its attempt have set.
	l.Owner, l.Loop, l.GrantSeq, l.LetGo, l.Attempts, l.MaxAttempts, l.TimeLimitMs = "", "", 0, false, 0, 0, 0
	l.AcquiredTMs, l.AcquiredWallMs, l.HeartbeatTMs, l.ExpiresTMs, l.DurationMs = 0, 0, 0, 0, 0
	l.RepeatedStep, l.StoredAfterRepeat = "", false
}

// mayFold tells whether fold is worth trying on a state.
func mayFold(l *boardpb.Lease) bool {
	isDoneAtOnce := isDone(l) && len(l.Previous) == 1
	return isDoneAtOnce && len(l.Needs)+len(l.After) == 0 && !strings.Contains(l.Key, "@") // readDone takes a key with @ for a ref
}

// fold makes one record of the three states of an item, or returns nil if they cannot be folded. past holds the ready and the
// held state, and held is past[1] decoded. done must have passed mayFold, and sum is the digest of all three.
func (e *encoder) fold(past []*packed, held, done *boardpb.Lease, sum Sum) *packed {
	was := beforeDone{
		readyRev:    past[0].Rev,
		heldRev:     held.Rev,
		heartbeat:   done.HeartbeatTMs - held.HeartbeatTMs,
		expiresBy:   done.ExpiresTMs - held.ExpiresTMs,
		maxAttempts: held.MaxAttempts,
		timeLimitMs: held.TimeLimitMs,
	}
	var l boardpb.Lease
	// gives tells whether l, as it is now, encodes to exactly the bytes of p.
	gives := func(p *packed) bool {
		e.writeLease("", &l)
		return p.large() == nil && bytes.Equal(e.written(), p.text())
	}
	copyLease(&l, done)
	was.undoCompletion(&l)
	if !gives(past[1]) {
		return nil
	}
	was.undoClaim(&l)
	if !gives(past[0]) {
		return nil
	}
	// Both earlier states can be made again. Now write the done state, without the two things that readDone restores.
	copyLease(&l, done)
	if suffix, own := strings.CutPrefix(l.ResultRef, l.Key); own && strings.HasPrefix(suffix, "@") {
		l.Key, l.ResultRef = l.ResultRef, ""
	}
	if repeatsLease(l.Previous[0], &l) {
		l.Previous = nil
	}
	e.start('L', "")
	e.writeBeforeDone(was, l.Rev)
	e.writeLeaseFields(&l)
	if len(e.written()) > largeLeaseBytes {
		return nil
	}
	header := leaseHeader(done, sum)
	header.Version |= foldedFlag
	return e.pack(header)
}

// eachFolded reads the three states of a folded record into l, the newest first. After each state it calls each, with 2 for done,
// 1 for held and 0 for ready.
func (p *packed) eachFolded(l *boardpb.Lease, room *attemptRoom, each func(i int)) {
	was := p.readDone(l, room)
	each(2)
	was.undoCompletion(l)
	each(1)
	was.undoClaim(l)
	each(0)
}

// unfold makes the three states of a folded record.
func unfold(p *packed, board string) (rec leaseRecord) {
	var all [foldedStates]*packed
	e := encoder{b: make([]byte, 0, largeLeaseBytes)}
	var l boardpb.Lease
	p.eachFolded(&l, nil, func(i int) { all[i] = e.packLease(board, &l) })
	rec.past.push(all[0])
	rec.past.push(all[1])
	rec.now = all[2]
	return rec
}

// putFolded exports the three states of a folded record, oldest first.
func (x *exporter) putFolded(p *packed) bool {
	var l boardpb.Lease
	p.eachFolded(&l, &x.attempts, func(i int) {
		x.enc.writeLease("", &l)
		// Without pages, the export makes messages that keep pointing into these bytes, so the buffer must not be reused.
		if x.pages == nil {
			x.unfolded[i] = nil
		}
		x.unfolded[i] = append(x.unfolded[i][:0], x.enc.written()...)
	})
	return x.putText(kindLease, x.unfolded[0]) && x.putText(kindLease, x.unfolded[1]) && x.putText(kindLease, x.unfolded[2])
}
