package mcp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestACancelledClaimLeavesTheLineAndOtherSessionsStayInIt(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		send := func(name, session, message string) (body, newSession string) {
			r := must(http.NewRequestWithContext(t.Context(), http.MethodPost, c.URL(0)+"/mcp", strings.NewReader(message)))
			r.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"},
				"Mcp-Protocol-Version": {"2025-11-25"}, "Raftboard-As": {name}, "Mcp-Session-Id": {session}}
			response := must(c.HTTP.Do(r))
			defer func() { _ = response.Body.Close() }()
			return string(must(io.ReadAll(response.Body))), response.Header.Get("Mcp-Session-Id")
		}
		var sessions [2]string
		var answers [2]chan string
		for i := range sessions {
			_, sessions[i] = send("ann", "", `{"jsonrpc":"2.0","id":0,"method":"initialize",
				"params":{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"test","version":"1"}}}`)
			answers[i] = make(chan string, 1)
			go func() {
				body, _ := send("ann", sessions[i], request(1, "bb_claim", `{"next":"claims/*","wait":45}`))
				answers[i] <- body
			}()
			time.Sleep(time.Second)
		}
		const cancel = `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1}}`
		send("bob", sessions[1], cancel)
		send("ann", sessions[0], cancel)
		send("ann", sessions[1], `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":{}}}`)
		time.Sleep(time.Second)
		must(c.Dial("lead").Board("").Set(t.Context(), "claims/a", []byte("1"), client.SetOptions{}))
		wantText(t, <-answers[0], `"isError":true`)
		wantText(t, <-answers[1], `claimed claims/a \(generation 1, attempt 1`)
	})
}

func TestACancelledSearchEndsAtOnce(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		must(c.Dial("lead").Board("").Append(t.Context(), "facts/a", []byte(`"pool"`), client.AppendOptions{}))
		follower := c.Follower()
		// A search takes no virtual time, so a slow link to the leader keeps it under way.
		c.Net.SetShape(c.Members[follower].Host, c.Members[c.Leader()].Host, clustertest.Shape{Delay: roundTrip})
		for tool, input := range map[string]string{"bb_search": `{"query":"pool"}`, "bb_view": `{"about":"pool"}`} {
			answer, began := make(chan string), time.Now()
			go func() { answer <- post(t.Context(), c, c.URL(follower)+"/mcp", "", tool, input) }()
			time.Sleep(roundTrip / 4)
			postMessage(t.Context(), c, c.URL(follower)+"/mcp", "", `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1}}`)
			if wantText(t, <-answer, `"isError":true`); time.Since(began) >= roundTrip {
				t.Errorf("%s ended after %v", tool, time.Since(began))
			}
		}
	})
}
