package ordered

import (
	"slices"
	"sort"
)

// List is an ordered set for values that are mostly added at the end and removed at the front: deadlines, ready items and
// history. Neither of these operations needs a search. The values lie in blocks, and values that arrive in rising order fill
// each block completely. The blocks are grouped into runs, so that a change in the middle of a long list moves the blocks of
// only one run. A List is not safe for concurrent readers, so no state.View may hold one.
type List[T sortable[T]] struct {
	runs []sortedRun[T] // only a sole run may be empty
	size int
}

// runBlocks is the most blocks that a run has.
const runBlocks = 512

// Len is the number of values.
func (l *List[T]) Len() int { return l.size }

// Min returns the first value.
func (l *List[T]) Min() (v T, found bool) {
	if l.size == 0 {
		return v, false
	}
	return l.runs[0].first(), true
}

// runFor is the place of the run that would hold a value.
func (l *List[T]) runFor(v T) int {
	switch last := len(l.runs) - 1; {
	case last == 0 || !v.Before(l.runs[last].first()):
		return last
	case v.Before(l.runs[1].first()):
		return 0
	default:
		return sort.Search(last, func(i int) bool { return v.Before(l.runs[i+1].first()) })
	}
}

// Set adds a value, unless the list has it.
func (l *List[T]) Set(v T) {
	if l.runs == nil {
		l.runs = make([]sortedRun[T], 1)
	}
	i := l.runFor(v)
	run := &l.runs[i]
	was := run.size
	addToRun(run, v)
	l.size += run.size - was
	if len(run.blocks) > runBlocks {
		upper := splitRun(run)
		l.runs = slices.Insert(l.runs, i+1, upper)
	}
}

// Delete takes a value out, and tells whether the list had it.
func (l *List[T]) Delete(v T) (found bool) {
	if l.size == 0 {
		return false
	}
	i := l.runFor(v)
	if !deleteFromRun(&l.runs[i], v) {
		return false
	}
	l.size--
	if l.runs[i].size == 0 && len(l.runs) > 1 {
		l.runs = slices.Delete(l.runs, i, i+1)
	}
	return true
}

// Scan calls each for all values in order, until it answers false.
func (l *List[T]) Scan(each func(T) bool) { l.walk(0, 0, 0, each) }

// Ascend is Scan from one value on.
func (l *List[T]) Ascend(from T, each func(T) bool) {
	if l.size > 0 {
		run := l.runFor(from)
		block, i := findInRun(&l.runs[run], from)
		l.walk(run, block, i, each)
	}
}

// walk calls each for the values from index i of the given block and run on.
func (l *List[T]) walk(run, block, i int, each func(T) bool) {
	for ; run < len(l.runs) && walkRun(&l.runs[run], block, i, each); run++ {
		block, i = 0, 0
	}
}
