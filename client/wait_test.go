package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// waited is what a claim in a goroutine came to.
type waited struct {
	lease *client.Lease
	res   *boardpb.Result
	err   error
	after time.Duration
}

func waitFor(ctx context.Context, claim func(context.Context, client.ClaimOptions) (*client.Lease, *boardpb.Result, error), wait time.Duration) <-chan waited {
	out, began := make(chan waited, 1), time.Now()
	go func() {
		lease, res, err := claim(ctx, client.ClaimOptions{Duration: 9 * time.Second, Wait: wait})
		out <- waited{lease, res, err, time.Since(began)}
	}()
	return out
}

func keyed(l *client.Loop, key string) func(context.Context, client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
	return func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
		return l.Claim(ctx, key, opts)
	}
}

// SPEC 2.9-34 and T-11: who waits longest is granted the key by the release, whichever node leads
// and whichever node each of them asked.
func TestLS16ClaimsWaitInOrderAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		loops := map[string]*client.Loop{}
		for i, name := range []string{"w1", "w2", "w3"} {
			addrs := cluster.Addrs()
			loops[name] = openLoop(t, dial(t, cluster, name, append(addrs[i:], addrs[:i]...)...), client.LoopOptions{})
		}
		held := claim(t, ctx, loops["w1"], "claims/x", 30*time.Second)
		second := waitFor(ctx, keyed(loops["w2"], "claims/x"), 5*time.Minute)
		time.Sleep(time.Second)
		third := waitFor(ctx, keyed(loops["w3"], "claims/x"), 5*time.Minute)
		time.Sleep(45 * time.Second) // longer than one call is held
		cluster.Kill(cluster.Leader())
		time.Sleep(20 * time.Second)
		res, err := held.GiveBack(ctx)
		ok(t, "release", res, err)
		got := <-second
		if got.err != nil || got.lease == nil || got.lease.Generation() != 2 {
			t.Fatalf("w2: %v, %v", got.res, got.err)
		}
		time.Sleep(time.Minute)
		select {
		case early := <-third:
			t.Fatalf("w3 was answered while w2 holds: %v, %v", early.res, early.err)
		default:
		}
		if isLost(got.lease) { // it began long after its claim was sent
			t.Fatalf("w2 lost its lease: %+v", got.lease.Ended())
		}
		res, err = got.lease.Complete(ctx, []byte(`1`), "")
		ok(t, "complete", res, err)
		if last := <-third; !errors.Is(last.err, client.ErrDone) {
			t.Errorf("w3: %v, %v; want done", last.res, last.err)
		}
	})
}

// SPEC 2.9-33 and 36: a worker that waits gets what is posted, or what was delayed, and hears in
// time that there was nothing.
func TestLS16AWorkerWaitsForTheNextItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		next := func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
			return l.ClaimNext(ctx, "claims/*", opts)
		}
		got := <-waitFor(ctx, next, 5*time.Second)
		if !errors.Is(got.err, client.ErrTimeout) || got.after < 5*time.Second || got.after > 8*time.Second {
			t.Errorf("nothing there: %v, %v after %v; want timeout after 5 s", got.res, got.err, got.after)
		}
		waiting := waitFor(ctx, next, time.Minute)
		time.Sleep(10 * time.Second)
		res, err := l.Set(ctx, "claims/a", []byte(`"a"`), client.SetOptions{})
		ok(t, "post", res, err)
		got = <-waiting
		if got.err != nil || got.lease == nil || string(got.lease.Value()) != `"a"` || got.after > 11*time.Second {
			t.Fatalf("posted after 10 s: %v, %v after %v", got.res, got.err, got.after)
		}
		res, err = got.lease.Fail(ctx, "not yet", 30*time.Second)
		ok(t, "fail", res, err)
		if got = <-waitFor(ctx, next, time.Minute); got.err != nil || got.lease == nil || got.after < 29*time.Second || got.after > 35*time.Second {
			t.Errorf("delayed by 30 s: %v, %v after %v", got.res, got.err, got.after)
		}
		if _, _, err := l.Claim(ctx, "claims/b", client.ClaimOptions{Wait: 11 * time.Minute}); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("a wait of 11 minutes: %v; want bad_request", err)
		}
	})
}

// Who leaves does not wait on: the key goes to the next one, and never to nobody.
func TestLS16WhoLeavesWaitsNoMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		first, second, third := openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{})
		held := claim(t, ctx, first, "claims/x", 30*time.Second)
		work, leave := context.WithCancel(ctx)
		gone := waitFor(work, keyed(second, "claims/x"), 5*time.Minute)
		time.Sleep(time.Second)
		stays := waitFor(ctx, keyed(third, "claims/x"), 5*time.Minute)
		time.Sleep(time.Second)
		leave()
		if got := <-gone; got.err == nil {
			t.Errorf("who left was answered %v", got.res)
		}
		time.Sleep(3 * time.Second)
		res, err := held.GiveBack(ctx)
		ok(t, "release", res, err)
		if got := <-stays; got.err != nil || got.lease == nil || got.lease.Generation() != 2 {
			t.Errorf("who stays: %v, %v; want generation 2", got.res, got.err)
		}
	})
}

// SPEC 6.12-12 and SM-43: a loop that waits for news hears of a change within a moment, whichever
// node leads by then, and its own writes do not wake it.
func TestSM40NewsReachesWhoWaitsAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		reader := openLoop(t, dial(t, cluster, "reader", cluster.Addrs()...), client.LoopOptions{})
		writer := openLoop(t, dial(t, cluster, "writer", cluster.Addrs()...), client.LoopOptions{})
		type news struct {
			res *boardpb.Result
			err error
			at  time.Time
		}
		heard := make(chan news, 1)
		go func() {
			res, err := reader.WaitForNews(ctx, 5*time.Minute, "/shared_memory/report")
			heard <- news{res, err, time.Now()}
		}()
		time.Sleep(time.Second)
		res, err := reader.AppendToFile(ctx, "/shared_memory/report/own.md", "x", client.FileOptions{})
		ok(t, "own write", res, err)
		cluster.Kill(cluster.Leader())
		time.Sleep(30 * time.Second)
		select {
		case early := <-heard:
			t.Fatalf("woken by its own write, or by the election: %v, %v", early.res, early.err)
		default:
		}
		began := time.Now()
		res, err = writer.AppendToFile(ctx, "/shared_memory/report/other.md", "x", client.FileOptions{})
		ok(t, "write", res, err)
		got := <-heard
		if got.err != nil || got.res.Field != "changed" || got.res.Got != 1 || got.res.GetFile().GetStatus().GetChanged() != 1 {
			t.Errorf("heard %v, %v; want one changed file", got.res, got.err)
		}
		if after := got.at.Sub(began); after > time.Second {
			t.Errorf("heard %v after the write began", after)
		}
	})
}

// SPEC X-5: who waits for keys, phases and desks misses nothing between reading and waiting, and hears
// of the next change whichever node leads by then.
func TestX5ChangesOfKeysPhasesAndDesksReachWhoWaitsAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		addrs := cluster.Addrs()
		reader := openLoop(t, dial(t, cluster, "reader", append(addrs[1:], addrs[0])...), client.LoopOptions{})
		writer := openLoop(t, dial(t, cluster, "writer", addrs...), client.LoopOptions{})
		watch := []string{"kv:facts/*", "phase:research", "desk:ops"}
		res, err := writer.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		known := res.Rev
		for _, change := range []struct {
			ref string
			do  func() (*boardpb.Result, error)
		}{
			{"kv:facts/a@1", func() (*boardpb.Result, error) {
				return writer.Append(ctx, "facts/a", []byte(`1`), client.AppendOptions{})
			}},
			{"phase:research@1", func() (*boardpb.Result, error) {
				return writer.WritePhase(ctx, &boardpb.PhaseWrite{Phase: "research", Patch: []byte(`{"a":1}`), VersionRead: new(uint64)})
			}},
			{"msg:1", func() (*boardpb.Result, error) {
				return writer.Say(ctx, &boardpb.Post{Desk: "ops", Content: "done", Under: &boardpb.Post_NoParent{NoParent: true}})
			}},
		} {
			res, err := change.do()
			ok(t, change.ref, res, err)
			res, err = reader.WaitForNewsAfter(ctx, known, time.Minute, watch...)
			ok(t, "wait", res, err)
			if got := res.GetFile().GetChanged(); len(got) != 1 || got[0] != change.ref {
				t.Errorf("changed before the wait: heard of %v, want %s", got, change.ref)
			}
			known = res.Rev

			heard := make(chan *boardpb.Result, 1)
			go func() {
				res, _ := reader.WaitForNewsAfter(ctx, known, 5*time.Minute, watch...)
				heard <- res
			}()
			time.Sleep(time.Second)
			dead := cluster.Leader()
			cluster.Kill(dead)
			time.Sleep(20 * time.Second)
			began := time.Now()
			res, err = writer.Append(ctx, "facts/b", []byte(`2`), client.AppendOptions{})
			ok(t, "append", res, err)
			if got := <-heard; got.GetFile().GetChanged() == nil || got.Rev != res.Rev || time.Since(began) > time.Second {
				t.Errorf("after %v: %v; want the append of rev %d", time.Since(began), got, res.Rev)
			}
			known = res.Rev
			cluster.Restart(dead)
			cluster.WaitReady(dead)
		}
	})
}
