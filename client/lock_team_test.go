package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (b *jobBoard) agent(name string) *client.Board {
	return dial(b.t, b.cluster, name, b.cluster.Addrs()...).Board("jobs")
}

func (b *jobBoard) lockedPaths() (paths []string) {
	b.t.Helper()
	got, _, err := b.Locks(b.t.Context(), &wirepb.LocksQuery{}, client.ReadOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, l := range append(got.Locks, got.Waiting...) {
		paths = append(paths, l.Path)
	}
	return paths
}

func (b *jobBoard) send(from *client.Board, letter client.Letter) uint64 {
	b.t.Helper()
	res, err := from.Send(b.t.Context(), letter)
	ok(b.t, "send", res, err)
	return res.Version
}

func inboxTexts(t *testing.T, of *client.Board, opts client.InboxOptions) (texts []string) {
	t.Helper()
	got, _, err := of.Inbox(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range got.Rows {
		texts = append(texts, row.Message.Content)
	}
	return texts
}

func TestALockIsRenewedThroughAFailoverAndPassesToItsWaiter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 3, jobSettings(0, 0)), t.Context()
		first, res, err := b.loop().Lock(ctx, []string{"./src/"}, client.LockOptions{Duration: 20 * time.Second})
		ok(t, "lock", res, err)
		granted, second := make(chan *client.Lock), b.loop()
		go func() {
			lock, res, err := second.Lock(ctx, []string{"src/a b.go"}, client.LockOptions{Wait: 5 * time.Minute})
			if lock == nil || first.Context().Err() == nil {
				t.Errorf("the waiter got %v, %v while the holder's context said %v", res, err, first.Context().Err())
			}
			granted <- lock
		}()
		time.Sleep(time.Second)
		b.cluster.Kill(b.cluster.Leader())
		time.Sleep(2 * time.Minute)
		if first.Context().Err() != nil || first.Unlock(ctx) != nil {
			t.Fatal(context.Cause(first.Context()))
		}
		lock := <-granted
		if lock.Generation() <= first.Generation() {
			t.Errorf("generation %d follows %d", lock.Generation(), first.Generation())
		}
		res, err = b.lead().Unlock(ctx, []string{"src"}, client.UnlockOptions{Force: true})
		ok(t, "force", res, err)
		time.Sleep(2 * time.Second)
		if cause := context.Cause(lock.Context()); !errors.Is(cause, client.ErrLost) {
			t.Errorf("after a forced unlock the holder's context says %v", cause)
		}
	})
}

func TestALockForAnItemEndsWithItAndAWaiterThatLeavesKeepsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), t.Context()
		lease, res, err := b.loop().Claim(ctx, "jobs/a", client.ClaimOptions{})
		ok(t, "claim", res, err)
		lock, res, err := lease.Lock([]string{"a"}, 0)
		ok(t, "lock", res, err)

		leaving, leave := context.WithTimeout(ctx, time.Second)
		defer leave()
		waiter := b.loop()
		if got, _, err := waiter.Lock(leaving, []string{"a", "b"}, client.LockOptions{Wait: time.Minute}); got != nil || err == nil || waiter.Flush(ctx) != nil {
			t.Fatalf("the waiter got %v, %v", got, err)
		}
		time.Sleep(5 * time.Minute)
		if paths := b.lockedPaths(); fmt.Sprint(paths) != "[a]" || lock.Context().Err() != nil {
			t.Fatalf("%v are locked, and the holder's context says %v", paths, lock.Context().Err())
		}
		b.cancel("jobs/a")
		time.Sleep(2 * time.Second)
		if paths := b.lockedPaths(); len(paths) > 0 || !errors.Is(context.Cause(lock.Context()), client.ErrLost) {
			t.Errorf("%v are locked, and the holder's context says %v", paths, context.Cause(lock.Context()))
		}
	})
}

func mustLock(ctx context.Context, t *testing.T, l *client.Loop, paths ...string) *client.Lock {
	t.Helper()
	lock, res, err := l.Lock(ctx, paths, client.LockOptions{})
	ok(t, "lock", res, err)
	return lock
}

func TestTheGoroutinesOfOneJobTakeTurnsAtALock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), t.Context()
		job := claim(t, ctx, b.loop(), "jobs/a", time.Minute)
		var inside atomic.Int32
		var goroutines sync.WaitGroup
		for _, path := range []string{"src", "src", "./src/a", "."} {
			goroutines.Go(func() {
				lock, _, err := job.Lock([]string{path}, time.Minute)
				if err != nil {
					t.Error(err)
					return
				}
				others := inside.Add(1) - 1
				time.Sleep(time.Second)
				if held := b.lockedPaths(); others > 0 || len(held) != 1 {
					t.Errorf("%s ran beside %d others, and the board has the locks %v", path, others, held)
				}
				inside.Add(-1)
				b.wantError(lock.Unlock(ctx), nil)
			})
		}
		goroutines.Wait()

		lock := mustLock(ctx, t, job.Loop(), "src")
		for wait, want := range map[time.Duration]error{0: client.ErrHeld, time.Second: client.ErrTimeout} {
			_, _, err := job.Lock([]string{"src/a"}, wait)
			b.wantError(err, want)
		}
		_, err := b.Unlock(ctx, []string{"src"}, client.UnlockOptions{Force: true})
		b.wantError(err, nil)
		<-lock.Context().Done()
		b.wantError(lock.Unlock(ctx), client.ErrLost)
	})
}

func TestUnlockingPathsEndsTheContextsOfTheirLocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0)), t.Context()
		l := b.loop()
		below, beside := mustLock(ctx, t, l, "src/a b"), mustLock(ctx, t, l, "src2")
		unlock := func(path string, generation uint64, wantBelow, wantBeside error) {
			t.Helper()
			res, err := l.Unlock(ctx, []string{path}, client.UnlockOptions{Generation: generation})
			ok(t, "unlock", res, err)
			synctest.Wait()
			if one, other := context.Cause(below.Context()), context.Cause(beside.Context()); !errors.Is(one, wantBelow) || !errors.Is(other, wantBeside) {
				t.Errorf("after unlocking %s the contexts say %v and %v, and %v are locked", path, one, other, b.lockedPaths())
			}
		}
		unlock("src", beside.Generation(), nil, nil)
		unlock("src2", below.Generation(), nil, nil)
		unlock("./src/", 0, client.ErrWorkEnded, nil)
		unlock(".", 0, client.ErrWorkEnded, client.ErrWorkEnded)
	})
}

func TestALockThatLeavesItsItemRunsOutOnTheClientToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), t.Context()
		l := b.loopWith(client.LoopOptions{TTL: time.Hour, Manual: true})
		item := claim(t, ctx, l, "jobs/a", 50*time.Second)
		forItem, res, err := item.Lock([]string{"a"}, 0)
		ok(t, "lock", res, err)
		res, err = l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: &boardpb.LockPaths{Paths: []string{"a"}}}})
		ok(t, "lock it for no item", res, err)
		time.Sleep(40 * time.Second)
		res, err = item.Heartbeat(ctx, 0)
		ok(t, "heartbeat", res, err)
		b.wantError(forItem.Context().Err(), nil)
		time.Sleep(25 * time.Second)
		if paths := b.lockedPaths(); len(paths) > 0 || forItem.Context().Err() == nil {
			t.Errorf("%v are locked, and the context says %v", paths, forItem.Context().Err())
		}
	})
}

func TestAnAbandonedRequestDoesNotReviveALockThatWasLetGo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		l := b.loopOf("w2")
		mustLock(t.Context(), t, l, "kept") // its keepalives would cover the other lock too
		work, stop := context.WithCancel(t.Context())
		mustLock(work, t, l, "a")
		stop()
		time.Sleep(time.Second)
		b.cluster.Net.Hold("w2")
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err := l.Lock(soon, []string{"a"}, client.LockOptions{})
		b.wantError(err, client.ErrUnknown)
		b.cluster.Net.Release("w2", 0, 0)
		time.Sleep(5 * time.Minute)
		if paths := b.lockedPaths(); fmt.Sprint(paths) != "[kept]" {
			t.Errorf("%v are locked", paths)
		}
	})
}

func TestARepeatedGrantOfALockThatHasEndedIsLostAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		l, once := b.loop(), client.WithIdempotencyKey(t.Context(), "once")
		b.wantError(mustLock(once, t, l, "a").Unlock(t.Context()), nil)
		b.wantError(context.Cause(mustLock(once, t, l, "a").Context()), client.ErrLost)
	})
}

func TestAnInboxRepeatsUntilItIsMarkedAndAQuestionStaysUntilItIsAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 3, jobSettings(0, 0))
		ann, bob := b.agent("ann"), b.agent("bob")
		want := func(of *client.Board, opts client.InboxOptions, texts ...string) {
			t.Helper()
			if got := inboxTexts(t, of, opts); fmt.Sprint(got) != fmt.Sprint(texts) {
				t.Errorf("%+v: got %q, want %q", opts, got, texts)
			}
		}
		first := b.send(ann, client.Letter{To: []string{"@Bob"}, Text: "one"})
		b.send(ann, client.Letter{To: []string{"cat", "bob"}, Text: "two"})
		want(bob, client.InboxOptions{Limit: 1}, "@bob one")
		res, err := bob.MarkRead(t.Context(), first, 0)
		ok(t, "mark", res, err)
		want(bob, client.InboxOptions{}, "@cat @bob two")

		question := b.send(ann, client.Letter{To: []string{client.Human}, Text: "may I?"})
		b.send(ann, client.Letter{ReplyTo: question, Text: "it is urgent"})
		want(bob, client.InboxOptions{Questions: true}, "@human may I?")
		answered := make(chan time.Time)
		go func() {
			want(ann, client.InboxOptions{AnswersTo: question, Wait: time.Hour}, "yes")
			answered <- time.Now()
		}()
		time.Sleep(time.Second)
		b.cluster.Kill(b.cluster.Leader())
		time.Sleep(time.Minute)
		sent := time.Now()
		b.send(bob, client.Letter{ReplyTo: question, Text: "yes", Person: true})
		if took := (<-answered).Sub(sent); took > 100*time.Millisecond {
			t.Errorf("the answer took %v of virtual time", took)
		}
		want(bob, client.InboxOptions{Questions: true})
		want(ann, client.InboxOptions{}, "yes")
	})
}

func TestEachPieceOfNewsEndsAWaitOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := jobSettings(0, 0)
		settings.Namespaces = append(settings.Namespaces, &boardpb.Namespace{Pattern: "plan", Mode: boardpb.Mode_MODE_SHARED})
		b, ctx := newJobBoard(t, 1, settings, "jobs/done", "jobs/held"), t.Context()
		loop, lead := b.loop(), b.agent("lead")
		done, res, err := loop.Claim(ctx, "jobs/done", client.ClaimOptions{})
		ok(t, "claim", res, err)
		res, err = done.Complete(ctx, []byte("1"), "")
		ok(t, "complete", res, err)
		_, res, err = loop.Claim(ctx, "jobs/held", client.ClaimOptions{})
		ok(t, "claim", res, err)
		hears := func(what string, do func(), has func(*wirepb.NewsAnswer) bool) {
			t.Helper()
			began := time.Now()
			time.AfterFunc(30*time.Second, do)
			news, at, err := b.News(ctx, client.NewsOptions{Loop: loop.ID(), Wait: time.Minute})
			if took := time.Since(began); err != nil || !news.Fresh || !has(news) || took.Round(time.Second) != 30*time.Second {
				t.Fatalf("%s: after %v the news is %v, %v", what, took, news, err)
			}
			res, err := b.MarkRead(ctx, 0, at.Rev)
			ok(t, "mark", res, err)
		}
		hears("a message", func() { b.send(lead, client.Letter{To: []string{"w1"}, Text: "hello"}) },
			func(n *wirepb.NewsAnswer) bool { return n.Unread == 1 && n.Senders[0] == "lead" })
		hears("a cancel", func() { b.cancel("jobs/held") },
			func(n *wirepb.NewsAnswer) bool {
				return n.Unread == 1 && len(n.Lost) == 1 && n.Lost[0].Key == "jobs/held"
			})
		hears("a retry", func() {
			_, _ = lead.Retry(ctx, client.Selection{Pattern: "jobs/done", Statuses: only(boardpb.ItemStatus_ITEM_STATUS_DONE)}, client.RetryOptions{})
		}, func(n *wirepb.NewsAnswer) bool {
			return len(n.Lost) == 0 && len(n.SentBack) == 1 && n.SentBack[0].By == "lead"
		})
		hears("the plan", func() { _, _ = lead.Set(ctx, "plan", []byte("1"), client.SetOptions{}) },
			func(n *wirepb.NewsAnswer) bool {
				return len(n.SentBack) == 0 && len(n.Plan) == 1 && n.Plan[0].Author == "lead"
			})
	})
}
