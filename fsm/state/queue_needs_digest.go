package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash"

	boardpb "raftboard/fsm/pb"
)

// An item changes whenever one of its prerequisites is done, and its digest covers the list of them all. Hashing that list each
// time would cost the square of its length in total. But only the count of unmet needs changes, and it is encoded after the list.
// So the record saves the state of the hash at the end of the list. The digest is the same with or without this shortcut.

// manyNeeds is the number of needs from which a saved state of the hash is worth its memory.
const manyNeeds = 32

// needsHash is the hash of a lease up to the end of its needs. It never changes.
type needsHash struct {
	head  []byte      // what was hashed in front of the needs
	needs []string    // the lease's own list, and not a copy; it has at least manyNeeds keys
	state hash.Cloner // after head and needs; only clones of it are written to
}

// covers tells whether h is the hash of this head and these needs. It compares the lists by identity, because the states
// of a lease share theirs. h may be nil.
func (h *needsHash) covers(head []byte, needs []string) bool {
	isSameList := h != nil && len(h.needs) == len(needs) && &h.needs[0] == &needs[0]
	return isSameList && bytes.Equal(h.head, head)
}

func (h *needsHash) resume() hash.Hash {
	state, err := h.state.Clone()
	if err != nil {
		panic("state: SHA-256 cannot be cloned: " + err.Error())
	}
	return state
}

// repackLease packs v as packLease does, but reuses the saved hash of before if it can. before is the lease's previous state, or
// nil.
func (e *encoder) repackLease(board string, v *boardpb.Lease, before *packed) *packed {
	if len(v.Needs) < manyNeeds || v.Unmet == 0 {
		return e.packLease(board, v)
	}
	var h *needsHash
	if before != nil && before.large() != nil {
		h = before.large().needsHash
	}
	e.start('L', board) // the letter tags the record as a lease
	// The head, which is the part before the needs, is written to e.b. The saved hash is of use only if head and needs are
	// unchanged.
	e.writeLeaseHead(v)
	if !h.covers(e.b, v.Needs) {
		h = &needsHash{head: bytes.Clone(e.b), needs: v.Needs}
		e.writeNeeds(v)
		e.meter.spend(len(e.b) / bytesPerWork)
		state := sha256.New()
		state.Write(e.b)
		h.state = state.(hash.Cloner)
	}
	e.b = e.b[:0]
	e.writeLeaseTail(v)
	e.meter.spend(2)
	state := h.resume()
	state.Write(e.b)
	sum := state.Sum(e.b[:0])
	header := leaseHeader(v, Sum{binary.BigEndian.Uint64(sum[:8]), binary.BigEndian.Uint64(sum[8:16])})
	return &(&large{packed: header, lease: keptLease(v), needsHash: h}).packed
}
