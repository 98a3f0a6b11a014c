package state

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// Each half of the first eight bytes is its CRC's published check value.
func TestTheChecksumsOfABodyAreTheSameInEveryBuild(t *testing.T) {
	if got := fmt.Sprintf("%x", bodyChecksums([]byte("123456789"))); got != "cbf43926e30692830000000000000009" {
		t.Error(got)
	}
}

func TestOnlyALongCommandOnABoardOfLevel6GetsChecksums(t *testing.T) {
	for _, c := range []struct {
		level     uint32
		board     string
		length    int
		checksums bool
	}{{Level6, "b", 1024, true}, {Level6, "b", 1000, false}, {Level5, "b", 1024, false}, {Level6, ClusterBoard, 1024, false}} {
		command := &boardpb.Command{Board: c.board, Op: &boardpb.Command_Set{Set: &boardpb.Set{Value: make([]byte, c.length)}}}
		hasher := BodyHasher{Level: c.level}
		if differs := hasher.Hash(command) != New().BodyHash(command); differs != c.checksums {
			t.Errorf("%+v", c)
		}
	}
}
