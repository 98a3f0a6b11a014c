package server

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyANodeWithItsOwnLimitTakesMuchMoreHeap(t *testing.T) {
	for _, c := range []struct {
		limit      string
		flag, live uint64
		want       int
	}{
		{"", 0, 0, 400},
		{"", 0, 80 << 20, 400},
		{"", 0, 1000 << 20, 125},
		{"", 0, 100 << 30, 100},
		{"off", 0, 1000 << 20, 125},
		{"off", 8 << 30, 1000 << 20, 125},
		{"", 8 << 30, 1000 << 20, 400},
		{"8GiB", 0, 1000 << 20, 400},
	} {
		t.Setenv("GOMEMLIMIT", c.limit)
		p := pace{extra: extraHeap(c.flag)}
		if got := p.percent(time.Now(), busyBytes, c.live, c.live); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// On a follower whose large values are overwritten, nearly half of what a cycle allocates outlives it.
func TestReplacedRecordsDoNotDriveTheHeapUp(t *testing.T) {
	const boards = 10 << 20
	p, live := pace{extra: 1 << 40}, uint64(boards)
	for cycle := range uint64(50) {
		room := live * uint64(p.percent(time.Now(), cycle*busyBytes, live, boards)) / 100
		if live+room > 300<<20 {
			t.Fatalf("the heap has %d MiB in cycle %d", (live+room)>>20, cycle)
		}
		live = boards + room*45/100
	}
}

func TestTheCollectorFollowsTheLoadUnlessGOGCIsSet(t *testing.T) {
	const before = 77
	defer debug.SetGCPercent(debug.SetGCPercent(before))
	for _, gogc := range []string{"", "77"} {
		t.Setenv("GOGC", gogc)
		synctest.Test(t, func(t *testing.T) {
			expect := func(when string, want uint64) {
				t.Helper()
				if gogc != "" {
					want = before
				}
				synctest.Wait()
				s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
				if metrics.Read(s); s[0].Value.Uint64() != want {
					t.Errorf("GOGC=%q, %s: %d percent, want %d", gogc, when, s[0].Value.Uint64(), want)
				}
			}
			started, stop := paceCollector(1 << 40)
			expect("starting", 400)
			started(func() uint64 { return 1 << 40 })
			time.Sleep(busyWindow)
			expect("idle", 100)
			runtime.KeepAlive(make([]byte, busyBytes))
			time.Sleep(paceEvery)
			expect("busy", 400)
			time.Sleep(busyWindow / 2)
			expect("in a pause", 400)
			time.Sleep(busyWindow / 2)
			expect("idle again", 100)
			stop()
			expect("stopped", before)
		})
	}
}

func TestTheCollectorRestsOnlyWhileALargeHeapIsUnchanged(t *testing.T) {
	const large = 10 * largeHeapBytes
	now := time.Now()
	rest := restWatch{lastActive: now}
	for _, c := range []struct {
		when               string
		after              time.Duration
		busy               bool
		boards, live, heap uint64
		want               bool
	}{
		{"at the start", 0, false, 1, large, large, false},
		{"too early", restAfter - time.Second, false, 1, large, large, false},
		{"unchanged", time.Second, false, 1, large, large, true},
		{"with as much garbage as data", time.Hour, false, 1, large, 2 * large, false},
		{"after that collection", time.Second, false, 1, large, large, true},
		{"after a write", time.Second, false, 2, large, large, false},
		{"busy with reads", restAfter, true, 2, large, large, false},
		{"with a small heap", restAfter, false, 2, 1 << 20, 1 << 20, false},
	} {
		now = now.Add(c.after)
		if got := rest.mayRest(now, c.busy, c.boards, c.live, c.heap); got != c.want {
			t.Errorf("%s: got %v", c.when, got)
		}
	}
}
