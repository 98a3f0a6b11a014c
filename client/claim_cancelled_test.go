package client_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// atTheGrant is a context that acts when a claim first uses it after its handle has seen a later rev.
// That is between the grant and its confirmation.
type atTheGrant struct {
	context.Context
	board *client.Board
	after uint64
	act   func()
}

func (c atTheGrant) Value(key any) any {
	if c.board.Rev() > c.after {
		c.act()
	}
	return c.Context.Value(key)
}

func TestAClaimThatIsCancelledAtItsGrantDoesNotConfirmIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		l := b.loopOf("w2")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		waiter := waitFor(atTheGrant{ctx, l.Board(), l.Board().Rev(), cancel}, forAnItem(l), time.Minute)
		time.Sleep(time.Second)
		node := b.cluster.Members[0].Server.Node()
		before := node.View().Applied()
		b.enqueue(&boardpb.Item{Key: "jobs/a"})
		b.wantError((<-waiter).err, context.Canceled)
		time.Sleep(100 * time.Millisecond)
		if commits := node.View().Applied() - before; commits != 2 {
			t.Errorf("%d commits, want the post and the release", commits)
		}
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
	})
}

func TestAClaimThatIsCancelledInItsConfirmationGivesBackOnlyWhatIsNew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		theirs, l := claim(t, t.Context(), b.loopOf("w3"), "jobs/b", time.Hour), b.loopOf("w2")
		claim(t, t.Context(), l, "jobs/a", time.Hour)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		waiter := waitFor(atTheGrant{ctx, l.Board(), l.Board().Rev(), sync.OnceFunc(func() {
			b.cluster.Net.Hold("w2")
			time.AfterFunc(time.Second, cancel)
		})}, forBoth(l), time.Minute)
		time.Sleep(time.Second)
		res, err := theirs.GiveBack(t.Context())
		ok(t, "give back", res, err)
		b.wantError((<-waiter).err, context.Canceled)
		b.cluster.Net.Release("w2", 0, 0)
		time.Sleep(time.Minute)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
		b.wantItem("jobs/b", boardpb.ItemStatus_ITEM_STATUS_READY, 2, 0)
	})
}

func TestACancelledClaimOfAnAttachedLoopReturnsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		opened := b.loopOf("w2")
		l := opened.Board().AttachLoop(opened.ID())
		ctx, cancel := context.WithCancel(t.Context())
		waiter := waitFor(ctx, forAnItem(l), time.Minute)
		time.Sleep(time.Second)
		b.cluster.Net.Hold("w2")
		cancel()
		if got := <-waiter; got.after != time.Second {
			t.Errorf("it was cancelled after 1s, and returned %v after %v", got.err, got.after)
		}
		soon, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		b.wantError(l.Flush(soon), context.DeadlineExceeded)
		b.cluster.Net.Release("w2", 0, 0)
		b.wantError(l.Flush(t.Context()), nil)
		b.enqueue(&boardpb.Item{Key: "jobs/a"})
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 0, 0)
	})
}

func TestCloseEndsTheLoopAfterACancelledWaitForNews(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		l := b.loopOf("w2")
		claim(t, t.Context(), l, "jobs/a", time.Hour)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := l.WaitForNews(ctx, time.Minute)
		b.wantError(err, context.Canceled)
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		b.wantError(l.Close(ctx), nil)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 1)
	})
}

func TestCloseKeepsTimeForItsOwnCommand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		l := b.loopOf("w2")
		ctx, cancel := context.WithCancel(t.Context())
		waiter := waitFor(ctx, forAnItem(l), time.Minute)
		time.Sleep(time.Second)
		b.cluster.Net.Hold("w2")
		cancel()
		<-waiter
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		b.wantError(l.Close(ctx), client.ErrUnknown) // it was sent
		b.cluster.Net.Release("w2", 0, 0)
	})
}
