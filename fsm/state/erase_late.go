package state

import boardpb "raftboard/fsm/pb"

// HasEnded tells whether the lease of a key with this generation is over, or can never begin. Generations only rise, so that
// stays true in every later state of the board. A generation that this View has yet to see has not ended.
//
// The leader asks this for every completion, so it reads no more of the record than it must.
func (b *Board) HasEnded(key string, generation uint64) bool {
	rec, _ := leaseTable.in(b.published).get(key, b.at)
	switch p := rec.now; {
	case p == nil:
		return generation <= b.head.generationFloor
	case p.status() != boardpb.ItemStatus_ITEM_STATUS_HELD:
		return generation <= p.lease().Generation
	case p.large() != nil:
		return generation < p.large().lease.Generation
	}
	r := rec.now.reader()
	_, _ = r.bytes(), r.u64() // skip the key and the state
	return generation < r.u64()
}

// Remembered returns the result that the board remembers under an id, or nil. The id is an AnswerID, or that of an idempotency key.
func (b *Board) Remembered(id string) *boardpb.Kept {
	if loop, seq, inWindow := answerOf(id); inWindow {
		w, _ := windowTable.in(b.published).get(loop, b.at)
		return w.kept(seq)
	}
	p, _ := keptTable.in(b.published).get(id, b.at)
	return p.kept()
}
