//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// onNewBoard runs a test on virtual time.
func onNewBoard(t *testing.T, nodes, items int, test func(t *testing.T, b *jobBoard)) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, nodes, jobSettings(0, 0))
		b.postMany(items, 8)
		test(t, b)
	})
}

func TestABrokenWorkerAmongThreeParksNothingAndResumes(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 4} {
		onNewBoard(t, 1, 200, func(t *testing.T, b *jobBoard) {
			var workers sync.WaitGroup
			var warnings []string
			began, broken := time.Now(), map[client.AttemptOutcome]int{}
			for _, host := range []string{"one", "two", "broken"} {
				opts := client.WorkOptions{Pattern: "jobs/*", Concurrency: 2, MaxAttempts: 2, UntilEmpty: true,
					Loop: client.LoopOptions{Process: &boardpb.Process{Host: host}}}
				if host == "broken" {
					opts.OnItem = func(a client.Attempt) { broken[a.Outcome]++ }
					opts.OnNotice = func(n *wirepb.Notice) {
						if n.Subject == boardpb.FieldBackingOff {
							warnings = append(warnings, n.Text)
						}
					}
				}
				job := func(items int) error {
					if host == "broken" && time.Since(began) < time.Minute {
						return errors.New("out of credit")
					}
					time.Sleep(time.Duration(items) * 2 * time.Second)
					return nil
				}
				workers.Go(func() {
					if size == 1 {
						b.wantError(b.agent(host).Work(t.Context(), opts, func(context.Context, *client.Lease) (client.Done, error) { return client.Done{}, job(1) }), nil)
						return
					}
					b.wantError(b.agent(host).WorkBatch(t.Context(), opts, size, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
						if err := job(len(l)); err != nil {
							return nil, err
						}
						return allDone(l, nil), nil
					}), nil)
				})
				time.Sleep(100 * time.Millisecond)
			}
			workers.Wait()
			if b.counts().Done != 200 || broken[client.AttemptFailed] > 6*size+6 || broken[client.AttemptDone] < 10 ||
				len(warnings) != 1 || !strings.Contains(warnings[0], "several items in a row") {
				t.Errorf("size %d: the queue has %v, and the broken worker %v and %q", size, b.counts(), broken, warnings)
			}
		})
	}
}

func TestALoneWorkerBacksOffOnlyIfAskedAndPollsWithOneSlot(t *testing.T) {
	t.Parallel()
	for _, alone := range []bool{false, true} {
		onNewBoard(t, 1, 18, func(t *testing.T, b *jobBoard) {
			began := time.Now()
			var loops sync.Map
			_ = b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", Concurrency: 8, MaxAttempts: 1, UntilEmpty: true,
				Loop: client.LoopOptions{Process: &boardpb.Process{BacksOffAlone: alone}}},
				func(ctx context.Context, l *client.Lease) (client.Done, error) {
					loops.Store(l.Loop(), nil)
					return alwaysFails(ctx, l)
				})
			took, commands := time.Since(began), 0
			for loop := range loops.Range {
				commands += loop.(*client.Loop).Commands()
			}
			if b.counts().Parked != 18 || (took > 10*time.Second) != alone || commands > 150+int(took.Seconds()) {
				t.Errorf("with BacksOffAlone %v, %d commands in %v left %v", alone, commands, took, b.counts())
			}
		})
	}
}

func TestBatchesStayFullUnderARunningLimit(t *testing.T) {
	t.Parallel()
	for _, limit := range []uint32{16, 32} {
		onNewBoard(t, 1, 160, func(t *testing.T, b *jobBoard) {
			b.addLatency()
			b.rule(&boardpb.QueueSet{Pattern: "jobs/*", MaxRunning: &limit})
			var calls atomic.Int64
			began := time.Now()
			b.wantError(b.WorkBatch(t.Context(), client.WorkOptions{Pattern: "jobs/*", Concurrency: 4, UntilEmpty: true}, 16,
				func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
					calls.Add(1)
					time.Sleep(time.Second)
					return allDone(l, nil), nil
				}), nil)
			if calls.Load() != 10 || time.Since(began) > time.Duration(160/limit+2)*time.Second {
				t.Errorf("under a limit of %d, %d calls took %v", limit, calls.Load(), time.Since(began))
			}
		})
	}
}
