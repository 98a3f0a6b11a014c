package mcp_test

import (
	"fmt"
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

const wholeGuide = `Board default\. You share it.*search for it by name.*facts/\S+ \(append\)`

func overHTTP(t *testing.T, c *gatewaytest.Cluster, node int, query, version string) host {
	return connectWith(t, &sdk.StreamableClientTransport{Endpoint: c.URL(node) + "/mcp" + query, HTTPClient: c.HTTP}, version)
}

func TestEveryConversationOfOneNameGetsTheGuide(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		var hosts []host
		for version, hasSessionID := range map[string]bool{"2025-11-25": true, "2026-07-28": false} {
			transport, _ := pipeToBridge(t, bridgeTo(c, "ann"))
			direct := overHTTP(t, c, 0, "", version)
			if got := direct.InitializeResult().ProtocolVersion; got != version || (direct.ID() != "") != hasSessionID {
				t.Fatalf("asked for %s, and got %s with the session id %q", version, got, direct.ID())
			}
			hosts = append(hosts, connectWith(t, transport, version), direct, overHTTP(t, c, 0, "", version), overHTTP(t, c, 1, "", version))
		}
		for _, h := range hosts {
			instructions := h.InitializeResult().Instructions
			first, _, _ := strings.Cut(instructions, "\n")
			wantText(t, first, `other agents: start with bb_guide.*bb_search.*bb_append.*bb_claim.*bb_finish\.$`)
			if len(first) > 200 || len(instructions) > 700 {
				t.Errorf("the instructions are long: %s", instructions)
			}
			h.call("bb_claim", args{"next": "claims/*"}, `timeout[^\n]*$`) // only those who ask pay for the guide
			h.call("bb_guide", nil, wholeGuide)
		}
		c.Kill(0)
		c.Restart(0)
		c.WaitReady()
		c.HTTP.CloseIdleConnections()
		for _, h := range hosts { // as a model does whose context was compacted
			h.call("bb_guide", nil, wholeGuide)
		}
	})
}

// The news tells each name of a plan only once, and tells nobody of a plan that was written under the same name.
func TestTheGuideNamesThePlanToEveryConversation(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		write := func(name, key string) {
			must(c.Dial(name+":orchestrator").Board("").Set(t.Context(), key, []byte("1"), client.SetOptions{}))
		}
		first, _ := startBridge(t, c, "")
		if guide := first.call("bb_guide", nil, `.*`); strings.Contains(guide, "read the plan") {
			t.Errorf("there is no plan yet: %s", guide)
		}
		write("lead", "plan")
		write("lead", "objective")
		write("ann", "plan/tests")
		const plan = `.*\nBefore you work, read the plan with bb_read: objective@1, plan@1, plan/tests@1\.`
		first.call("bb_guide", nil, plan+`\nNews: The plan has changed[^\n]*$`)
		second, _ := startBridge(t, c, "")
		second.call("bb_guide", nil, plan+`$`)

		job, _ := serveBridge(t, bridgeFor(c, claimAsWorker(t, c, "claims/a")))
		wantText(t, job.InitializeResult().Instructions, `bb_guide lists the board's keys`)
		job.call("bb_guide", nil, `Board default\. You were started for one work item, claims/a.*facts/\S+ \(append\)`+plan+`$`)

		for i := range 20 {
			write("lead", fmt.Sprintf("plan/part%02d", i))
		}
		second.call("bb_guide", nil, `.*plan/part09@1\. For the rest of it, call bb_list with prefix plan\.\nNews`)
	})
}

func TestTheGuideSuitsEveryBoardOrSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		jobs := []*boardpb.Namespace{{Pattern: "job/*", Mode: boardpb.Mode_MODE_LEASED}}
		must(c.Dial("lead").CreateBoard(t.Context(), "jobs", &boardpb.BoardSettings{Namespaces: jobs}))
		must(c.Dial("lead").CreateBoard(t.Context(), "files", &boardpb.BoardSettings{Namespaces: jobs,
			Without: []boardpb.Surface{boardpb.Surface_SURFACE_KV, boardpb.Surface_SURFACE_LEASE}}))
		overHTTP(t, c, 0, "?board=jobs", "").call("bb_guide", nil, `Board jobs.*job/\* \(claim\)$`)
		overHTTP(t, c, 0, "?board=files", "").call("bb_guide", nil, `Board files.*mem_append`)
		overHTTP(t, c, 0, "?board=missing", "").call("bb_guide", nil, `error: not_found`)

		h, _ := startBridge(t, c, "")
		c.Kill(0)
		h.call("bb_guide", nil, `error: unavailable.*call bb_guide again`)
		c.Restart(0)
		h.call("bb_guide", nil, wholeGuide)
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
