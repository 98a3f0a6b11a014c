//go:build long

package fsm

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// F-32: nothing of a board grows without bound. A lease record keeps its last 100 states, a key the
// conflicts of its last 8 principals; beyond 100,000 keys that are long gone the oldest goes, with
// its free lease record, and its numbers are floors above which a key without a record starts.
func TestWhatABoardRemembersIsBounded(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	loop, seq := r.open("w1", "n"), uint64(0)
	do := func(c *boardpb.Command) *boardpb.Result {
		t.Helper()
		seq++
		c = on("w1", loop, seq, c)
		c.Floor = seq
		got := r.do(c)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
		return got
	}
	claim := func(key string) uint64 {
		t.Helper()
		return do(claimOf(key, 60_000)).Generation
	}
	release := func(key string, generation uint64) {
		t.Helper()
		do(&boardpb.Command{Op: &boardpb.Command_Release{Release: &boardpb.Release{Key: key, Generation: generation}}})
	}
	for range 80 {
		release("claims/x", claim("claims/x"))
	}
	if states := kept(r, func(rec *boardpb.SnapshotRecord) bool { return rec.GetLease().GetKey() == "claims/x" }); len(states) != state.DefaultLeaseStates {
		t.Errorf("%d states of a lease are kept, want %d", len(states), state.DefaultLeaseStates)
	}

	r.do(on("w1", "", 0, setOf("draft", "1", 0)))
	for i := range 12 {
		r.do(on(fmt.Sprintf("v%d", i), "", 0, setOf("draft", "1", 7)))
	}
	counts := kept(r, func(rec *boardpb.SnapshotRecord) bool { return rec.GetConflict().GetKey() == "draft" })
	if by := counts[0].GetConflict().By; len(by) != state.DefaultConflictNames || by[len(by)-1].Principal != "v11" {
		t.Errorf("conflicts are counted for %v, want the last %d", by, state.DefaultConflictNames)
	}

	// The first key to go has the highest numbers.
	release("claims/first", claim("claims/first"))
	release("claims/first", claim("claims/first"))
	generation := claim("claims/first")
	release("claims/first", generation)
	gone(r, "claims/first")
	const more = 30
	for from := 0; from < state.DefaultTombstones+more; from += 1000 {
		var keys []string
		for i := range 1000 {
			keys = append(keys, fmt.Sprintf("results/w1/k%06d", from+i))
		}
		gone(r, keys...)
	}
	tombs := kept(r, func(rec *boardpb.SnapshotRecord) bool { return rec.GetEntry().GetDeleted() })
	if n := len(tombs); n < state.DefaultTombstones-more || n > state.DefaultTombstones+more {
		t.Errorf("%d tombstones are kept, want about %d", n, state.DefaultTombstones)
	}
	head := r.fsm.View().Board("default").Head()
	if head.VersionFloor < 2 || head.GenerationFloor < generation || head.ForgottenRev == 0 {
		t.Errorf("keys were forgotten, and the floors are version %d, generation %d, rev %d", head.VersionFloor, head.GenerationFloor, head.ForgottenRev)
	}
	if got := claim("claims/first"); got <= generation {
		t.Errorf("generation %d after %d, of a key that was forgotten", got, generation)
	}
}

// gone posts keys and deletes them again.
func gone(r *rig, keys ...string) {
	var set, drop []*boardpb.Command
	for _, key := range keys {
		set = append(set, on("w1", "", 0, setOf(key, "1", 0)))
		c := on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: key}}})
		c.Actor.Roles = append(c.Actor.Roles, boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_ORCHESTRATOR)
		drop = append(drop, c)
	}
	r.fsm.Apply(r.entry(set...))
	r.fsm.Apply(r.entry(drop...))
}

// kept are the records of the default board that are wanted.
func kept(r *rig, wanted func(*boardpb.SnapshotRecord) bool) (all []*boardpb.SnapshotRecord) {
	r.fsm.View().Board("default").Export(func(rec *boardpb.SnapshotRecord) error {
		if wanted(rec) {
			all = append(all, rec)
		}
		return nil
	})
	return all
}
