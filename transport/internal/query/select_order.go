package query

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"raftboard/fsm/state"
	"raftboard/transport/internal/jsonmatch"
)

// An excerpt is a stand-in of fixed size for a sort key of any length. It holds where the key first differs from a common
// reference key, the pivot, and the next bytes from there. Excerpts with the same pivot sort as their keys do, but may be equal
// although the keys are not. breakTie settles those cases.
type excerpt struct {
	distance int32 // negative for a key before the pivot; the sooner they differ, the further from zero
	bytes    [43]byte
	complete bool // the key ends within these bytes
}

func excerptOf(key, pivot []byte) (e excerpt) {
	shared := 0
	for shared < min(len(key), len(pivot)) && key[shared] == pivot[shared] {
		shared++
	}
	rest := key[shared:]
	e.distance = int32(bytes.Compare(rest, pivot[shared:]) * (math.MaxInt32 - shared))
	e.complete = copy(e.bytes[:], rest) == len(rest)
	return e
}

// A sorter orders candidates with a fixed amount of memory for each. Decoded values would take many times the size of the board.
type sorter struct {
	scan       *scan
	board      *state.Board
	paths      []string
	key, pivot []byte
}

// members returns what the paths lead to.
func (o *sorter) members(value any) []any {
	members := make([]any, len(o.paths))
	for i, path := range o.paths {
		members[i] = jsonmatch.At(value, path)
	}
	return members
}

func (o *sorter) excerpt(members []any) excerpt {
	o.key = jsonmatch.AppendKey(o.key[:0], members)
	return excerptOf(o.key, o.pivot)
}

// sort orders rows whose excerpts were made with the same pivot. It sets repeats in each row whose key equals that of the row
// before it. If the search is cancelled meanwhile, the order means nothing.
func (o *sorter) sort(rows []*candidate) {
	slices.SortFunc(rows, func(a, b *candidate) int {
		if !o.scan.spend(0) { // a comparison reads no bytes, but counts as work, so that a cancellation is noticed
			return 0
		}
		return cmp.Or(cmp.Compare(a.order.distance, b.order.distance), bytes.Compare(a.order.bytes[:], b.order.bytes[:]), a.id-b.id)
	})
	for len(rows) > 0 && !o.scan.stopped {
		first := rows[0].order
		tied := 1 // how many rows at the front have this excerpt
		for ; tied < len(rows) && rows[tied].order == first; tied++ {
			rows[tied].repeats = first.complete
		}
		if tied > 1 && !first.complete {
			o.breakTie(rows[:tied])
		}
		rows = rows[tied:]
	}
}

// breakTie orders rows whose excerpts are equal. It reads their values again, and makes new excerpts with the key of one of these
// rows as the pivot. The new excerpts begin behind the prefix that the keys share, however long it is.
func (o *sorter) breakTie(rows []*candidate) {
	middle := o.board.EntryByRef(rows[len(rows)/2].ref).Value
	o.pivot = jsonmatch.AppendKey(o.pivot[:0], o.members(jsonmatch.Decode(middle)))
	for _, row := range rows {
		value := o.board.EntryByRef(row.ref).Value
		if !o.scan.spend(len(value)) {
			return
		}
		row.order = o.excerpt(o.members(jsonmatch.Decode(value)))
	}
	o.sort(rows)
}
