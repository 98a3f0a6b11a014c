package fsm

import (
	"os"
	"strconv"
	"testing"
)

// walkSeeds returns the seeds 0 to n-1, and n more from $WALK_SEED on, which .ci/run seeds sets.
// The fixed ones always run, because tests demand that their walks meet rare cases, which fresh seeds may miss.
func walkSeeds(t *testing.T, n uint64) (seeds []uint64) {
	starts := []uint64{0}
	if text := os.Getenv("WALK_SEED"); text != "" {
		fresh, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("set WALK_SEED to a whole number: %v", err)
		}
		starts = append(starts, fresh)
	}
	for _, start := range starts {
		for i := range n {
			seeds = append(seeds, start+i)
		}
	}
	return seeds
}
