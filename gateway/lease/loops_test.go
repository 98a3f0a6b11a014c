package lease_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/gateway/lease"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

type fixture struct {
	lease.Loops
	who   lease.Caller
	board *client.Board
}

// run starts a node that tells trace of every command that it applies to a board.
func run(t *testing.T, trace func(*boardpb.Command), test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Hop: time.Millisecond, Configure: func(_ int, c *transport.Config) {
			c.Trace = func(r fsm.TraceRecord) {
				if trace != nil && r.Command.GetBoard() != "" {
					trace(r.Command)
				}
			}
		}})
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "ann", Dialer: cluster.Dial})
		check(t, err)
		defer func() { check(t, c.Close()) }()
		test(t, &fixture{who: lease.Caller{Client: c, Board: "default"}, board: c.Board("default")})
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) grant(t *testing.T, req lease.Request) lease.Grant {
	t.Helper()
	grants, res, err := f.Claim(t.Context(), f.who, req)
	if len(grants) != 1 {
		t.Fatalf("no grant: %v, %v", res, err)
	}
	return grants[0]
}

func (f *fixture) write(t *testing.T) (loop string) {
	t.Helper()
	check(t, f.With(t.Context(), f.who, func(l *client.Loop) error {
		loop = l.ID()
		_, err := l.Set(t.Context(), "results/ann/x", []byte("1"), client.SetOptions{Overwrite: true})
		return err
	}))
	return loop
}

func TestAnAgentsCallsRenewItsLeasesAtLittleCost(t *testing.T) {
	var commands atomic.Int64
	run(t, func(*boardpb.Command) { commands.Add(1) }, func(t *testing.T, f *fixture) {
		f.who.Agent, f.who.Renew = "a", true
		held := f.grant(t, lease.Request{Key: "claims/a", TTLMs: new(int64(20_000)), WaitMs: 1000}).Handle
		commands.Store(0)
		for range 20 {
			f.write(t)
		}
		if commands.Load() != 20 {
			t.Errorf("20 writes took %d commands", commands.Load())
		}
		for range 4 {
			time.Sleep(15 * time.Second)
			f.write(t)
		}
		_, err := f.Heartbeat(t.Context(), f.who, held, nil)
		check(t, err)

		check(t, f.board.AttachLoop(held.Loop).Close(t.Context()))
		if f.write(t) == held.Loop {
			t.Error("the agent still uses its closed loop")
		}
	})
}

func TestAnAgentGetsANewLoopOnANewBoard(t *testing.T) {
	run(t, nil, func(t *testing.T, f *fixture) {
		f.who.Agent = "a"
		old := f.write(t)
		_, err := f.who.Client.DeleteBoard(t.Context(), "default")
		check(t, err)
		if f.write(t) == old {
			t.Error("the agent still uses a loop of the deleted board")
		}
	})
}

func TestAGrantThatCrossesAHangUpIsKeptOnlyForARetry(t *testing.T) {
	for _, key := range []string{"", "k"} {
		for _, waitMs := range []int64{0, 5000} {
			var hangUp context.CancelFunc
			run(t, func(c *boardpb.Command) {
				if c.GetClaim() != nil {
					hangUp()
				}
			}, func(t *testing.T, f *fixture) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				hangUp, f.who.Key = cancel, key
				req := lease.Request{Key: "claims/a", WaitMs: waitMs}
				if _, _, err := f.Claim(ctx, f.who, req); err == nil {
					t.Fatal("the claim outran the hang-up")
				}
				g := f.grant(t, req)
				if kept := g.Handle.Generation == 1; kept != (key != "") || g.Attempt != 1 {
					t.Errorf("with key %q and wait %d the next claim got %v", key, waitMs, g.Result)
				}
			})
		}
	}
}

func TestTheCleanUpOfAClaimSparesTheNextClaimOfItsLoop(t *testing.T) {
	for delay := time.Duration(0); delay < 4*time.Millisecond; delay += time.Millisecond / 2 {
		hangUp := func() {}
		run(t, func(c *boardpb.Command) {
			if c.GetClaim() != nil {
				hangUp()
			}
		}, func(t *testing.T, f *fixture) {
			f.who.Agent = "a"
			f.write(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			hangUp = cancel
			go func() { _, _, _ = f.Claim(ctx, f.who, lease.Request{Key: "claims/a"}) }()
			<-ctx.Done()
			time.Sleep(delay)
			again := f.grant(t, lease.Request{Key: "claims/a"})
			time.Sleep(time.Second)
			if _, err := f.Heartbeat(t.Context(), f.who, again.Handle, nil); err != nil || again.Attempt != 1 {
				t.Errorf("a claim %v after the hang-up got attempt %d, and then: %v", delay, again.Attempt, err)
			}
		})
	}
}

func TestABatchThatCrossesAHangUpCostsNoAttempt(t *testing.T) {
	req := lease.Request{Next: "claims/*", WaitMs: 5000}
	post := func(t *testing.T, f *fixture) {
		op := &boardpb.Enqueue{}
		for n := range 3 {
			op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprint("claims/", n), Value: []byte("1")})
		}
		if _, err := f.board.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}}); err != nil {
			t.Error(err)
		}
	}
	for name, call := range map[string]func(context.Context, *testing.T, *fixture) (lease.Batch, error){
		"claim": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			post(t, f)
			return f.ClaimBatch(ctx, f.who, req, 2)
		},
		"wait": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			time.AfterFunc(time.Second, func() { post(t, f) })
			return f.ClaimBatch(ctx, f.who, req, 3)
		},
		"finish": func(ctx context.Context, t *testing.T, f *fixture) (lease.Batch, error) {
			post(t, f)
			done := lease.Ending{Handle: f.grant(t, lease.Request{Key: "claims/other"}).Handle, Complete: &boardpb.Complete{}}
			return f.FinishBatch(ctx, f.who, []lease.Ending{done}, req, 1)
		},
	} {
		var hangUp context.CancelFunc
		run(t, func(c *boardpb.Command) {
			if len(c.GetWorkBatch().GetSteps()) == 2 {
				hangUp()
			}
		}, func(t *testing.T, f *fixture) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			hangUp = cancel
			if got, err := call(ctx, t, f); !errors.Is(err, client.ErrUnknown) {
				t.Fatalf("%s outran the hang-up: %v, %v", name, got, err)
			}
			got, err := f.ClaimBatch(t.Context(), f.who, req, 3)
			if err != nil || len(got.Grants) != 3 || slices.ContainsFunc(got.Grants, func(g lease.Grant) bool { return g.Attempt != 1 }) {
				t.Errorf("after the hang-up of %s, the next batch got %v, %v", name, got, err)
			}
		})
	}
}

func TestClaimsOfOnePrincipalUseUpNeitherKeysNorLoops(t *testing.T) {
	run(t, nil, func(t *testing.T, f *fixture) {
		const workers = 100
		var group errgroup.Group
		var last [workers]lease.Handle
		for w := range workers {
			group.Go(func() error {
				for n := range state.IdemPerPrincipal/workers + 1 {
					who := f.who
					who.Key = fmt.Sprintf("lane:%024x:%012x", w, n+1)
					grants, res, err := f.Claim(t.Context(), who, lease.Request{Key: fmt.Sprint("claims/", w)})
					if len(grants) != 1 {
						return fmt.Errorf("no grant: %v, %w", res, err)
					}
					last[w], who.Key = grants[0].Handle, keynames.NextSubkey(who.Key)
					if _, err := f.Release(t.Context(), who, last[w], true); err != nil {
						return err
					}
				}
				return nil
			})
		}
		check(t, group.Wait())
		time.Sleep(15 * time.Second)
		for _, h := range last {
			if got, _, err := f.board.LoopStatus(t.Context(), h.Loop, client.ReadOptions{}); got.GetLoop().GetState() != boardpb.LoopState_LOOP_STATE_ENDED {
				t.Fatalf("a private loop lives on: %v, %v", got, err)
			}
		}
	})
}

// A copy of a waiting claim first confirms the old grant, and then claims its key again so that keepalives renew it.
func TestALateCopyThatCrossesTheEndOfItsLeaseChangesNothing(t *testing.T) {
	for name, holderClaimsAgain := range map[string]bool{"released": false, "claimed again": true} {
		t.Run(name, func(t *testing.T) {
			var trace atomic.Value
			trace.Store(func(*boardpb.Command) {})
			run(t, func(c *boardpb.Command) { trace.Load().(func(*boardpb.Command))(c) }, func(t *testing.T, f *fixture) {
				f.who.Agent, f.who.Key = "a", "k"
				req := lease.Request{Key: "claims/a", WaitMs: 1000}
				held := f.grant(t, req).Handle
				holder := f.who
				holder.Key = ""
				ctx, hangUp := context.WithCancel(t.Context())
				defer hangUp()
				var confirmed atomic.Bool
				trace.Store(func(c *boardpb.Command) {
					if len(c.GetClaim().GetKeys()) > 0 && !holderClaimsAgain {
						hangUp()
					}
					if c.GetHeartbeat() == nil || confirmed.Swap(true) {
						return
					}
					ops := []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Release{Release: &boardpb.Release{Key: held.Key, Generation: held.Generation}}}}
					if holderClaimsAgain {
						ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: held.Key}}})
					}
					txn := &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: ops}}}
					go func() { _, _ = f.Do(t.Context(), holder, held, txn) }()
				})
				if _, _, err := f.Claim(ctx, f.who, req); err == nil {
					t.Fatal("the copy outran the release")
				}
				time.Sleep(time.Second)
				status, _, err := f.board.LoopStatus(t.Context(), held.Loop, client.ReadOptions{})
				check(t, err)
				if isHeld := len(status.Leases) > 0; isHeld != holderClaimsAgain {
					t.Errorf("the loop holds %v", status.Leases)
				}
			})
		})
	}
}
