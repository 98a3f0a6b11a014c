package mcp_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestEachNodeGoesOnWhereAnotherLeftALead(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		items, keys := manyItems("claims/a", 4)
		h.call("bb_post", args{"items": items}, "posted")
		since := "start"
		for i, key := range keys {
			h.call("bb_finish", args{"lease": h.call("bb_claim", args{"key": key}, granted), "action": "complete", "content": "x"}, "completed")
			text := post(t.Context(), c, c.URL(i%3)+"/mcp", "", "bb_claims", fmt.Sprintf(`{"since":%q}`, since))
			if strings.Count(text, " done by ") != 1 || !strings.Contains(text, key+" done") {
				t.Fatalf("want only %s, got %s", key, text)
			}
			since = regexp.MustCompile(`and since ([\w-]+)`).FindStringSubmatch(text)[1]
		}
	})
}

func TestALeadSeesTheProcessAndProgressOfABridge(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		h.call("bb_finish", args{"lease": h.call("bb_claim", args{"key": "claims/a"}, granted), "action": "progress", "content": "half"}, "noted")
		wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", "bb_claims", `{}`), fmt.Sprintf(`\(pid %d\).*progress: half`, os.Getpid()))
	})
}

func TestABridgeMasksItsSecretsInProgressAndReasons(t *testing.T) {
	t.Setenv("SOME_API_KEY", "sk-very-secret")
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		for _, action := range []string{"progress", "fail", "park"} {
			key := "claims/" + action
			h.call("bb_finish", args{"lease": h.call("bb_claim", args{"key": key}, granted), "action": action, "content": "sk-very-secret is refused"}, ".*"+key)
			h.call("bb_claims", args{"log": key}, `.*\*\*\* is refused`)
		}
	})
}
