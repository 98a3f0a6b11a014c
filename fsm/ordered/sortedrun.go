package ordered

import "slices"

// sortedRun is one part of a List: sorted values in blocks. A change in its middle takes two binary searches and moves a
// part of one block, and now and then the list of blocks. Its larger operations are functions and not methods, because Go
// would compile the methods again in each package that can reach a List.
type sortedRun[T sortable[T]] struct {
	blocks [][]T // only a sole block may be empty
	size   int
}

type sortable[T any] interface{ Before(T) bool }

// listBlock is the most that a block holds. With the allocator's header it fills a size class.
const listBlock = 63

func (l *sortedRun[T]) first() T { return l.blocks[0][0] }

// findInRun is the place of the first value that is not before v. If there is none, i is the end of the last block.
func findInRun[T sortable[T]](l *sortedRun[T], v T) (block, i int) {
	if !l.blocks[0][0].Before(v) {
		return 0, 0
	}
	for end := len(l.blocks) - 1; block < end; {
		if middle := (block + end) / 2; l.blocks[middle][len(l.blocks[middle])-1].Before(v) {
			block = middle + 1
		} else {
			end = middle
		}
	}
	values := l.blocks[block]
	for end := len(values); i < end; {
		if middle := (i + end) / 2; values[middle].Before(v) {
			i = middle + 1
		} else {
			end = middle
		}
	}
	return block, i
}

// addToRun adds a value, unless the run has it.
func addToRun[T sortable[T]](l *sortedRun[T], v T) {
	if l.blocks == nil {
		l.blocks = [][]T{nil}
	}
	block := len(l.blocks) - 1
	i := len(l.blocks[block])
	// The usual place is the end. Search only if v does not come after the last value.
	if l.size > 0 && !l.blocks[block][i-1].Before(v) {
		if block, i = findInRun(l, v); !v.Before(l.blocks[block][i]) {
			return
		}
	}
	l.size++
	values := l.blocks[block]
	switch {
	case i == listBlock: // v goes at the end, and the last block is full
		l.blocks = append(l.blocks, append(make([]T, 0, listBlock), v))
		return
	case len(values) == listBlock: // v goes inside a full block, which must be split
		lower, upper := halves(values)
		l.blocks = slices.Insert(l.blocks, block, lower)
		l.blocks[block+1] = upper
		if i > len(lower) {
			block, i = block+1, i-len(lower)
		}
		values = l.blocks[block]
	}
	if len(values) == cap(values) {
		values = append(make([]T, 0, min(listBlock, 2*len(values)+2)), values...)
	}
	l.blocks[block] = slices.Insert(values, i, v)
}

// deleteFromRun takes a value out, and tells whether the run had it.
func deleteFromRun[T sortable[T]](l *sortedRun[T], v T) (found bool) {
	if l.size == 0 {
		return false
	}
	block, i := findInRun(l, v)
	values := l.blocks[block]
	if i == len(values) || v.Before(values[i]) {
		return false
	}
	l.size--
	// Close the gap from the nearer end. Doing so from the front costs the block capacity, so the last block, which needs its
	// capacity for new values, always closes it from the back.
	if i < len(values)/2 && block < len(l.blocks)-1 {
		copy(values[1:], values[:i])
		clear(values[:1])
		values = values[1:]
	} else {
		values = slices.Delete(values, i, i+1)
	}
	l.blocks[block] = values
	tidyRun(l, block)
	return true
}

// tidyRun drops a block that has become empty, or joins it to a neighbour if the two together fill at most half a block.
func tidyRun[T sortable[T]](l *sortedRun[T], block int) {
	switch n := len(l.blocks[block]); {
	case len(l.blocks) == 1, n > listBlock/2:
		return
	case n == 0: // there is nothing to move; the block is dropped below
	case block > 0 && len(l.blocks[block-1])+n <= listBlock/2:
		l.blocks[block-1] = slices.Concat(l.blocks[block-1], l.blocks[block])
	case block+1 < len(l.blocks) && len(l.blocks[block+1])+n <= listBlock/2:
		l.blocks[block+1] = slices.Concat(l.blocks[block], l.blocks[block+1])
	default:
		return
	}
	if block == 0 {
		l.blocks[0], l.blocks = nil, l.blocks[1:]
	} else {
		l.blocks = slices.Delete(l.blocks, block, block+1)
	}
}

// walkRun calls each for the values from index i of a block on. It returns false as soon as each does.
func walkRun[T sortable[T]](l *sortedRun[T], block, i int, each func(T) bool) bool {
	for _, values := range l.blocks[block:] {
		for _, v := range values[i:] {
			if !each(v) {
				return false
			}
		}
		i = 0
	}
	return true
}

// splitRun moves the upper half of the blocks to a new run.
func splitRun[T sortable[T]](l *sortedRun[T]) (upper sortedRun[T]) {
	l.blocks, upper.blocks = halves(l.blocks)
	for _, values := range upper.blocks {
		upper.size += len(values)
	}
	l.size -= upper.size
	return upper
}
