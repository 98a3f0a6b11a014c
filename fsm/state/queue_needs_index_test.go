package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
)

// A walk spends its work budget on each pair that it meets, also on the one that ends it. So a difference would make replicas differ.
func TestAWalkOverDependentsMeetsWhatItWouldInASingleIndex(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, items := &board{meter: new(meter)}, map[string]*boardpb.Lease{}
		need := func(n int) string { return fmt.Sprintf("need/%03d", n) }
		for pos := range uint64(rapid.IntRange(1, 12).Draw(t, "changes")) {
			key := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "key")
			l := &boardpb.Lease{Key: key, NeedsPos: pos + 1, Cancelled: rapid.Bool().Draw(t, "has ended")}
			first := rapid.IntRange(0, 5).Draw(t, "first need")
			for n := range rapid.SampledFrom([]int{0, 1, 2, wideNeeds}).Draw(t, "needs") {
				l.Needs = append(l.Needs, need(first+n))
			}
			b.followNeeds(key, items[key], l)
			items[key] = l
		}
		for index, list := range map[dependentsIndex]func(*boardpb.Lease) []string{b.activeDependents(): activeNeeds, b.endedDependents(): endedNeeds} {
			var single links
			for key, l := range items {
				for _, n := range list(l) {
					single.add(n, key)
				}
			}
			for n := range wideNeeds + 6 {
				walk := func(index pairIndex) (met []string) {
					index.Ascend(need(n)+"\x00", func(pair string) bool {
						key, found := strings.CutPrefix(pair, need(n)+"\x00")
						if !found {
							key = "a later head"
						}
						met = append(met, key)
						return found
					})
					return met
				}
				if got, want := walk(index), walk(&single.pairs); !slices.Equal(got, want) {
					t.Fatalf("the walk of %s has met %q, want %q", need(n), got, want)
				}
			}
		}
	})
}
