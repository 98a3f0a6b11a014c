package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// The jobs end at every stage of the wait: before its watch opens, while that moves to a shared stream, and during a periodic read.
func TestRoundTripsFromACompletionToItsResult(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		worker, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "w", Dialer: c.Dialer(c.Members[0].Host)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = worker.Close() }()
		loop, err := worker.Board("default").OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range c.Members {
			c.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
			c.Net.SetShape(m.Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
		}
		most := 0.0
		for work := time.Duration(0); work < 5*time.Second; work += 170 * time.Millisecond {
			completed := make(chan time.Time, 1)
			go func() {
				held, _, err := loop.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{Wait: time.Minute})
				if err == nil {
					time.Sleep(work)
					_, err = held.Complete(t.Context(), held.Value(), "")
				}
				if err != nil {
					t.Error(err)
				}
				completed <- time.Now()
			}()
			input := fmt.Sprint(work.Milliseconds())
			out, err := runOnVirtualTime(t, c, "post", "--to", "claims", input, "--result", "--wait", "1m", "--as", "ann", "--endpoints", strings.Join(c.Addrs(), ","))
			trips := float64(time.Since(<-completed)) / float64(roundTrip)
			if err != nil || out != input+"\n" || trips > 2 {
				t.Errorf("a job of %v: got %q and %v after %.2f round trips", work, out, err, trips)
			}
			most = max(most, trips)
		}
		t.Logf("at most %.2f round trips", most)
	})
}

func TestTimeoutBoundsTheWaitForAResultThatNoWorkerServes(t *testing.T) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		began := time.Now()
		out, err := runOnVirtualTime(t, c, "post", "claims/a", "1", "--result", "--timeout", "20s", "--as", "ann", "--endpoints", c.Addrs()[0])
		if took := time.Since(began).Round(time.Second); exitcode.From(err) != exitcode.Timeout || took != 20*time.Second {
			t.Errorf("got %v after %v", err, took)
		}
		if strings.Count(out, "no worker serves claims/a; start one: raftboard work") != 1 {
			t.Errorf("got %q", out)
		}
	})
}

func TestAPostInDoubtNamesItsKey(t *testing.T) {
	t.Setenv("RAFTBOARD_PROFILE", "none")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ann, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "ann", Dialer: c.Dialer(clustertest.Others)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = ann.Close() }()
		board, items := ann.Board("default"), []*boardpb.Item{{Value: []byte("1")}}
		if _, _, err := board.PostTo(t.Context(), "claims", items, client.PostToOptions{}); err != nil {
			t.Fatal(err)
		}
		c.Net.SetShape(c.Members[0].Host, clustertest.Others, clustertest.Shape{Delay: time.Second})
		hasty, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		_, _, err = board.PostTo(hasty, "claims", items, client.PostToOptions{})
		inDoubt, is := errors.AsType[*client.Error](err)
		if !is || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		if _, _, missing := board.Get(t.Context(), inDoubt.Result.Key, client.ReadOptions{}); missing != nil {
			t.Errorf("after %v: %v", err, missing)
		}
	})
}
