package state

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

// A txn on a full board may give up a lease record that is long gone and then begin another one
// for the same key. The states of the first do not come back with it, and the bytes add up.
func TestALeaseThatWasGivenUpForRoomBeginsAnew(t *testing.T) {
	s := New()
	schema, _ := CompileSchema(DefaultSettings().Namespaces)
	s.CreateBoard("default", "inc", DefaultSettings(), schema)
	commit := func(change func(x *Txn)) {
		x := s.BeginTxn("default", &boardpb.Command{})
		change(x)
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_CLAIM})
		x.Commit()
	}
	put := func(x *Txn, generation uint64) {
		x.PutLease(&boardpb.Lease{Key: "claims/a", State: boardpb.LeaseState_LEASE_STATE_FREE, Generation: generation, Rev: x.Rev()})
	}
	for generation := range uint64(5) {
		commit(func(x *Txn) { put(x, generation) })
	}
	commit(func(x *Txn) {
		x.dropTombs("", 1, func() bool { return true })
		if x.Lease("claims/a") != nil {
			t.Fatal("the record is still there")
		}
		put(x, 9)
		x.dropOld(10, func(uint64) bool { return true })
	})
	if err := s.boards["default"].sound(); err != nil {
		t.Error(err)
	}
	if rec, _ := leaseTable.on(s.boards["default"]).get("claims/a"); rec.earlier() > 0 {
		t.Errorf("%d states of the record before", rec.earlier())
	}
}
