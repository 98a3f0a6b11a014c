package httpapi_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

// completeAfter gives an item the result 42 some time after its post, and tells when.
func completeAfter(c *session, worker *client.Client, work time.Duration) <-chan time.Time {
	completed := make(chan time.Time, 1)
	ctx := c.t.Context()
	loop, err := worker.Board("default").OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	go func() {
		held, _, err := loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{Wait: time.Minute})
		if err == nil {
			time.Sleep(work)
			_, err = held.Complete(ctx, []byte("42"), "")
		}
		if err != nil {
			c.t.Error(err)
		}
		completed <- time.Now()
	}()
	return completed
}

func TestAPostCanWaitForItsResult(t *testing.T) {
	run(t, func(t *testing.T, c *session) {
		c.call(400, "POST /items", `{"key":"claims/a","value":21,"wait_ms":5}`).want(`{"field":"wait_ms"}`)
		c.call(400, "POST /items", `{"key":"claims/a","value":21,"result":true,"wait_ms":600001}`)
		c.call(400, "POST /items", `{"items":[{"key":"claims/a","value":21}],"result":true}`).want(`{"field":"result"}`)
		c.call(404, "GET /results/claims/a", "").want(`{"field":"key"}`)
		c.call(400, "GET /results/claims/*", "")

		late := c.call(409, "POST /items", `{"key":"claims/a","value":21,"result":true}`).want(`{"outcome":"timeout","key":"claims/a","field":"unserved"}`)
		_, again, _ := strings.Cut(late.text("hint"), "wait again with ")
		completed := completeAfter(c, c.Dial("w"), time.Second)
		c.call(200, again, "").want(`{"key":"claims/a","input":21,"result":42}`)
		<-completed
		c.call(200, "POST /items", `{"key":"claims/a","value":21,"result":true,"accept_identical":true}`).want(`{"result":42,"existing":1}`)
		c.call(400, "GET /results/claims/a?since=999", "").want(`{"field":"since"}`)

		c.call(200, "POST /items", `{"key":"claims/b","value":1}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/b"}`)
		c.call(409, "GET /results/claims/b?wait_ms=0", "").want(`{"code":"wrong_state","field":"cancelled"}`)
	})
}

func TestRoundTripsFromACompletionToItsResult(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	run(t, func(t *testing.T, c *session) {
		worker, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "w", Dialer: c.Dialer(c.Members[0].Host)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = worker.Close() }()
		c.Net.SetShape(clustertest.Others, c.Members[0].Host, clustertest.Shape{Delay: roundTrip / 2})
		c.Net.SetShape(c.Members[0].Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
		most := 0.0
		for work := time.Duration(0); work < 5*time.Second; work += 170 * time.Millisecond {
			completed := completeAfter(c, worker, work)
			c.call(200, "POST /items", `{"to":"claims","value":21,"result":true}`).want(`{"result":42}`)
			most = max(most, float64(time.Since(<-completed))/float64(roundTrip))
		}
		if t.Logf("at most %.2f round trips", most); most < 0.4 || most > 0.6 {
			t.Error("want half a round trip")
		}
	})
}

func TestPostsThatWaitLeaveRoomForTheirResults(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const posts = 70 // together they are larger than the room for bodies
		text := `"` + strings.Repeat("x", 500_000) + `"`
		var waiting sync.WaitGroup
		for i := range posts {
			waiting.Go(func() {
				answer := c.open("POST /items", fmt.Sprintf(`{"key":"claims/%d","value":%s,"result":true,"wait_ms":60000}`, i, text))
				if _ = answer.Body.Close(); answer.StatusCode != 409 {
					t.Errorf("a post that nobody serves got %s", answer.Status)
				}
			})
		}
		time.Sleep(30 * time.Second)
		c.promptly(200, c.call(200, "POST /claims", `{"key":"claims/other"}`).leaseRoute("complete"), `{"result":`+text+`}`)
		waiting.Wait()
	})
}
