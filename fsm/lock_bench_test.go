package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
)

// BenchmarkLockBesideOthers is the state machine's time for one lock beside none and beside 10,000, which it takes in turn.
func BenchmarkLockBesideOthers(b *testing.B) {
	lock := func(r *queueRig, who, loop string, paths ...string) time.Duration {
		op := &boardpb.LockPaths{Paths: paths, DurationMs: new(int64(24 * 3_600_000))}
		entry := r.entry(on(who, loop, 0, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}}))
		began := time.Now()
		got := r.fsm.Apply(entry).(*Applied).Results[0]
		took := time.Since(began)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Renewed {
			r.t.Fatal(got)
		}
		return took
	}
	others := make([]string, 10_000)
	for i := range others {
		others[i] = fmt.Sprintf("src/pkg%d/file%d.go", i%100, i)
	}
	for _, c := range []struct{ kind, path string }{{"file", "src/pkg5/file5.txt"}, {"directory", "src/pkg5x"}} {
		b.Run(c.kind, func(b *testing.B) {
			rigs := [2]*queueRig{newRoomyQueue(b), newRoomyQueue(b)}
			for some := range slices.Chunk(others, 250) {
				lock(rigs[1], "w2", rigs[1].open("w2", some[0]), some...)
			}
			runtime.GC()
			var total [2]time.Duration
			for b.Loop() {
				for i, r := range rigs {
					total[i] += lock(r, "w1", r.loop, c.path)
					r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: &boardpb.UnlockPaths{Paths: []string{c.path}}}}))
				}
			}
			if got := rigs[1].board().Lease(boardpb.LockKey(others[0])); got == nil {
				b.Fatal("the other locks ended during the run")
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(total[0].Nanoseconds())/float64(b.N), "ns-alone")
			b.ReportMetric(total[1].Seconds()/total[0].Seconds(), "x-beside-10000")
		})
	}
}
