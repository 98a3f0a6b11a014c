//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
)

// The client may not import the state machine, so its numbers are written a second time.
func TestTheClientsLimitsAreThoseOfTheStateMachine(t *testing.T) {
	for _, l := range []struct {
		name         string
		client, node int
	}{
		{"seqs in flight", client.WindowSize, state.InFlight},
		{"leases of a loop", client.MaxLeases, state.MaxLeases},
		{"bytes of a reason", client.MaxReason, state.MaxText},
		{"keys of a selection", client.MaxSelectedKeys, state.MaxSelectedKeys},
		{"after patterns of an item", client.MaxAfterPatterns, state.MaxAfterPatterns},
		{"ms that an item is postponed", int(client.MaxRetryAfter.Milliseconds()), state.MaxLeaseMs},
		{"ms that a claim waits", int(client.MaxWait.Milliseconds()), state.MaxWaitMs},
		{"ms that a loop waits for news", int(client.MaxNewsWait.Milliseconds()), state.MaxFileWaitMs},
	} {
		if l.client != l.node {
			t.Errorf("%s: the client says %d, the state machine %d", l.name, l.client, l.node)
		}
	}
}

func TestTheFullestKeepaliveOfTheClientIsTheFullestTheNodesTake(t *testing.T) {
	full := func(loops, letGo int) *boardpb.Command {
		op := &boardpb.LoopKeepalive{}
		for i := range loops {
			op.Loops = append(op.Loops, &boardpb.LoopRenewal{Loop: fmt.Sprintf("l-%d", i), Floor: 1})
		}
		for i := range letGo {
			op.LetGo = append(op.LetGo, &boardpb.LeaseRef{Key: fmt.Sprintf("claims/%d", i), Generation: 1})
		}
		return &boardpb.Command{
			Board: "default", Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op},
			Actor: &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}},
		}
	}
	if res := fsm.Check(full(client.LoopsPerCommand, client.MaxLeases)); res != nil {
		t.Errorf("the fullest keepalive is refused: %v", res)
	}
	for name, cmd := range map[string]*boardpb.Command{
		"one loop more":  full(client.LoopsPerCommand+1, client.MaxLeases),
		"one lease more": full(client.LoopsPerCommand, client.MaxLeases+1),
	} {
		if res := fsm.Check(cmd); res == nil || !strings.Contains(res.Message, "loops") {
			t.Errorf("%s: %v; want a refusal for the number", name, res)
		}
	}
}

func TestWhoHasNoIdempotencyKeysLeftEndsTheWorkItHolds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, ctx := dial(t, cluster, "w1", cluster.Addrs()...), background(t)
		b, l := c.Board("default"), openLoop(t, c, client.LoopOptions{TTL: time.Hour})
		for _, key := range []string{"claims/a", "claims/b", "claims/c", "claims/d"} {
			res, err := l.Set(ctx, key, []byte("1"), client.SetOptions{})
			ok(t, "post", res, err)
			claim(t, ctx, l, key, time.Hour)
		}
		useUpKeys(t, b)
		shell := b.AttachLoop(l.ID()) // as a command line does
		if _, err := shell.Append(ctx, "facts/w1", []byte("1"), client.AppendOptions{}); !errors.Is(err, client.ErrLimitKeys) {
			t.Fatalf("one append more: %v", err)
		}
		for what, cmd := range map[string]*boardpb.Command{
			"heartbeat": {Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: "claims/a", Generation: 1}}},
			"complete":  {Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: "claims/b", Generation: 1}}},
			"fail":      {Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: "claims/c", Generation: 1}}},
			"release":   {Op: &boardpb.Command_Release{Release: &boardpb.Release{Key: "claims/d", Generation: 1}}},
		} {
			res, err := shell.Do(ctx, cmd)
			ok(t, what, res, err)
		}
		res, err := b.ForceRelease(ctx, "claims/a", "its host is gone")
		ok(t, "release by force", res, err)
		res, err = shell.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{}}})
		ok(t, "close the loop", res, err)
	})
}

func TestALaneForWhichTheBoardHasNoRoomHidesNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		write := func() (*boardpb.Result, error) {
			return c.Board("default").Append(t.Context(), "facts/w1", []byte("1"), client.AppendOptions{})
		}
		res, err := write()
		ok(t, "the write that makes a lane", res, err)
		useUpKeys(t, c.Board("default"))
		_, releaseKnown := c.ReserveKey()
		_, releaseNew := c.ReserveKey()
		releaseKnown()
		releaseNew()
		if _, err := write(); !errors.Is(err, client.ErrLimitKeys) {
			t.Fatalf("a write in the new lane: %v", err)
		}
		res, err = write()
		ok(t, "the next write", res, err)
	})
}

// useUpKeys takes all idempotency keys of the caller, also those that a board keeps back for the lanes of clients.
func useUpKeys(t *testing.T, b *client.Board) {
	concurrently(t, 100, 2*state.IdemPerPrincipal, func(i int) error {
		ctx := client.WithIdempotencyKey(t.Context(), fmt.Sprintf("lane:%024x:%012x", i, 1))
		_, _ = b.Delete(ctx, "elsewhere/a", client.DeleteOptions{}) // a refusal uses up a key too
		return nil
	})
}

func TestWorkOutlivesTheLimitOfIdempotencyKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		useUpKeys(t, b.Board)
		if _, err := b.Set(client.WithIdempotencyKey(t.Context(), "one more"), "jobs/a", []byte("1"), client.SetOptions{}); !errors.Is(err, client.ErrLimitKeys) {
			t.Fatalf("the limit is not reached: %v", err)
		}
		producer := dial(t, b.cluster, "producer", b.cluster.Addrs()...).Board("jobs")
		time.AfterFunc(10*time.Second, func() {
			if _, err := producer.Set(t.Context(), "jobs/a", []byte("1"), client.SetOptions{}); err != nil {
				t.Error(err)
			}
		})
		abort := make(chan struct{})
		time.AfterFunc(20*time.Second, func() { close(abort) })
		b.wantError(b.work(client.WorkOptions{Abort: abort}, succeeds, "jobs/a 1 done"), nil)
	})
}

func TestAPanicGivesBackTheRetriedItemThatWaitsForItsCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), jobKey(0), jobKey(1))
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		b.wantError(err, nil)
		_, err = b.claimBatch(t.Context(), loop, 1, 1)[0].Fail(t.Context(), "out of memory", 0)
		b.wantError(err, nil)
		b.SendOneByOne() // only then can a claim bring a retried item together with others
		defer func() { _ = recover() }()
		_ = b.workBatch(client.WorkOptions{}, 2, func(context.Context, []*client.Lease) ([]client.ItemResult, error) { panic("bug") }, "0 2 given back", "1 1 failed")
	})
}
