package state

import boardpb "raftboard/fsm/pb"

var pieceTable = new(plainTable[*boardpb.StoredPiece]) // constant: by key

func pieceRecords() anyTable {
	return plain(pieceTable, "piece", (*boardpb.StoredPiece).GetKey, (*encoder).piece, descriptor{})
}

func (e *encoder) piece(board string, v *boardpb.StoredPiece) Sum {
	e.start('4', board)
	e.message(v, nil)
	return e.sum()
}
