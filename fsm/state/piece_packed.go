package state

import (
	"encoding/binary"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// The data of a head or a block has four varints for each piece, and then its value: by how much its place and its rev exceed those
// of the piece before it in that record, its Gap, and the length of the value.

// A Piece is a piece of output or a gap, as a reader gets it.
type Piece struct {
	Pos, Rev uint64
	Gap      boardpb.Gap
	Value    []byte // JSON, which callers must not change; empty for a gap
}

func appendPiece(head *boardpb.StoredPiece, p Piece) {
	var before Piece
	if len(head.Data) > 0 {
		before.Pos, before.Rev = head.Pos, head.Rev
	}
	numbers := encoding(make([]byte, 0, 4*binary.MaxVarintLen64))
	numbers = numbers.u64(p.Pos - before.Pos).u64(p.Rev - before.Rev).u64(uint64(p.Gap)).u64(uint64(len(p.Value)))
	head.Data = slices.Concat(head.Data, numbers, p.Value) // unlike append, it leaves no spare room for the budget to miss
	head.Pos, head.Rev, head.Gap = p.Pos, p.Rev, p.Gap
}

// eachPiece visits the pieces of a record until each returns false. It tells whether it has come to the end of well-formed data.
func eachPiece(data []byte, each func(Piece) bool) (isThrough bool) {
	var p Piece
	for len(data) > 0 {
		var numbers [4]uint64
		for i := range numbers {
			n, width := binary.Uvarint(data)
			if width <= 0 {
				return false
			}
			numbers[i], data = n, data[width:]
		}
		length := numbers[3]
		if length > uint64(len(data)) {
			return false
		}
		p = Piece{Pos: p.Pos + numbers[0], Rev: p.Rev + numbers[1], Gap: boardpb.Gap(numbers[2]), Value: data[:length:length]}
		data = data[length:]
		if !each(p) {
			return false
		}
	}
	return true
}
