package state

// atRev has the rev of a value beside it: a look at a million records costs more than their order.
type atRev[V any] struct {
	rev   uint64
	value V
}

// byRev puts values in the order of their revs, by some bits of them at a time, and leaves those of one
// rev as they are. It uses the slice.
func byRev[V any](all []atRev[V], m *meter) []atRev[V] {
	const bits = 11     // in one pass
	differ := uint64(0) // the bits that are not the same in all revs
	for i := range all {
		m.spendLittle(i)
		differ |= all[i].rev ^ all[0].rev
	}
	sorted := make([]atRev[V], len(all))
	for shift := 0; differ>>shift > 0; shift += bits {
		var next [1 << bits]int // where the next value with these bits goes
		for i := range all {
			m.spendLittle(i)
			next[all[i].rev>>shift%(1<<bits)]++
		}
		before := 0
		for i, n := range &next {
			next[i], before = before, before+n
		}
		for i := range all {
			m.spendLittle(i)
			at := &next[all[i].rev>>shift%(1<<bits)]
			sorted[*at] = all[i]
			*at++
		}
		all, sorted = sorted, all
	}
	return all
}
