package query

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// tallyRig reads through Tallies, and counts how often a queue is counted.
type tallyRig struct {
	*filesRig
	tallies Tallies
	counts  atomic.Int64
	tMs     int64
}

func newTallyRig(t *testing.T, countTakes time.Duration) *tallyRig {
	r := &tallyRig{filesRig: newFilesRig(t), tMs: 1}
	for level := 5; level <= 7; level++ {
		r.apply(fmt.Sprintf(`actor {principal: "system" roles: ROLE_OPERATOR} level {level: %d}`, level))
	}
	r.tallies.afterCount = func() {
		r.counts.Add(1)
		time.Sleep(countTakes)
	}
	return r
}

// try is write for a command that may be refused. It lets the board's time pass.
func (r *tallyRig) try(op string) {
	c := &boardpb.Command{}
	if err := prototext.Unmarshal(fmt.Appendf(nil, `board: "default" actor {principal: "w1" roles: ROLE_OPERATOR} loop: %q %s`, r.loop, op), c); err != nil {
		r.Fatal(op, err)
	}
	r.tMs += 100
	data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: r.tMs}, Commands: []*boardpb.Command{c}})
	r.machine.Apply(&raft.Log{Index: r.machine.View().Applied() + 1, Term: 1, Data: data})
}

func (r *tallyRig) ask(name, pattern string, isShared bool) *wirepb.AdviceAnswer {
	actor, answer := &boardpb.Actor{Principal: name, Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}, new(wirepb.ReadResponse)
	request := &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Advice{
		Advice: &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: pattern, UntilEmpty: true}}}
	ctx, view := r.Context(), r.machine.View()
	if isShared {
		ctx, view = r.tallies.Await(ctx, view, actor, request)
	}
	if refused := Answer(ctx, view.Board("default"), actor, request, answer); refused != nil {
		r.Error(refused)
	}
	return answer.GetAdvice()
}

func TestACrowdOfIdleWorkersSharesItsCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers, countTakes, period = 100, 20 * time.Millisecond, 10 * time.Second
		r := newTallyRig(t, countTakes)
		r.write(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/a-ann" value: "1" assignee: "ann"}}`)
		var crowd sync.WaitGroup
		var posted atomic.Uint64
		for i := range workers {
			crowd.Go(func() {
				time.Sleep(time.Duration(i) * 5 * time.Millisecond)
				for {
					postedBefore := posted.Load()
					answer := r.ask(fmt.Sprint("w", i), "claims/a*", true)
					if answer.Queue.Counts.Entries < 2+postedBefore {
						t.Errorf("after %d posts, a worker gets the old counts %v", postedBefore, answer.Queue.Counts)
					}
					if answer.Verdict != wirepb.Verdict_VERDICT_GO_ON {
						return
					}
					time.Sleep(time.Duration(answer.AskAgainMs) * time.Millisecond)
				}
			})
		}
		during := func(change func()) int64 {
			for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
				change()
			}
			return r.counts.Swap(0)
		}
		if n := during(func() { r.try(`claim_next {pattern: "claims/none*"}`) }); n != 1 {
			t.Errorf("a queue that does not change was counted %d times", n)
		}
		n := during(func() {
			r.write(`enqueue {items {key: "claims/a%d" value: "1" signal: true}}`, posted.Load())
			posted.Add(1)
		})
		if limit := int64(period / countTakes / 8); n > limit {
			t.Errorf("a busy queue was counted %d times, which is more than %d", n, limit)
		}
		r.write(`cancel_items {items {pattern: "claims/a"}}`)
		ended := time.Now()
		if crowd.Wait(); time.Since(ended) > time.Second {
			t.Errorf("the last worker ended %v after the queue", time.Since(ended))
		}
	})
}

func TestALoneReaderNeverWaitsForACount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reads, countTakes = 5, 20 * time.Millisecond
		r, began := newTallyRig(t, countTakes), time.Now()
		for i := range reads {
			r.write(`enqueue {items {key: "claims/a%d" value: "1"}}`, i)
			r.ask("w1", "claims/a*", true)
		}
		if took := time.Since(began); took != reads*countTakes {
			t.Errorf("the reads took %v", took)
		}
	})
}

func TestASharedCountGivesTheSameAdvice(t *testing.T) {
	// In these, K and L stand for keys, and G for the generation of K.
	ops := []string{
		`enqueue {items {key: K value: "1"}}`, `enqueue {items {key: K value: "1" needs: L}}`, `enqueue {items {key: K value: "1" delay_ms: 300}}`,
		`enqueue {items {key: K value: "1" after: "claims/never*"}}`, `enqueue {items {key: K value: "1" assignee: "ann"}}`,
		`claim {key: K duration_ms: 1000}`, `claim {key: K}`, `complete {key: K generation: G result: "1"}`, `complete {key: K generation: G result: "1"}`,
		`fail {key: K generation: G park: true}`, `fail {key: K generation: G retry_after_ms: 200}`, `cancel_items {items {pattern: K}}`,
		`retry_items {items {pattern: K}}`, `retry_items {items {pattern: K statuses: ITEM_STATUS_DONE}}`,
		`queue_set {pattern: "claims/never*" open: true}`, `queue_set {pattern: "claims/never*" open: false}`, `claim_next {pattern: "claims/none*"}`,
	}
	verdicts := map[wirepb.Verdict]bool{}
	for seed := range uint64(20) {
		r, random := newTallyRig(t, 0), rand.New(rand.NewPCG(seed, 0))
		anyKey := func() string { return fmt.Sprintf("claims/%c%d", 'a'+random.IntN(2), random.IntN(3)) }
		for range 150 {
			key := anyKey()
			generation := r.machine.View().Board("default").Lease(key).GetGeneration()
			op := strings.NewReplacer(": K", fmt.Sprintf(": %q", key), ": L", fmt.Sprintf(": %q", anyKey()), ": G", fmt.Sprint(": ", generation)).
				Replace(ops[random.IntN(len(ops))])
			r.try(op)
			for _, pattern := range []string{"claims/*", "claims/a*"} {
				for _, name := range []string{"ann", "w1"} {
					got, want := r.ask(name, pattern, true), r.ask(name, pattern, false)
					if got.AskAgainMs = want.AskAgainMs; !proto.Equal(got, want) {
						t.Fatalf("seed %d, %s of %s after %s:\n got: %v\nwant: %v", seed, name, pattern, op, got, want)
					}
					verdicts[got.Verdict] = true
				}
			}
		}
	}
	if len(verdicts) < 3 {
		t.Errorf("the only verdicts were %v", verdicts)
	}
}
