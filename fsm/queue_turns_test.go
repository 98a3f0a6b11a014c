package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func newTurnsRig(t testing.TB, fair bool) *queueRig {
	r := newQueueRig(t)
	r.do(levelOf(MaxLevel))
	r.must("board.set default max_board=%d claims/** leased ; results/*/** owned", state.MaxBoardBytes)
	r.must(`op queue_set {pattern: "claims/**" fair: %t}`, fair)
	return r
}

func TestANewGroupGetsOneOfTheNextTwoSlotsBehindAnyBacklog(t *testing.T) {
	r := newTurnsRig(t, true)
	r.postMany(100_000, &boardpb.Item{Key: "claims/big/%d"})
	r.finishNext("claims/**")
	want := r.postMany(1, &boardpb.Item{Key: "claims/small/%d"})[0]
	if first, second := r.finishNext("claims/**"), r.finishNext("claims/**"); first != want && second != want {
		t.Errorf("the only slot ran %s and %s, and not %s", first, second, want)
	}
	r.must("claim_next claims/**")
	want = r.postMany(1, &boardpb.Item{Key: "claims/later/%d"})[0]
	if got := r.finishNext("claims/**"); got != want {
		t.Errorf("a second slot ran %s, want %s", got, want)
	}
}

func TestAGroupThatIsPassedOverGivesWayToTheNext(t *testing.T) {
	r := newTurnsRig(t, true)
	for _, group := range []string{"a", "b", "c"} {
		r.postMany(200, &boardpb.Item{Key: "claims/" + group + "/%d"})
	}
	r.must("claim claims/b/0")
	x := machineOf(r.fsm).state.BeginTxn("default", nil)
	p, _ := x.ClaimPattern("claims/**")
	for prefix, want := range map[string]string{"claims/a/0": "claims/a/1", "claims/a/": "claims/c/0", "claims/": ""} {
		if got := x.FirstClaimableExcept(p, x.ClaimedSpaces(p), "w1", 0, func(key string) bool { return strings.HasPrefix(key, prefix) }); got != want {
			t.Errorf("without %s, the next item is %q, want %q", prefix, got, want)
		}
	}
}

func TestAGroupWithFilesKeepsItsTurnForAWorkerThatTakesThem(t *testing.T) {
	r := newTurnsRig(t, true)
	r.postMany(3, &boardpb.Item{Key: "claims/a/%d"})
	r.postItems([]*boardpb.Item{{Key: "claims/b/0", Value: []byte("1"), Attachments: []*boardpb.Attachment{r.storeFile(1)}}})
	for i, want := range []string{"claims/a/0", "claims/a/1", "claims/b/0"} {
		c := r.command("claim_next claims/**")
		c.TakesAttachments = i == 2
		if got := r.apply(c); got.Key != want {
			t.Fatalf("claim %d got %v, want %s", i, got, want)
		}
	}
}

// BenchmarkFairTurns claims from 100,000 items of 10,000 groups, which were posted mixed or group by group. A machine
// with the rule and one without it take turns, so that noise hits both. The jobs complete outside the measured time.
func BenchmarkFairTurns(b *testing.B) {
	const items, groups, slots = 100_000, 10_000, 128
	for name, groupOf := range map[string]func(int) int{"mixed": func(i int) int { return i % groups }, "by group": func(i int) int { return i * groups / items }} {
		b.Run(name, func(b *testing.B) {
			rigs, used := []*queueRig{newTurnsRig(b, false), newTurnsRig(b, true)}, [2][2]float64{}
			for _, r := range rigs {
				var all []*boardpb.Item
				for i := range items + b.N {
					all = append(all, &boardpb.Item{Key: fmt.Sprintf("claims/g%d/%d", groupOf(i%items), i), Value: []byte("1")})
				}
				r.postItems(all)
				r.finishNext("claims/**")
			}
			runtime.GC()
			b.ResetTimer()
			for n := 0; n < b.N; n += slots {
				for i, r := range rigs {
					results := make([]*boardpb.Result, slots)
					for stage := range 2 {
						var commands []*boardpb.Command
						for j, got := range results {
							c := &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/**"}}}
							if got != nil {
								c.Op = &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: got.Key, Generation: got.Generation}}
							}
							c = on("w1", r.loop, uint64(2*n+stage*slots+j+1), c)
							c.Floor, commands = c.Seq, append(commands, c)
						}
						logs, start := []*raft.Log{r.entry(commands...)}, processorTime(b)
						results = r.fsm.ApplyBatch(logs)[0].(*Applied).Results
						if used[i][stage] += float64(processorTime(b) - start); results[slots-1].Outcome != boardpb.Outcome_OUTCOME_OK {
							b.Fatal(results[slots-1])
						}
					}
				}
			}
			b.ReportMetric(used[0][0]/float64(b.N), "plain-cpu-ns/claim")
			b.ReportMetric(used[1][0]/used[0][0], "fair/plain-claim")
			b.ReportMetric(used[1][1]/used[0][1], "fair/plain-completion")
		})
	}
}
