package mcp_test

import (
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestALeadOverHTTPSteersAWorkerOnABridge(t *testing.T) {
	t.Chdir(t.TempDir()) // a downloaded archive of this code is no repository
	if err := errors.Join(os.Mkdir(".git", 0o700), os.Mkdir("src", 0o700)); err != nil {
		t.Fatal(err)
	}
	t.Chdir("src")
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		lead := connect(t, &sdk.StreamableClientTransport{Endpoint: c.URL(c.Follower()) + "/mcp", HTTPClient: c.HTTP})
		worker, _ := startBridge(t, c, "")
		lead.call("bb_post", args{"items": []args{{"key": "claims/b", "text": "t", "needs": []string{"claims/a"}}, {"key": "claims/a", "text": "t"}}}, "posted 2 items")
		worker.call("bb_lock", args{"paths": []string{"./go.mod"}}, "locked 1 path, renewed for you")
		worker.call("bb_claim", args{"next": "claims/*"}, granted)
		worker.call("bb_lock", args{"paths": []string{"./doc.go"}}, "locked 1 path until your claim of claims/a ends")
		time.Sleep(3 * time.Minute)
		lead.call("bb_claims", nil, `.*working, holds claims/a.*"src/doc.go" held by \S+ for claims/a.*"src/go.mod" held`)

		var waits sync.WaitGroup
		waits.Go(func() { lead.call("bb_claims", args{"pattern": "claims/*", "wait": 45}, `.*2 cancelled`) })
		waits.Go(func() {
			worker.call("bb_claim", args{"next": "claims/*", "wait": 45},
				`timeout: news ended the wait[^\n]*\nNews: You no longer hold claims/a \(cancelled\)[^\n]*You lost 1 lock[^\n]*$`)
		})
		time.Sleep(time.Second)
		c.Kill(c.Leader())
		time.Sleep(15 * time.Second)
		lead.call("bb_steer", args{"action": "cancel", "keys": []string{"claims/a"}, "dependents": true}, "cancelled 1 item")
		cancelled := time.Now()
		if waits.Wait(); time.Since(cancelled) > 100*time.Millisecond {
			t.Errorf("the waits ended %v after the cancel", time.Since(cancelled))
		}
		time.Sleep(time.Minute) // the keeper hears of the loss too
		worker.call("bb_lock", args{"paths": []string{"."}, "unlock": true}, "unlocked 1 path$")

		waits.Go(func() {
			lead.call("bb_send", args{"to": "human", "text": "May I?", "wait": 45}, `.*It was answered.*Yes\.\n</board_view \w+>$`)
		})
		time.Sleep(time.Second)
		must(c.Dial("pat").Board("").Send(t.Context(), client.Letter{ReplyTo: 1, Text: "Yes.", Person: true}))
		waits.Wait()
	})
}
