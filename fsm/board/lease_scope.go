package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation scope_lease.
var scopeLeaseOp = keyOp(operation[*boardpb.ScopeLease]{level: state.Level7, role: writers, surface: leaseSurface,
	apply: func(*state.Txn, *boardpb.ScopeLease) *boardpb.Result {
		return bad("op", "this node cannot run scope_lease")
	}})
