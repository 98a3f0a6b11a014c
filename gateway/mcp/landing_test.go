package mcp_test

import (
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func TestAnAgentStopsAfterItsOfferAndTheLeadSeesWhatLanded(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		note := func(stage string) string {
			return `{"branch":"main","stage":"` + stage + `","commit":"` + strings.Repeat("a", 40) + `","ref":"refs/raftboard/x","files":["a.go","b\n- c"],"files_changed":3,"ignored":["bin/x"]}`
		}
		const saved, landed = `.*to see the work: git fetch origin refs/raftboard/x && git show FETCH_HEAD`, `.*landed on main as a{12}; files: a.go, "b\\n- c" and 1 more; left out, because Git ignores them: bin/x`
		enqueue(t, c, &boardpb.Item{Key: "claims/a"})
		lead, _ := startBridge(t, c, "")
		held := claimAsWorker(t, c, "claims/a")
		gatewaytest.Review(t, held, boardpb.ReviewStep_REVIEW_STEP_BEGIN, note("held_up"))
		lead.call("bb_finish", args{"lease": bridgeFor(c, held).Item.String(), "action": "release", "retry_after": 5}, "released")
		for _, in := range []args{nil, {"since": "start"}} {
			lead.call("bb_claims", in, `.*1 item cannot land now.*"claims/a"`)
		}
		time.Sleep(time.Minute)
		lead.call("bb_claims", nil, saved)

		held = claimAsWorker(t, c, "claims/a")
		gatewaytest.Review(t, held, boardpb.ReviewStep_REVIEW_STEP_BEGIN, note("working"))
		h, stop := serveBridge(t, bridgeFor(c, held))
		const offered = `offered claims/a; it counts once your changes have landed; end your turn now\.`
		finish := args{"lease": h.call("bb_claim", nil, granted), "action": "complete", "content": "x"}
		h.call("bb_finish", finish, offered+"$")
		h.call("bb_finish", finish, offered+"$")
		h.call("bb_claim", args{"next": "claims/*"}, "No more work.*"+offered+"$")
		h.call("bb_claims", nil, ".*"+offered)
		h.call(hook, args{"hook_event_name": "PostToolBatch"}, silent)
		stop()

		gatewaytest.Review(t, held, boardpb.ReviewStep_REVIEW_STEP_END, note("landed"))
		must(held.Complete(t.Context(), nil, ""))
		for _, in := range []args{{"status": "done"}, {"keys": []string{"claims/a"}}, {"since": "start"}} {
			lead.call("bb_claims", in, landed)
		}
		lead.call("bb_claims", args{"log": "claims/a"}, landed+saved)
	})
}
