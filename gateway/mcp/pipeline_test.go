package mcp_test

import (
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// withReviews gives an agent a board on which each result of claims/draft gets a review.
func withReviews(t *testing.T, test func(t *testing.T, b *client.Board, h host)) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		b := c.Dial("lead").Board("")
		must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "review", On: "claims/draft*", Post: "claims/review-",
			Event: boardpb.TriggerEvent_TRIGGER_EVENT_DONE, MaxDepth: 2}))
		h, _ := startBridge(t, c, "")
		h.call("bb_post", args{"items": []args{{"key": "claims/draft", "text": "x"}}}, `posted`)
		test(t, b, h)
	})
}

// workOn claims and completes the next item of a pattern, and makes some calls in between.
func (h host) workOn(pattern string, meanwhile ...func()) {
	handle := h.call("bb_claim", args{"next": pattern}, granted)
	for _, call := range meanwhile {
		call()
	}
	h.call("bb_finish", args{"lease": handle, "action": "complete", "content": "x"}, `completed`)
}

func TestACircleOfReviewsEndsWheneverTheReviewerSendsBack(t *testing.T) {
	withReviews(t, func(_ *testing.T, _ *client.Board, h host) {
		sendBack := func() { h.call("bb_steer", args{"action": "retry", "keys": "claims/draft"}, `sent 1 item`) }
		h.workOn("claims/draft*")
		h.workOn("claims/review-*", sendBack)
		h.workOn("claims/draft*")
		h.workOn("claims/review-*")
		sendBack()
		h.workOn("claims/draft*")
		h.call("bb_claims", args{"pattern": "claims/review-*", "wait": 1}, `.*3 triggers in a row`)
		h.call("bb_claims", args{"pattern": "claims/review-*", "wait": 1}, `.*outdated: a trigger posted it for a record that was sent back`)
		h.call("bb_steer", args{"action": "retry", "keys": "claims/draft", "dependents": true}, `.*It withdrew 3 items`)
	})
}

func TestAWriteAfterTheFinishKeepsTheDepthIfItCitesTheItemOrItsCause(t *testing.T) {
	withReviews(t, func(t *testing.T, b *client.Board, h host) {
		first := func(pattern string) *wirepb.ItemResult {
			page, _, err := b.ResultsPage(t.Context(), &wirepb.ResultsQuery{Pattern: pattern, Unfinished: true}, client.ReadOptions{})
			return must(page, err).Items[0]
		}
		h.workOn("claims/draft*")
		h.workOn("claims/review-*")
		for _, write := range []struct{ name, tool, key, cite, depth string }{
			{"cause", "bb_append", "findings/a", first("claims/draft").ResultRef, "2"},
			{"item", "bb_append", "findings/b", first("claims/review-*").Key, "2"},
			{"post", "bb_write", "claims/new", first("claims/draft").ResultRef, "2"},
			{"other", "bb_append", "findings/c", "findings/a", "1"},
		} {
			must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: write.name, On: write.key, Post: "claims/" + write.name + "-"}))
			input := args{"key": write.key, "content": "x", "summary": "s", "cites": []string{write.cite}}
			if write.tool == "bb_write" {
				input["expected_version"] = 0
			}
			h.call(write.tool, input, `[^e]`)
			wantText(t, string(first("claims/"+write.name+"-*").Input), `"depth":`+write.depth)
		}
	})
}

func TestAnAgentWaitsForTheFeedersThatCanRun(t *testing.T) {
	withReviews(t, func(t *testing.T, b *client.Board, h host) {
		wait := args{"pattern": "claims/review-*", "wait": 30}
		h.call("bb_claims", wait, `timeout: .*\(1 unfinished\)\n`)
		pause := func(on bool) { must(b.SetQueue(t.Context(), &boardpb.QueueSet{Pattern: "claims/draft*", Paused: &on})) }
		began := time.Now()
		time.AfterFunc(3*time.Second, func() { pause(true) })
		h.call("bb_claims", wait, `0 ready.*\(1 paused\)`)
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the wait noticed a pause at 3s after %v", took)
		}
		pause(false)
		h.workOn("claims/draft*", func() { h.call("bb_claims", wait, `0 ready.*nothing to wait for`) })
	})
}

func TestWhatAnAgentPostsForAnItemBelongsToItsPoster(t *testing.T) {
	withReviews(t, func(t *testing.T, b *client.Board, h host) {
		must(b.Enqueue(t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/parent", Value: []byte("1")}}}))
		h.workOn("claims/parent*", func() { h.call("bb_post", args{"items": []args{{"key": "claims/child", "text": "x"}}}, `posted`) })
		child, _, err := b.Get(t.Context(), "claims/child", client.ReadOptions{})
		wantText(t, must(child, err).GetLease().GetLineage().GetParentPoster(), `^lead$`)
	})
}

func TestAnAgentHearsOfOwedItems(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		lead := c.Dial("lead")
		b := lead.Board("")
		h, _ := startBridge(t, c, "")
		must(b.SetQueue(t.Context(), &boardpb.QueueSet{Pattern: "claims/check-*", Open: new(true)}))
		must(b.Append(t.Context(), "findings/a", []byte(`"`+strings.Repeat("x", 20_000)+`"`), client.AppendOptions{}))
		described, _, err := b.Describe(t.Context(), client.ReadOptions{})
		settings := must(described, err).Head.Settings
		settings.MaxBoardBytes = 4096
		must(lead.SetBoard(t.Context(), "default", settings, 0))
		must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "check", On: "findings/*", Post: "claims/check-", Existing: true}))
		h.call("bb_claims", args{"pattern": "claims/check-*", "wait": 5}, `timeout: .*yet to post at least 1 .*raise max_board_bytes`)
		time.AfterFunc(time.Second, func() { must(b.SetQueue(t.Context(), &boardpb.QueueSet{Pattern: "claims/check-*", Open: new(false)})) })
		h.call("bb_claim", args{"next": "claims/check-*", "wait": 5}, `timeout: .*To keep waiting`)
		h.call("bb_claim", args{"next": "claims/check-*"}, `timeout: .*triggers wait for room.*Tell your user`)
	})
}
