package resultwait_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/client/worker/resultwait"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// A rig has a caller that waits, and an operator who does everything else.
type rig struct {
	*testing.T
	cluster       *clustertest.Cluster
	operator      *client.Client
	board, caller *client.Board
	loop          *client.Loop
}

func run(t *testing.T, nodes int, test func(*rig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, cluster: clustertest.Start(t, clustertest.Options{Nodes: nodes})}
		r.operator = r.dial("orc")
		r.board, r.caller = r.operator.Board("default"), r.dial("ann").Board("default")
		var err error
		r.loop, err = r.board.OpenLoop(t.Context(), client.LoopOptions{})
		r.must(nil, err)
		test(r)
	})
}

func (r *rig) dial(name string) *client.Client {
	c, err := client.Dial(client.Config{Endpoints: r.cluster.Addrs(), As: name, Dialer: r.cluster.Dialer(name)})
	r.must(nil, err)
	r.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *rig) must(_ any, err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) post(key string, needs ...string) resultwait.Options {
	r.Helper()
	res, err := r.board.Enqueue(r.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{{Key: key, Value: []byte(`"input"`), Needs: needs}}})
	r.must(nil, err)
	return resultwait.Options{Since: res.Rev, Limit: new(time.Hour)}
}

func (r *rig) claim(key string) *client.Lease {
	r.Helper()
	held, _, err := r.loop.Claim(r.Context(), key, client.ClaimOptions{})
	r.must(nil, err)
	return held
}

func (r *rig) complete(key, result string) {
	r.Helper()
	r.must(r.claim(key).Complete(r.Context(), []byte(result), ""))
}

type outcome struct {
	item *wirepb.ItemResult
	err  error
}

func (r *rig) start(key string, opts resultwait.Options) <-chan outcome {
	ended := make(chan outcome, 1)
	go func() {
		item, err := resultwait.For(r.Context(), r.caller, key, opts)
		ended <- outcome{item, err}
	}()
	synctest.Wait()
	return ended
}

func (r *rig) wantResult(ended <-chan outcome, want string) *wirepb.ItemResult {
	r.Helper()
	got := <-ended
	if got.err != nil || string(got.item.Result) != want {
		r.Fatalf("got %v and %v, want the result %s", got.item, got.err, want)
	}
	return got.item
}

func (r *rig) wantFailure(ended <-chan outcome, field, text string) *boardpb.Result {
	r.Helper()
	got := <-ended
	e, is := errors.AsType[*client.Error](got.err)
	if !is || e.Result.Field != field || !strings.Contains(e.Result.Message, text) {
		r.Fatalf("got %v and %v, want %s with %q", got.item, got.err, field, text)
	}
	return e.Result
}

func TestAnItemThatIsDoneAlreadyGivesItsResultUnlessThatIsInvalidated(t *testing.T) {
	run(t, 1, func(r *rig) {
		posted := r.post("claims/a")
		r.complete("claims/a", "42")
		r.wantResult(r.start("claims/a", posted), "42")
		afterCompletion := r.post("claims/b")
		r.wantResult(r.start("claims/a", afterCompletion), "42")
		r.must(r.board.Invalidate(r.Context(), "claims/a@2", "wrong"))
		for _, opts := range []resultwait.Options{afterCompletion, {}} {
			r.wantFailure(r.start("claims/a", opts), "invalidated", "its result was marked as wrong")
		}
	})
}

func TestAWaitOutlastsAFailedAttemptAndTheLossOfEveryNode(t *testing.T) {
	run(t, 3, func(r *rig) {
		var notes []string
		opts := r.post("claims/a")
		opts.Waiting = func(why *boardpb.Result) { notes = append(notes, why.Field) }
		ended := r.start("claims/a", opts)
		r.must(r.claim("claims/a").Fail(r.Context(), "once", 0))
		time.Sleep(10 * time.Second)
		for i := range 3 {
			r.cluster.Kill(i)
		}
		time.Sleep(time.Minute)
		r.cluster.Restart(1)
		r.cluster.Restart(2)
		time.Sleep(10 * time.Second)
		r.complete("claims/a", "42")
		r.wantResult(ended, "42")
		if !slices.Equal(notes, []string{"unserved", "unreachable"}) {
			r.Errorf("got the notes %q", notes)
		}
	})
}

func TestAnItemThatCannotFinishEndsTheWaitWithTheReason(t *testing.T) {
	run(t, 1, func(r *rig) {
		parked := r.start("claims/a", r.post("claims/a"))
		r.post("claims/b", "claims/a")
		stuck := r.start("claims/c", r.post("claims/c", "claims/b"))
		r.must(r.claim("claims/a").Park(r.Context(), "no such city"))
		r.wantFailure(parked, "parked", "no such city")
		r.wantFailure(stuck, "stuck", "claims/a is parked: attempt 1 ended: failed: no such city")

		deleted := r.start("claims/d", r.post("claims/d"))
		r.must(r.board.Delete(r.Context(), "claims/d", client.DeleteOptions{}))
		r.wantFailure(deleted, "removed", "claims/d was deleted")

		erased := r.start("claims/e", r.post("claims/e"))
		r.must(r.operator.Board("default").Erase(r.Context(), []string{"claims/e"}, client.EraseOptions{}))
		if advice := r.wantFailure(erased, "removed", "claims/e was erased").Hint; !strings.Contains(advice, "operator") {
			r.Errorf("the hint would bring the erased text back: %s", advice)
		}
	})
}

func TestALaterItemUnderTheSameKeyIsNotTakenForTheCallers(t *testing.T) {
	run(t, 1, func(r *rig) {
		opts := r.post("claims/a")
		opts.Limit = new(time.Second)
		opts.Since = r.wantFailure(r.start("claims/a", opts), "unserved", "claims/a").Rev
		r.complete("claims/a", "1")
		r.must(r.board.Purge(r.Context(), "claims/a", client.PurgeOptions{}))
		r.post("claims/a")
		r.complete("claims/a", "2")
		r.wantFailure(r.start("claims/a", opts), "removed", "was done, but")
		opts.Limit = new(time.Duration(0)) // without a watch
		r.wantFailure(r.start("claims/a", opts), "removed", "was done, but")
		r.must(r.operator.CompactBoard(r.Context(), "default", r.board.Rev()))
		r.wantFailure(r.start("claims/a", opts), "since", "no longer has the events")
	})
}

func TestACancelledContextEndsTheWaitAndLeavesTheItem(t *testing.T) {
	run(t, 1, func(r *rig) {
		ctx, cancel := context.WithCancel(r.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := resultwait.For(ctx, r.caller, "claims/a", r.post("claims/a")); !errors.Is(err, context.Canceled) {
			r.Errorf("got %v", err)
		}
		r.complete("claims/a", "1")
	})
}

func TestFarCallersGetTheirOwnResultsAlthoughOnlyOneDoneItemIsKept(t *testing.T) {
	run(t, 1, func(r *rig) { r.serveFarCallers(30) })
}

// serveFarCallers has keep_done remove the results before their callers can read them.
func (r *rig) serveFarCallers(callers int) {
	described, _, err := r.board.Describe(r.Context(), client.ReadOptions{})
	r.must(nil, err)
	for _, ns := range described.Head.Settings.Namespaces {
		if ns.Mode == boardpb.Mode_MODE_LEASED {
			ns.KeepDone = 1
		}
	}
	r.must(r.operator.SetBoard(r.Context(), "default", described.Head.Settings, described.Head.SettingsVersion))
	r.cluster.Net.AddNode("far")
	r.cluster.Net.SetShape(r.cluster.Members[0].Host, "far", clustertest.Shape{Delay: 400 * time.Millisecond})
	r.caller = r.dial("far").Board("default")
	var waits []<-chan outcome
	for i := range callers {
		key := fmt.Sprint("claims/", i)
		waits = append(waits, r.start(key, r.post(key)))
	}
	time.Sleep(10 * time.Second)
	for i := range callers {
		r.complete(fmt.Sprint("claims/", i), fmt.Sprint(i))
		synctest.Wait()
	}
	removed := 0
	for i, ended := range waits {
		if r.wantResult(ended, fmt.Sprint(i)).InputGone {
			removed++
		}
	}
	if removed < callers/2 {
		r.Errorf("only %d results were removed before they were read", removed)
	}
}
