package mcp_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/gateway/mcp"
	"raftboard/gateway/toolset"
	"raftboard/transport/clustertest"
)

func bridgeTo(c *gatewaytest.Cluster, agent string) mcp.Bridge {
	return mcp.Bridge{Client: client.Config{Endpoints: c.Addrs(), User: "ann", Dialer: c.Cluster.Dial}, Agent: agent, Toolsets: "all"}
}

// startBridge returns a host, and a function that ends its bridge as a signal does.
func startBridge(t *testing.T, c *gatewaytest.Cluster, agent string) (host, func()) {
	return serveBridge(t, bridgeTo(c, agent))
}

func serveBridge(t *testing.T, bridge mcp.Bridge) (host, func()) {
	transport, stop := pipeToBridge(t, bridge)
	return connect(t, transport), stop
}

func pipeToBridge(t *testing.T, bridge mcp.Bridge) (sdk.Transport, func()) {
	stdin, toBridge := io.Pipe()
	fromBridge, stdout := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := bridge.Serve(ctx, stdin, stdout); err != nil {
			t.Error(err)
		}
	}()
	stop := func() { cancel(); <-done }
	t.Cleanup(stop)
	return &sdk.IOTransport{Reader: fromBridge, Writer: toBridge}, stop
}

func TestTheBridgeKeepsLeasesThroughAFailoverAndGivesThemBack(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		op := &boardpb.Enqueue{}
		for i := range 200 {
			op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: []byte("1")})
		}
		must(c.Dial("lead").Board("").Enqueue(t.Context(), op))
		h, stop := startBridge(t, c, "")
		h.call("phase_define", args{"phase": "p"}, "defined")
		h.call("phase_lock", args{"phase": "p", "ttl": 3}, "locked")
		var lease string
		for range op.Items {
			lease = h.call("bb_claim", args{"next": "claims/*", "ttl": 3}, granted)
		}
		time.Sleep(15 * time.Second)
		c.Kill(c.Leader())
		h.call("bb_finish", args{"lease": lease, "action": "complete"}, "completed")
		time.Sleep(20 * time.Second)
		next, _ := startBridge(t, c, "")
		next.call("bb_claims", nil, "0 ready, 199 held")
		next.call("phase_lock", args{"phase": "p"}, "error: held")
		stop()
		next.call("bb_claims", nil, "199 ready, 0 held")
		next.call("bb_claim", args{"next": "claims/*"}, `claimed \S+ \(generation 2, attempt 1`)
		next.call("phase_lock", args{"phase": "p"}, "locked")
	})
}

func TestTheBridgeTellsOfEachLossOnceAndGoesOn(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		for _, lose := range []func(){
			func() { must(c.Dial("lead").Board("").ForceRelease(t.Context(), "claims/a", "stuck")) },
			func() { c.Net.SetDown("client", true); time.Sleep(90 * time.Second); c.Net.SetDown("client", false) },
			func() { c.Kill(0); c.Wipe(0); c.Restart(0); c.WaitReady() },
		} {
			lease := h.call("bb_claim", args{"key": "claims/a", "ttl": 6}, granted)
			lose()
			time.Sleep(10 * time.Second)
			h.call("bb_append", args{"key": "facts/a", "content": "x", "summary": "s"}, `facts/a@\d — s\nNews: You no longer hold claims/a`)
			h.call("bb_finish", args{"lease": lease, "action": "complete"}, `error: (stale_lease|no_lease|lease_expired|reset)`)
			h.call("bb_claims", nil, `0 ready, 0 held[^\n]*$`)
		}
	})
}

func TestTheBridgeStartsBeforeAnyNode(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		c.Kill(0)
		start := time.Now()
		h, _ := startBridge(t, c, "")
		if n := len(must(h.ListTools(t.Context(), nil)).Tools); n != len(must(toolset.NewCatalog().Select("all")).WithGuide(nil)) || time.Since(start) > 5*time.Second {
			t.Errorf("%d tools after %v of virtual time", n, time.Since(start))
		}
		wantText(t, h.InitializeResult().Instructions, "bb_claim")
		h.call("bb_claim", args{"key": "claims/a"}, `error: unavailable.*call bb_claim again`)
		c.Restart(0)
		h.call("bb_claim", args{"key": "claims/a"}, granted)
	})
}

func TestANamedBridgeSharesItsLoopAndReleasesOnlyItsOwn(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, stop := startBridge(t, c, "ann")
		h.call("bb_claim", args{"key": "claims/a"}, granted)
		wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_claim", `{"key":"claims/b"}`), "claimed")
		h.call("bb_claims", nil, `.*you hold claims/a.*you hold claims/b`)
		stop()
		wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_claims", `{}`), `1 held.*you hold claims/b`)
	})
}

func TestTheBridgeAnswersWhatWasPipedIn(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		in := strings.Join([]string{
			`{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"sh","version":"1"}}}`,
			"", "not JSON", "[]", strings.Repeat("x", 8<<20+1),
			request(2, "mem_wait", `{"stay":true}`),
			request(3, "bb_claim", `{"next":"claims/*","wait":45}`),
			`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":3}}`,
			request(4, "bb_claim", `{"key":"claims/a","wait":45}`),
		}, "\r\n")
		var out strings.Builder
		start := time.Now()
		if err := bridgeTo(c, "").Serve(t.Context(), strings.NewReader(in), &out); err != nil || time.Since(start) > 2*time.Second {
			t.Errorf("it ended after %v of virtual time: %v", time.Since(start), err)
		}
		for _, want := range []string{`^([^\n]+\n){6}$`, `"id":1,"result"`, `-32700.*-32600.*at most 8388608`, `"id":2,"result"`, `"id":4,[^\n]*claimed claims/a`} {
			wantText(t, out.String(), want)
		}
		wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_claims", `{}`), `0 held`)
	})
}

func TestANamedBridgeRenewsWhatItsNameHeldBeforeItStarted(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_claim", `{"key":"claims/a","ttl":10}`), "claimed")
		h, _ := startBridge(t, c, "ann")
		h.call("bb_list", nil, "<board_view")
		time.Sleep(time.Minute)
		h.call("bb_claims", nil, `.*you hold claims/a`)
	})
}

// A host that times out drops the answer with the lease, which the bridge then renews for as long as it runs.
func TestAnAgentThatWaitsForWorkIsToldWhatItStillHolds(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		time.AfterFunc(time.Second, func() {
			must(c.Dial("lead").Board("").Enqueue(t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/a", Value: []byte("1")}}}))
		})
		lease := h.call("bb_claim", args{"next": "claims/*", "wait": 30, "ttl": 6}, granted)
		h.call("bb_claim", args{"next": "claims/*", "wait": 30}, `timeout.*You still hold claims/a.*call bb_claims$`)
		h.call("bb_finish", args{"lease": lease, "action": "complete"}, "completed")
		h.call("bb_claim", args{"next": "claims/*"}, `timeout[^\n]*you can stop[^\n]*$`)
	})
}

func TestANamedBridgeSharesItsNewsOnlyWithItsOwnLoop(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		const changed = `.*News: The plan has changed`
		lead := c.Dial("lead").Board("")
		overHTTP := func() string { return post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_list", `{}`) }
		other, _ := startBridge(t, c, "")
		overHTTP()
		must(lead.Set(t.Context(), "plan", []byte(`"stop"`), client.SetOptions{}))
		other.call("bb_list", nil, changed)

		named, _ := startBridge(t, c, "ann")
		named.call("bb_list", nil, changed)
		if text := overHTTP(); strings.Contains(text, "News:") {
			t.Errorf("the agent heard it again: %s", text)
		}
	})
}
