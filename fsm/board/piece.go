package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation emit.
var emitOp = keyOp(operation[*boardpb.Emit]{level: state.Level7, role: writers, surface: leaseSurface,
	apply: func(*state.Txn, *boardpb.Emit) *boardpb.Result { return bad("op", "this node cannot run emit") }})
