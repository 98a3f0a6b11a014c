package node

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestASnapshotWaitsUntilTheLogHasGrownByAPartOfTheState(t *testing.T) {
	const threshold, large = 8192, 1 << 30
	for _, c := range []struct {
		what string
		grew logGrowth
		size int64
		due  bool
	}{
		{"nothing new", logGrowth{}, 0, false},
		{"the first entries", logGrowth{entries: threshold - 1, bytes: 1 << 20}, 0, false},
		{"entries enough for a small state", logGrowth{entries: threshold, bytes: 1 << 20}, smallSnapshot, true},
		{"the same entries beside a large one", logGrowth{entries: threshold, bytes: 1 << 20}, large, false},
		{"half of a large state", logGrowth{entries: threshold, bytes: large / 2}, large, true},
		{"few entries with many bytes", logGrowth{entries: 600, bytes: 300 << 20}, 0, true},
		{"few entries with fewer bytes than half of the state", logGrowth{entries: 600, bytes: 300 << 20}, large, false},
		{"very many small entries", logGrowth{entries: manyThresholds * threshold, bytes: 1 << 20}, large, true},
	} {
		if got := c.grew.due(threshold, c.size); got != c.due {
			t.Errorf("%s: due is %v", c.what, got)
		}
	}
}

// cutLog notes how many entries each call deletes.
type cutLog struct {
	raft.LogStore
	cuts []uint64
}

func (c *cutLog) DeleteRange(from, to uint64) error {
	c.cuts = append(c.cuts, to-from+1)
	return c.LogStore.DeleteRange(from, to)
}

func TestALongCutOfTheLogLetsWritesInBetween(t *testing.T) {
	list, verify := snapshotList(nil, 2000, 1700, 1500)
	inner := &cutLog{LogStore: filledLog(t, 1, 2100, 1)}
	reads := 0
	g := &guardedLog{inner: inner, s: &sentinel{die: func(err error) { t.Error(err) }}, snaps: list, warn: t.Logf,
		verify: func(id string) error { reads++; return verify(id) }}
	if err := g.DeleteRange(1, 1900); err != nil {
		t.Fatal(err)
	}
	for _, n := range inner.cuts {
		if n > cutStep {
			t.Errorf("%d entries went in one call, at most %d", n, cutStep)
		}
	}
	if first, _ := inner.FirstIndex(); first != 1501 || len(inner.cuts) != 6 {
		t.Errorf("the log begins at %d after %d cuts", first, len(inner.cuts))
	}
	if err := g.DeleteRange(1501, 1600); err != nil || reads != 1 {
		t.Errorf("one snapshot was read back %d times, error %v", reads, err)
	}
	if err := g.DeleteRange(1800, 2100); err != nil || inner.cuts[len(inner.cuts)-1] != 301 {
		t.Errorf("an end of the log goes at once, or a crash would leave a hole: %v, %v", inner.cuts, err)
	}
}

func TestWhatStaysBehindASnapshotIsBoundedInEntriesAndInBytes(t *testing.T) {
	for _, test := range []struct {
		what  string
		grown logGrowth
		want  uint64
	}{
		{"nothing is known", logGrowth{}, 10240},
		{"small entries", logGrowth{entries: 10_000, bytes: 10_000 * 4 << 10}, 10240},
		{"entries of a megabyte", logGrowth{entries: 300, bytes: 300 << 20}, 1024},
		{"one that is larger than all that may stay", logGrowth{entries: 1, bytes: 2 * trailingBytes}, 1},
	} {
		if got := test.grown.behind(10240); got != test.want {
			t.Errorf("%s: %d entries stay, want %d", test.what, got, test.want)
		}
	}
}

func TestASnapshotFollowsTheWorkThatARestartWouldRepeat(t *testing.T) {
	for _, c := range []struct {
		work  time.Duration
		bytes uint64
		due   bool
	}{{4 * time.Second, 279, true}, {10 * time.Millisecond, 279, false}, {4 * time.Second, 1 << 30, false}, {2 * time.Minute, 1 << 30, true}} {
		if got := savesWork(c.work, c.bytes); got != c.due {
			t.Errorf("after %v of work on %d bytes, due is %v", c.work, c.bytes, got)
		}
	}
}

func TestANodeAtRestKeepsNoLongReplay(t *testing.T) {
	for _, c := range []struct {
		what         string
		work, recent time.Duration
		bytes        uint64
		due          bool
	}{
		{"at rest", 4 * time.Second, time.Millisecond, 1 << 30, true},
		{"under a light load", 4 * time.Second, 100 * time.Millisecond, 1 << 30, false},
		{"with a replay that is shorter than the load", time.Second, 0, 1 << 30, false},
		{"with next to nothing to replay", 10 * time.Millisecond, 0, 279, false},
	} {
		var busy busyWork
		if got := busy.dueAtRest(c.work, 15*time.Second, c.bytes) || busy.dueAtRest(c.recent, 15*time.Second, c.bytes); got != c.due {
			t.Errorf("%s: due is %v", c.what, got)
		}
	}
	var busy busyWork
	for range 1000 {
		if busy.dueAtRest(25*time.Millisecond, 15*time.Second, 80<<20) {
			t.Fatal("a trickle of writes causes a snapshot")
		}
	}
}
