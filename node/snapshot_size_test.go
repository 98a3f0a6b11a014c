package node

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyAStateThatHasShrunkByHalfIsWrittenAgainAtRest(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		what      string
		then, now stateSize
		snapshot  uint64
		due       bool
	}{
		{"large values were purged", stateSize{900 * mib, 100 * mib}, stateSize{90 * mib, 10 * mib}, 950 * mib, true},
		{"a tenth was purged", stateSize{900 * mib, 100 * mib}, stateSize{810 * mib, 90 * mib}, 950 * mib, false},
		{"small items were purged", stateSize{20 * mib, 600 * mib}, stateSize{0, mib}, 200 * mib, true},
		{"the logs of jobs fill the snapshot", stateSize{mib, 2 * mib}, stateSize{0, mib / 8}, 200 * mib, false},
		{"nothing has changed", stateSize{mib, mib}, stateSize{mib, mib}, 200 * mib, false},
	} {
		next := c.now.snapshotBytes(c.then, c.snapshot)
		if got := holdsPurgedData([]*raft.SnapshotMeta{{Size: int64(c.snapshot)}}, next); got != c.due {
			t.Errorf("%s: the estimate is %d MiB, and due is %v", c.what, next/mib, got)
		}
	}
}

func TestWorkAloneDoesNotWriteGigabytesEveryMinute(t *testing.T) {
	for _, c := range []struct {
		log, size uint64
		age       time.Duration
		waits     bool
	}{{1e6, 3e9, 10 * time.Minute, true}, {1e6, 3e9, 11 * time.Minute, false}, {15e8, 3e9, time.Second, false}, {1e6, 2e8, 0, false}} {
		if got := (logGrowth{entries: 1, bytes: c.log}).tooSoon(c.size, c.age); got != c.waits {
			t.Errorf("%+v: it waits: %v", c, got)
		}
	}
}
