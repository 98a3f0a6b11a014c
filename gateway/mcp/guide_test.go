package mcp_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestTheFirstAnswerOfASessionExplainsTheBoard(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		must(c.Dial("lead").Board("").Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{}))
		bridge, _ := startBridge(t, c, "")
		for _, h := range []host{bridge, connect(t, &sdk.StreamableClientTransport{Endpoint: c.URL(0) + "/mcp", HTTPClient: c.HTTP})} {
			first, _, _ := strings.Cut(h.InitializeResult().Instructions, "\n")
			if wantText(t, first, `other agents.*bb_search.*bb_append.*bb_claim.*bb_finish\.$`); len(first) > 200 || len(h.InitializeResult().Instructions) > 700 {
				t.Errorf("the instructions are long: %s", h.InitializeResult().Instructions)
			}
			must(h.ReadResource(t.Context(), &sdk.ReadResourceParams{URI: "raftboard://keys"}))
			h.call("bb_claim", args{"next": "claims/*"}, `timeout[^\n]*\n\nBoard default.*search for it by name.*facts/\S+ \(append\)`)
			h.call("bb_claim", args{"next": "claims/*"}, `timeout[^\n]*$`)
		}
	})
}

func TestTheInstructionsAndTheGuideNameOnlyToolsThatAreOffered(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		must(c.Dial("lead").Board("").Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{}))
		must(c.Dial("lead").CreateBoard(t.Context(), "keys", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "facts/*", Mode: boardpb.Mode_MODE_APPEND}},
			Without: []boardpb.Surface{boardpb.Surface_SURFACE_FILE, boardpb.Surface_SURFACE_LEASE}}))
		for _, query := range []string{"", "?toolsets=transcript", "?board=keys"} {
			h := connect(t, &sdk.StreamableClientTransport{Endpoint: c.URL(0) + "/mcp" + query, HTTPClient: c.HTTP})
			guide := must(h.GetPrompt(t.Context(), &sdk.GetPromptParams{Name: "instructions"})).Messages[0].Content.(*sdk.TextContent).Text
			offered := must(h.ListTools(t.Context(), nil)).Tools
			for _, name := range regexp.MustCompile(`\b(bb|mem|msg|phase)_[a-z_]+`).FindAllString(h.InitializeResult().Instructions+guide, -1) {
				if !slices.ContainsFunc(offered, func(tool *sdk.Tool) bool { return tool.Name == name }) {
					t.Errorf("/mcp%s names %s", query, name)
				}
			}
			if strings.Contains(guide, "msg_post") != strings.Contains(query, "transcript") {
				t.Errorf("/mcp%s: %s", query, guide)
			}
		}
	})
}

func TestALeaseThatTheBridgeRenewsShowsNoCountdown(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		other, _ := startBridge(t, c, "")
		const kept = `renewed for you while this session lasts`
		lease := h.call("bb_claim", args{"key": "claims/a"}, granted)
		h.call("bb_finish", args{"lease": lease, "action": "extend"}, `extended claims/a: the lease is `+kept+`\.$`)
		h.call("bb_finish", args{"lease": lease, "action": "save", "content": "half"}, `saved .*The lease is `+kept+`\.$`)
		h.call("bb_claims", nil, `.*claims/a held by \S+, `+kept)
		other.call("bb_claims", nil, `.*claims/a held by \S+, \S+ left unless it is renewed`)
	})
}
