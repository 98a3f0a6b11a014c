package fsm

import (
	"cmp"
	"iter"
	"os"
	"strconv"
	"testing"
)

// walkSeeds yields the seeds of n random walks. They begin at 0, or at $WALK_SEED, which .ci/run seeds sets.
func walkSeeds(t *testing.T, n uint64) iter.Seq[uint64] {
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("WALK_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatalf("set WALK_SEED to a whole number: %v", err)
	}
	return func(yield func(uint64) bool) {
		for i := range n {
			if !yield(first + i) {
				return
			}
		}
	}
}
