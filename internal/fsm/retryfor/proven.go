package retryfor

import boardpb "raftboard/fsm/pb"

// IsProven tells whether the slot of a loop has ever completed an item.
func IsProven(b Board, loop *boardpb.Loop) bool {
	bits := b.FailureStreak(loop).GetHistory().GetProvenSlots()
	index, mask := bitOf(loop)
	return index < len(bits) && bits[index]&mask != 0
}

// MarkProven notes that in a copy of the history of the loop's worker.
func MarkProven(h *boardpb.WorkerHistory, loop *boardpb.Loop) {
	index, mask := bitOf(loop)
	for len(h.ProvenSlots) <= index {
		h.ProvenSlots = append(h.ProvenSlots, 0)
	}
	h.ProvenSlots[index] |= mask
}

func bitOf(loop *boardpb.Loop) (index int, mask byte) {
	slot := loop.Process.GetSlot() % Slots(loop) // a loop may give any number
	return int(slot / 8), 1 << (slot % 8)
}
