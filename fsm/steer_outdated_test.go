//go:build medium || long

package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// finishedGraph completes random items whose keys are not in the order of their needs. It counts those beside
// claims/a* that used one of these directly, and those that did so in any way.
func (r *queueRig) finishedGraph(dice *rand.Rand, n int) (direct, all uint64) {
	items := []*boardpb.Item{{Key: "claims/a", Value: []byte("1")}}
	isRoot, tainted := func(key string) bool { return strings.HasPrefix(key, "claims/a") }, map[string]bool{}
	for i, number := range dice.Perm(n) {
		item := &boardpb.Item{Key: fmt.Sprintf("claims/%c%04d", "a0z"[dice.IntN(3)], number), Value: []byte("1")}
		waits := slices.Compact([]string{items[dice.IntN(i+1)].Key, items[dice.IntN(i+1)].Key}[:dice.IntN(3)])
		if item.Needs = waits; dice.IntN(4) == 0 {
			item.Needs, item.After = nil, waits
		}
		switch items = append(items, item); {
		case isRoot(item.Key):
		case slices.ContainsFunc(waits, isRoot):
			tainted[item.Key], direct = true, direct+1
		case slices.ContainsFunc(waits, func(key string) bool { return tainted[key] }):
			tainted[item.Key] = true
		}
	}
	items = append(items, &boardpb.Item{Key: "claims/report", Value: []byte("1"), After: []string{"claims/a*"}})
	for part := range slices.Chunk(items, 100) {
		r.postItems(part)
		r.settle()
	}
	for range items {
		r.finishNext("claims/*")
		r.settle()
	}
	return direct + 1, uint64(len(tainted)) + 1
}

func TestARetryInStepsCountsAndRedoesEachOutdatedItemOnce(t *testing.T) {
	for seed, n := range append(slices.Repeat([]int{40}, 20), 6000) {
		r := newRoomyQueueAt(t, MaxLevel)
		direct, all := r.finishedGraph(rand.New(rand.NewPCG(uint64(seed), 0)), n)
		if n < 100 {
			inSmallSteps(r.fsm)
		}
		retry := func(selection string, dependents bool, outdated, redone uint64) {
			t.Helper()
			got, _ := r.inSteps(fmt.Sprintf(`retry_items {items {pattern: "claims/a*" %s} dependents: %t}`, selection, dependents), func() {})
			if got.Outdated != outdated || got.Dependents != redone {
				t.Fatalf("seed %d: counted %v, want %d outdated and %d redone", seed, got, outdated, redone)
			}
		}
		const done = "statuses: ITEM_STATUS_DONE"
		retry(done+" dry_run: true", false, direct, 0)
		retry(done+" dry_run: true", true, 0, all)
		if seed%2 == 0 {
			retry(done, false, direct, 0)
			r.fsm = r.restored() // the indexes are built anew
			retry("", true, 0, all)
		} else {
			retry(done, true, 0, all)
		}
		retry("", true, 0, 0)
	}
}

func TestABackupForAnOlderClientLeavesOutTheInboxesOfItems(t *testing.T) {
	r := newRoomyQueueAt(t, MaxLevel)
	r.must("enqueue claims/a 1")
	r.must("claim claims/a")
	r.must(`op post {to_items: "claims/a" to_all: true no_parent: true content: "hello"}`)
	r.must(`op mark_read {through_message: 1 job {key: "claims/a" generation: 1}}`)
}
