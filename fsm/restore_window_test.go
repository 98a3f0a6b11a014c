//go:build long

package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

func TestAWindowGoesOnInAClusterThatIsYoungerThanIt(t *testing.T) {
	for _, limit := range []string{`rate {count: 1 per_ms: 60000}`, `budgets {name: "usd" limit: 1 per_ms: 60000}`} {
		from := newRoomyQueue(t)
		from.must(`op queue_set {pattern: "claims/*" %s}`, limit)
		from.must("enqueue claims/a 1")
		from.must("enqueue claims/b 1")
		from.completesForUSD(from.must("claim claims/a"), 1)
		saved := from.fsm.View()
		for _, laterMs := range []int64{20_000, 10_000} { // the second round restores a backup of the restored board
			r := equalCluster(t, saved, MaxLevel, 0, laterMs)
			if err := r.restoreFrom(saved, 256<<10, nil); err != nil {
				t.Fatal(err)
			}
			r.wantSameAfterRestart()
			spentAgo := r.fsm.View().Cluster().WallMs - from.fsm.View().Cluster().WallMs
			if left := r.board().HoldOn("claims/b").Until - r.board().T(); max(left+spentAgo-60_000, 60_000-left-spentAgo) > 100 {
				t.Errorf("%s: %d ms into the window, %d ms are left", limit, spentAgo, left)
			}
			saved = r.fsm.View()
		}
	}
}

func TestAWindowOfLevel6ReplaysAsBeginningWithTheCluster(t *testing.T) {
	from := newRoomyQueueAt(t, state.Level6)
	from.must(`op queue_set {pattern: "claims/*" rate {count: 1 per_ms: 60000}}`)
	from.must("enqueue claims/a 1")
	from.must("claim claims/a")
	r := equalCluster(t, from.fsm.View(), state.Level6, 0, 20_000)
	if err := r.restoreFrom(from.fsm.View(), 256<<10, nil); err != nil {
		t.Fatal(err)
	}
	if until := r.board().HoldOn("claims/a").Until; until != 60_000 {
		t.Errorf("the window ends at %d", until)
	}
}
