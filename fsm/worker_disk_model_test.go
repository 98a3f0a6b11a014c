package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestRandomClaimsOnMixedDisksGetWhatANaiveModelAllows(t *testing.T) {
	const items = 40
	disks := []uint32{1 | 2, 1 | 2, 2 | 4} // two PCs and a Mac
	for seed := range uint64(8) {
		dice, r := rand.New(rand.NewPCG(seed, 0)), queueThatNeedsFiles(t, items)
		unfit, marked, named := map[string]uint32{}, map[string]uint32{}, make([]uint32, len(disks))
		for i := range items {
			unfit[fmt.Sprint("claims/odd-", i)] = dice.Uint32N(8)
			r.must(`op edit_items {items {keys: "claims/odd-%d"} priority: %d assignee: %q}`, i, dice.IntN(3), []string{"", "w1"}[dice.IntN(2)])
		}
		var loops []string
		for i := range disks {
			loops = append(loops, r.slot("host", fmt.Sprint(i), "").loop)
		}
		for step := range 5 * items {
			if step%25 == 10 {
				r.must(`op queue_set {pattern: "claims/*" fair: %t}`, dice.IntN(2) == 0)
				r.twin = r.restored()
			}
			w, allowed := dice.IntN(len(disks)), map[string]bool{}
			for key := range unfit {
				if marked[key]&named[w] == 0 {
					allowed[key] = true
				}
			}
			r.loop = loops[w]
			switch got := r.claimForADay(); {
			case got.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT && len(allowed) == 0:
			case !allowed[got.Key]:
				t.Fatalf("seed %d: got %v, want one of %v", seed, got, allowed)
			case unfit[got.Key]&disks[w] == 0:
				r.ends("complete", got)
				delete(unfit, got.Key)
			default:
				limits := unfit[got.Key] & disks[w]
				lowest := limits & -limits
				r.must(`op release {key: %q generation: %d disk_limit: %d}`, got.Key, got.Generation, lowest)
				marked[got.Key], named[w] = marked[got.Key]|lowest, named[w]|lowest
			}
		}
		r.wantStranded(uint64(len(unfit)))
	}
}
