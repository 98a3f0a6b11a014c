package state

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// plainItem is the states of an item that was done at its first attempt.
func plainItem() []*boardpb.Lease {
	ready := &boardpb.Lease{Key: "claims/a", State: boardpb.LeaseState_LEASE_STATE_FREE, Generation: 4, Posted: true, QueuePos: 7,
		Rev: 10, First: true, PostedVersion: 1, PostedPos: 7, Priority: new(uint32(2))}
	held := CloneLease(ready)
	held.State, held.Generation, held.QueuePos, held.Rev, held.First = boardpb.LeaseState_LEASE_STATE_HELD, 5, 0, 20, false
	held.Owner, held.Loop, held.GrantSeq, held.Attempts, held.MaxAttempts, held.TimeLimitMs = "w1", "l-1", 3, 1, 5, 60_000
	held.AcquiredTMs, held.AcquiredWallMs, held.HeartbeatTMs, held.ExpiresTMs, held.DurationMs = 100, 1100, 150, 400, 250
	done := CloneLease(held)
	done.State, done.Rev, done.MaxAttempts, done.TimeLimitMs, done.HeartbeatTMs, done.ExpiresTMs = boardpb.LeaseState_LEASE_STATE_DONE, 30, 0, 0, 200, 450
	done.EndedBy, done.EndedTMs, done.EndedWallMs, done.ResultRef = boardpb.EndedBy_ENDED_BY_COMPLETED, 200, 1200, "claims/a@2"
	done.Previous = []*boardpb.Previous{{Owner: "w1", Loop: "l-1", Generation: 5, EndedBy: done.EndedBy, EndedTMs: 200, EndedWallMs: 1200}}
	return []*boardpb.Lease{ready, held, done}
}

// loadStates stores the states of a lease, checks that the same come back, and tells whether they were folded.
func loadStates(t *testing.T, what string, states []*boardpb.Lease) (folded bool) {
	t.Helper()
	s := New()
	b := s.boards[ClusterBoard]
	var want []*packed
	for _, l := range states {
		want = append(want, s.enc.packLease(b.name, l))
	}
	sum := s.loadLease(b, "claims/a", want, new(leasePeek))
	stored := b.storedLease("claims/a")
	rec := leaseStates(stored, b.name)
	same := func(a, b *packed) bool { return *a == *b && bytes.Equal(a.text(), b.text()) }
	if !slices.EqualFunc(rec.all(), want, same) || stored.sum() != sum || !proto.Equal(b.lease("claims/a"), states[2]) {
		t.Errorf("%s: %v came back as %v", what, states[2], b.lease("claims/a"))
	}
	loadsAlikeFromAPage(t, what, states)
	return stored.now.isFolded()
}

// A field that folding does not know of, such as a new one, must keep a record from being folded or survive it.
func foldingKeepsEveryField(t *testing.T) {
	if !loadStates(t, "unchanged", plainItem()) {
		t.Fatal("a plain item was not folded")
	}
	messages := []func([]*boardpb.Lease) proto.Message{
		func(l []*boardpb.Lease) proto.Message { return l[0] },
		func(l []*boardpb.Lease) proto.Message { return l[1] },
		func(l []*boardpb.Lease) proto.Message { return l[2] },
		func(l []*boardpb.Lease) proto.Message { return l[2].Previous[0] },
	}
	n := 0
	for _, message := range messages {
		other := message(plainItem()).ProtoReflect().New()
		fill(other, &n)
		other.Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			changed, cleared := plainItem(), plainItem()
			message(changed).ProtoReflect().Set(d, v)
			loadStates(t, "with another "+string(d.Name()), changed)
			message(cleared).ProtoReflect().Clear(d)
			loadStates(t, "without "+string(d.Name()), cleared)
			return true
		})
	}
}
