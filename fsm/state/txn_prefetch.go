package state

import boardpb "raftboard/fsm/pb"

// Prefetch loads records into the processor's cache: those that the steps of a work batch, such as completions and claims, will
// probably read. Otherwise each step would wait for its own records, one after the other, whereas the loads of one short loop
// overlap. The result only keeps the compiler from dropping the loads.
//
//go:noinline
func (s *State) Prefetch(board string, steps []*boardpb.WorkStep) (sum byte) {
	const most = 2 * ExpiredPerStep
	b := s.boards[board]
	keys := make([]string, 0, most)
	items := make([]*keyRecords, 0, most)
	stored := make([]*packed, 0, 3*most) // up to three records for each item
	for _, step := range steps {
		if key := step.GetComplete().GetKey(); key != "" {
			keys = append(keys, key)
		}
	}
	// Each step may claim an item, probably from the same part of the queue as the last claim. So add one ready key for each
	// step.
	if ready, end := b.claimedLast, len(keys)+len(steps); ready != nil {
		for i := range ready.byPriority {
			ready.byPriority[i].Scan(func(next inLine) bool {
				if len(keys) < end {
					keys = append(keys, next.key)
				}
				return len(keys) < end
			})
		}
	}
	// Each of the loops below follows one more pointer: to the bytes of the keys, to their items, and to the items' records.
	for _, key := range keys {
		sum += key[0]
	}
	for _, key := range keys {
		if r := b.keys.all[key]; r != nil {
			items = append(items, r)
		}
	}
	for _, r := range items {
		if k, l := r.entries.value(), r.lease.value(); k != nil && l.now != nil {
			stored = append(stored, k.versions[len(k.versions)-1], l.now)
			if l.past != nil {
				stored = append(stored, l.past.versions[0])
			}
		}
	}
	return sum + Entries{stored}.Prefetch()
}
