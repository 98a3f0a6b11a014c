package state

import boardpb "raftboard/fsm/pb"

var leaseScopeTable = new(plainTable[*boardpb.LeaseScope]) // constant: by key

func leaseScopeRecords() anyTable {
	return plain(leaseScopeTable, "lease_scope", (*boardpb.LeaseScope).GetKey, (*encoder).leaseScope, descriptor{})
}

func (e *encoder) leaseScope(board string, v *boardpb.LeaseScope) Sum {
	e.start('3', board)
	e.message(v, nil)
	return e.sum()
}
