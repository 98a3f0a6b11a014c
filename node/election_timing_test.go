package node

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestGivenTimeoutsWinAndTheOthersFit(t *testing.T) {
	choices := []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond, time.Second, 10 * time.Second}
	for i := range 5 * 5 * 5 {
		given := []time.Duration{choices[i%5], choices[i/5%5], choices[i/25]}
		if !slices.IsSorted(slices.DeleteFunc(slices.Clone(given), func(d time.Duration) bool { return d == 0 })) {
			continue
		}
		rc := raftConfig(Config{ID: "x", Timing: Timing{Lease: given[0], Heartbeat: given[1], Election: given[2]}}.withDefaults())
		if err := raft.ValidateConfig(rc); err != nil {
			t.Errorf("%v: %v", given, err)
		}
		if given[1] == 0 && rc.HeartbeatTimeout/5 > rc.LeaderLeaseTimeout {
			t.Errorf("%v: the heartbeats are too rare for the lease", given)
		}
		for at, got := range []time.Duration{rc.LeaderLeaseTimeout, rc.HeartbeatTimeout, rc.ElectionTimeout} {
			if given[at] != 0 && got != given[at] {
				t.Errorf("%v: raft got %v in place of %v", given, got, given[at])
			}
		}
	}
}
