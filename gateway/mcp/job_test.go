package mcp_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

// withToken adds a bearer token to each request.
type withToken struct {
	http.RoundTripper
	token string
}

func (w withToken) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+w.token)
	return w.RoundTripper.RoundTrip(r)
}

func TestAnAgentDoesItsJobWithTheJobsTokenAlone(t *testing.T) {
	t.Parallel()
	for way, connectTo := range map[string]func(*testing.T, *gatewaytest.Cluster, string) host{
		"node": func(t *testing.T, c *gatewaytest.Cluster, token string) host {
			return connect(t, &sdk.StreamableClientTransport{Endpoint: c.URL(0) + "/mcp?toolsets=all", HTTPClient: &http.Client{Transport: withToken{c.HTTP.Transport, token}}})
		},
		"bridge": func(t *testing.T, c *gatewaytest.Cluster, token string) host {
			bridge := bridgeTo(c, "")
			bridge.Client.Token = token
			h, _ := serveBridge(t, bridge)
			return h
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
				b := c.Dial("w1").Board("")
				for _, group := range []string{"acme", "other"} {
					must(b.Enqueue(t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/" + group, Value: []byte(`"study owls"`)}}}))
					must(b.Append(t.Context(), "findings/"+group, []byte(`"owls hunt"`), client.AppendOptions{}))
				}
				held, _, err := must(b.OpenLoop(t.Context(), client.LoopOptions{})).Claim(t.Context(), "claims/acme", client.ClaimOptions{})
				if err != nil {
					t.Fatal(err)
				}
				h := connectTo(t, c, must(held.Credential(t.Context(), "claims/*", "findings/{group}")).Token)

				var names []string
				for _, tool := range must(h.ListTools(t.Context(), nil)).Tools {
					names = append(names, tool.Name)
				}
				if want := strings.Fields("bb_append bb_claim bb_claims bb_finish bb_guide bb_list bb_post bb_read bb_search bb_steer bb_view bb_write"); !slices.Equal(names, want) {
					t.Errorf("the tools are %v", names)
				}
				guide := h.call("bb_guide", nil, `.*only claims/acme, findings/acme\..*`) + h.InitializeResult().Instructions
				if strings.Contains(guide, "bb_lock") || strings.Contains(guide, "bb_send") {
					t.Errorf("the guide offers what does not work: %s", guide)
				}
				lease := h.call("bb_claim", nil, granted)
				if found := h.call("bb_search", args{"query": "owls"}, `.*findings/acme.*`); strings.Contains(found, "findings/other") {
					t.Error(found)
				}
				h.call("bb_read", args{"key": "findings/other"}, `error: forbidden.*only claims/acme, findings/acme`)
				h.call("bb_send", args{"to": []string{"human"}, "text": "hello"}, `error: forbidden`)
				h.call("bb_lock", args{"paths": []string{"./src"}}, `error: forbidden`)
				h.call("bb_finish", args{"lease": lease, "action": "progress", "content": "half"}, `[^e]`)
				h.call("bb_finish", args{"lease": lease, "action": "save", "content": "a draft"}, `saved claims/acme@2`)
				h.call("bb_finish", args{"lease": lease, "action": "complete", "content": "done"}, `completed claims/acme.*you can stop`)
				if after, err := h.CallTool(t.Context(), &sdk.CallToolParams{Name: "bb_list"}); err == nil && !after.IsError {
					t.Error("the token outlives its lease")
				}
			})
		})
	}
}
