package fsm

import (
	"fmt"
	"slices"
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// The board indexes the dependents with long lists of needs apart from the others.
func TestDependentsWithLongAndShortListsOfNeedsAreFoundAlike(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	parts := r.postMany(100, &boardpb.Item{Key: "claims/part/%d"})
	var sums []string
	for i, needs := range []int{100, 1, 1, 100, 100, 1} {
		sums = append(sums, r.postMany(1, &boardpb.Item{Key: fmt.Sprint("claims/sum/", i, "-%d"), Needs: parts[:needs]})...)
	}
	wantUnfinished := func(want []string) {
		t.Helper()
		var got []string
		r.board().Dependents(r.board().Lease(parts[0]), func(l *boardpb.Lease) bool { got = append(got, l.Key); return true })
		if !slices.Equal(got, want) {
			t.Fatalf("the unfinished dependents are %v, want %v", got, want)
		}
	}
	wantUnfinished(sums)
	r.finishAll(parts)
	r.finishAll(sums[:2])
	r.finishAll(sums[4:])
	wantUnfinished(sums[2:4])

	r.fsm = r.restored()
	r.outside(sendBack, parts[0])
	for i, key := range sums {
		if i == 2 || i == 3 {
			r.wantStatus(key, "blocked")
		} else {
			r.wantStanding(key, lineage.Outdated)
		}
	}
	r.outside(`op retry_items {items {pattern: "claims/sum/*"} outdated: true}`)
	wantUnfinished(sums)
	r.outside(`op cancel_items {items {pattern: %q} dependents: true}`, parts[0])
	wantUnfinished(nil)
	everyBoardReplays(t, r.fsm.View())
}
