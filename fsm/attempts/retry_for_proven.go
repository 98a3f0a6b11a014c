package attempts

import boardpb "raftboard/fsm/pb"

// A slot (which runs one job of a worker at a time) is proven once it has completed an item. Until then it may be broken,
// so its failures are checked on a second slot. The worker's history has one bit for each slot.

// isProven tells whether the slot of a loop has ever completed an item.
func isProven(b Board, loop *boardpb.Loop) bool {
	bits := b.FailureStreak(loop).GetHistory().GetProvenSlots()
	index, mask := provenBit(loop)
	return index < len(bits) && bits[index]&mask != 0
}

// markProven sets the bit of a loop's slot in h, which must be a copy of its worker's history.
func markProven(h *boardpb.WorkerHistory, loop *boardpb.Loop) {
	index, mask := provenBit(loop)
	for len(h.ProvenSlots) <= index {
		h.ProvenSlots = append(h.ProvenSlots, 0)
	}
	h.ProvenSlots[index] |= mask
}

func provenBit(loop *boardpb.Loop) (index int, mask byte) {
	slot := loop.Process.GetSlot() % slotCount(loop) // a loop may give any number
	return int(slot / 8), 1 << (slot % 8)
}
