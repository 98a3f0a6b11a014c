package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
)

// BenchmarkAppendBesideTriggers gives the same appends in turn to a state machine without triggers and to one with some.
// It reports the median ratio of their times, which a noisy machine hardly moves.
func BenchmarkAppendBesideTriggers(b *testing.B) {
	others := make([]string, 100)
	for i := range others {
		others[i] = fmt.Sprintf([]string{"findings/topic-%d", "findings/team%d-*", "findings/*-%d", "facts/%d/**"}[i%4], i*i)
	}
	for name, patterns := range map[string][]string{"100 others": others, "one that matches": {"findings/*"}} {
		b.Run(name, func(b *testing.B) {
			rigs := [2]*rig{withEveryPackedKind(b, MaxLevel), withEveryPackedKind(b, MaxLevel)}
			apply := func(r *rig, count int, command func(i int) *boardpb.Command) float64 {
				commands := make([]*boardpb.Command, count)
				for i := range commands {
					commands[i] = command(i)
					commands[i].Board, commands[i].Actor = "default", &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
				}
				logs, began := []*raft.Log{r.entry(commands...)}, time.Now()
				for _, res := range r.fsm.ApplyBatch(logs)[0].(*Applied).Results {
					if res.Outcome != boardpb.Outcome_OUTCOME_OK {
						b.Fatal(res)
					}
				}
				return time.Since(began).Seconds()
			}
			apply(rigs[1], len(patterns), func(i int) *boardpb.Command {
				return &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: &boardpb.TriggerAdd{Name: fmt.Sprint("t", i), On: patterns[i], Post: "claims/t-"}}}
			})
			var ratios []float64
			for n := 0; b.Loop(); n++ {
				var took [2]float64
				for _, side := range []int{n % 2, 1 - n%2} {
					took[side] = apply(rigs[side], 64, func(i int) *boardpb.Command {
						return appendOf(fmt.Sprintf("findings/database%d", (n*64+i)%1000), `"the pool deadlocks under load"`)
					})
				}
				ratios = append(ratios, took[1]/took[0])
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "ratio")
		})
	}
}
