package state

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
)

// A snapshot spells out the three states of a finished item: ready, held and done. In memory, one "folded" record stands for all
// three (see record_folded.go). This file makes that record straight from the bytes of a snapshot page. So the three states are
// never allocated, and the work is done on the cores that decode pages. A "text" here is the encoded form of one state.

// foldRoom is the scratch memory that a page reuses for each item.
type foldRoom struct {
	states [foldedStates]boardpb.Lease // ready, held and done
	past   [foldedStates - 1]*packed   // for the ready and the held state; no board stores these buffers, so they can be overwritten
}

// beginsWithItem tells whether the first three texts are all the states of one key. The texts of a key are adjacent, so it compares
// only the first with the third and the fourth.
func beginsWithItem(texts [][]byte) bool {
	key := func(i int) []byte { r := reader{b: texts[i]}; return r.bytes() }
	return len(texts) > foldedStates && bytes.Equal(key(0), key(foldedStates-1)) && !bytes.Equal(key(0), key(foldedStates))
}

// foldFirst returns the folded record of the first three texts, or nil if they must be decoded one by one.
func (p *Page) foldFirst(texts [][]byte) *packed {
	if p.kind != kindLease || !beginsWithItem(texts) {
		return nil
	}
	room, e := &p.folding, &p.enc
	held, done := &room.states[1], &room.states[2]
	r := reader{b: texts[2], share: true, checkText: true, attempts: &p.attempts}
	r.lease(done)
	if r.end() != nil || !mayFold(done) {
		return nil
	}
	sum := e.lease(p.board, done)
	// The two earlier states are not validated here. fold does that: it rebuilds them from the done state, and must get the same
	// bytes.
	for i, text := range texts[:len(room.past)] {
		if len(text) == 0 || len(text) > largeLeaseBytes {
			return nil
		}
		if room.past[i] == nil {
			room.past[i] = (&encoder{b: make([]byte, largeLeaseBytes)}).pack(packed{})
		}
		// The folded record's digest is the sum of the digests of all three states.
		e.start('L', p.board)
		e.b = append(e.b, text...)
		sum = sum.plus(e.sum())
		r = reader{b: text, share: true}
		r.lease(&room.states[i])
		room.past[i].Rev = room.states[i].Rev
		room.past[i].size = uint32(len(text))
		copy(room.past[i].text(), text)
	}
	return e.fold(room.past[:], held, done, sum)
}

// loadFolded loads a record that foldFirst has made.
func (l *Loader) loadFolded(p *packed) {
	key := l.peek.of(p).Key
	// l.gathered has the states of one key that were read but are not stored yet. settle stores them on l.last, the current board.
	if len(l.gathered) > 0 && l.gathered[0].key() != key {
		l.settle()
	}
	if len(l.gathered) == 0 && l.last.packedLease(key) == nil {
		l.account(l.s.loadLease(l.last, key, []*packed{p}, &l.peek))
		return
	}
	// The lease has other states before these three, so the record is unfolded and its states are loaded one by one.
	rec := unfold(p, l.last.name)
	for _, state := range append(rec.past.versions, rec.now) {
		l.gather(kindLease, state)
	}
}
