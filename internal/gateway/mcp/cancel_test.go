package mcp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/internal/gateway/gatewaytest"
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
