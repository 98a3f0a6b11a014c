//go:build medium || long

package client_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestEveryEndedLeaseIsReportedOnceHoweverManyEnd(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ loops, each int }{{70, state.MaxUntold}, {1, 10 * state.MaxUntold}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
			var reports atomic.Int64
			c := dialWith(t, cluster, client.Config{Endpoints: cluster.Addrs(), OnEnded: func(client.Ended) { reports.Add(1) }})
			ctx, leases := t.Context(), size.loops*size.each
			var loops []*client.Loop
			for range size.loops {
				loops = append(loops, openLoop(t, c, client.LoopOptions{}))
			}
			kept := claim(t, ctx, loops[0], "claims/kept", 30*time.Second)
			concurrently(t, 200, leases, func(i int) error {
				_, _, err := loops[i%size.loops].Claim(ctx, fmt.Sprint("claims/", i), client.ClaimOptions{})
				return err
			})
			concurrently(t, 200, leases, func(i int) error {
				_, err := c.Board("").ForceRelease(ctx, fmt.Sprint("claims/", i), "test")
				return err
			})
			time.Sleep(time.Minute)
			if int(reports.Load()) != leases || isLost(kept) {
				t.Errorf("%+v: %d reports of %d endings; the other lease was lost: %v", size, reports.Load(), leases, isLost(kept))
			}
		})
	}
}

func TestOneShotClientsReportAnEndingOnceAndTheHolderStillHearsOfIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, l := t.Context(), openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		for _, calls := range []string{"read read write", "write write read"} {
			lease := claim(t, ctx, l, "claims/a", time.Hour)
			res, err := l.Board().ForceRelease(ctx, "claims/a", "test")
			ok(t, "release", res, err)
			var told []client.Ended
			for i, call := range strings.Fields(calls) {
				b := dialTold(t, cluster, &told).Board("")
				if call == "read" {
					_, _, err = b.Describe(ctx, client.ReadOptions{Loop: b.AttachLoop(l.ID())})
				} else {
					_, err = b.AttachLoop(l.ID()).Do(ctx, anAppend())
				}
				if err != nil || len(told) != 1 {
					t.Errorf("%s: %d reports after call %d: %v", calls, len(told), i+1, err)
				}
			}
			if time.Sleep(l.TTL()); !isLost(lease) {
				t.Errorf("%s: the holder still believes in its lease", calls)
			}
		}
	})
}

func TestAClientOfManyBoardsStillNoticesAReset(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, c := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...)
		for i := range state.MaxBoards {
			c.Board(fmt.Sprint("b", i))
		}
		res, err := c.Board("default").Do(ctx, anAppend())
		ok(t, "append", res, err)
		res, err = c.DeleteBoard(ctx, "default")
		ok(t, "delete", res, err)
		if _, err := c.Board("default").Do(ctx, anAppend()); !errors.Is(err, client.ErrReset) {
			t.Errorf("a write to the new board: %v", err)
		}
	})
}

func TestAPhaseNamesItsInputAfterManyOtherPhasesWereRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, l := t.Context(), openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		lead := dial(t, cluster, "lead", cluster.Addrs()...).Board("")
		do := func(res *boardpb.Result, err error) {
			t.Helper()
			ok(t, "phases", res, err)
		}
		completeAndRead := func(id string, version uint64) {
			do(lead.WritePhase(ctx, &boardpb.PhaseWrite{Phase: id, Patch: fmt.Appendf(nil, `{"a":%d}`, version), VersionRead: &version, Complete: true}))
			if _, _, err := l.Board().Phase(ctx, id, 0, client.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		do(lead.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "input"}, &boardpb.PhaseSpec{Id: "report", Dependencies: []string{"input"}}))
		completeAndRead("input", 0)
		do(l.LockPhase(ctx, "report", 0))
		do(lead.ReopenPhase(ctx, "input"))
		completeAndRead("input", 1)
		for i := range 4 * state.MaxPhaseList {
			do(lead.DefinePhases(ctx, &boardpb.PhaseSpec{Id: fmt.Sprint("p", i)}))
			completeAndRead(fmt.Sprint("p", i), 0)
		}
		do(l.CompletePhase(ctx, "report", 1))
		if got, _, err := lead.Phase(ctx, "report", 0, client.ReadOptions{}); err != nil || got.Phase.StaleInputs {
			t.Errorf("the report read the newest input: %v, %v", got, err)
		}
	})
}

func TestASlowConsumerGetsToTheEndOfALongSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const entries = 600
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, b := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...).Board("")
		appendLargeValues(t, b, entries)
		w, err := b.Watch(ctx, client.WatchOptions{Patterns: []string{"**"}, Snapshot: true, IncludeValues: true})
		if err != nil {
			t.Fatal(err)
		}
		for begins, got := 0, 0; begins <= 2; {
			switch m, err := w.Next(ctx); m.Kind {
			case client.MessageSnapshotBegin:
				begins, got = begins+1, 0
				time.Sleep(time.Minute)
			case client.MessageEntry:
				got++
			default:
				if m.Kind != client.MessageSnapshotEnd || got != entries || begins != 2 {
					t.Errorf("%v, %v after %d entries of snapshot %d", m, err, got, begins)
				}
				return
			}
		}
		t.Error("the snapshot starts again and again")
	})
}

func TestADurationBelowAMillisecondIsNotTakenForTheDefault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{TTL: time.Microsecond})
		if l.TTL() != time.Millisecond {
			t.Errorf("the loop lives for %v", l.TTL())
		}
	})
}

func TestARetryUnderAForgottenLoopIsUnknownAndTheLoopHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		l := openLoop(t, s.client(client.Config{}, "n1:1"), client.LoopOptions{})
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			if c.n == 2 {
				return nil
			}
			return c.applied(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Loop: l.ID()})
		})
		for _, want := range []error{client.ErrUnknown, client.ErrLoopEnded} {
			if _, err := appendTo(t.Context(), l); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

func TestAWatchSaysThatAPurgedValueIsGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, l := t.Context(), openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		res, err := l.Set(ctx, "claims/a", []byte(`"old"`), client.SetOptions{})
		ok(t, "post", res, err)
		res, err = claim(t, ctx, l, "claims/a", time.Minute).Complete(ctx, nil, "")
		ok(t, "complete", res, err)
		purge := &boardpb.Purge{Pattern: "claims/*", State: boardpb.LeaseState_LEASE_STATE_DONE}
		res, err = l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Purge{Purge: purge}})
		ok(t, "purge", res, err)
		res, err = l.Set(ctx, "claims/a", []byte(`"new"`), client.SetOptions{})
		ok(t, "post again", res, err)
		w, err := l.Board().Watch(ctx, client.WatchOptions{Patterns: []string{"claims/*"}, FromRev: 1, IncludeValues: true})
		if err != nil {
			t.Fatal(err)
		}
		if m, err := w.Next(ctx); !m.ValueGone || m.Entry != nil {
			t.Errorf("the first post: %v, %v", m, err)
		}
	})
}

// stalledWriter takes nothing before its time.
type stalledWriter struct{ until time.Time }

func (w stalledWriter) Write(p []byte) (int, error) {
	time.Sleep(time.Until(w.until))
	return len(p), nil
}

func TestExportsThatAreTooManyOrTooSlowAreRefusedAndPassLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, b := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...).Board("")
		appendLargeValues(t, b, 300)
		var slow sync.WaitGroup
		for range 4 {
			slow.Go(func() {
				if _, err := b.Export(ctx, stalledWriter{time.Now().Add(6 * time.Minute)}); !errors.Is(err, client.ErrSlowReader) {
					t.Errorf("a slow export: %v", err)
				}
			})
		}
		time.Sleep(time.Second)
		if _, err := b.Export(ctx, io.Discard); err == nil || !strings.Contains(err.Error(), "that is its limit") {
			t.Errorf("the fifth export: %v", err)
		}
		slow.Wait()
		if _, err := b.Export(ctx, io.Discard); err != nil {
			t.Errorf("after the others: %v", err)
		}
	})
}

func appendLargeValues(t *testing.T, b *client.Board, n int) {
	value := fmt.Appendf(nil, "%q", strings.Repeat("x", 16<<10))
	concurrently(t, 20, n, func(i int) error {
		_, err := b.Append(t.Context(), fmt.Sprint("facts/", i), value, client.AppendOptions{})
		return err
	})
}
