package mcp_test

import (
	"encoding/json"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestEveryWriteInheritsTheDepthOfTheSessionsItem(t *testing.T) {
	t.Parallel()
	for _, face := range []string{"bridge", "named bridge", "worker", "worker after finish", "http"} {
		t.Run(face, func(t *testing.T) {
			gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
				b := c.Dial("lead").Board("")
				enqueue(t, c, &boardpb.Item{Key: "claims/edited"})
				must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "first", On: "facts/*", Post: "claims/first-"}))
				must(b.Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{}))
				inputs := func(trigger string) (items []*wirepb.ItemResult) {
					for page, err := range b.ResultPages(t.Context(), &wirepb.ResultsQuery{Pattern: "claims/" + trigger + "-*", Unfinished: true}, client.ReadOptions{}) {
						items = append(items, must(page, err).Items...)
					}
					return items
				}
				call := sessionHolding(t, c, face, inputs("first")[0].Key)
				for _, write := range []struct {
					name, on, tool string
					event          boardpb.TriggerEvent
					input          args
				}{
					{name: "append", on: "findings/*", tool: "bb_append", input: args{"key": "findings/a", "content": "x", "summary": "s"}},
					{name: "write", on: "draft", tool: "bb_write", input: args{"key": "draft", "content": "x", "summary": "s", "expected_version": 0}},
					{name: "post", on: "claims/new", tool: "bb_post", input: args{"items": []args{{"key": "claims/new", "text": "x"}}}},
					{name: "edit", on: "claims/edited", tool: "bb_steer", input: args{"action": "edit", "keys": "claims/edited", "text": "x"}},
					{"wrong", "findings/*", "bb_steer", boardpb.TriggerEvent_TRIGGER_EVENT_INVALIDATED, args{"action": "invalidate", "keys": "findings/a@1", "note": "x"}},
					{"ask", "*", "bb_send", boardpb.TriggerEvent_TRIGGER_EVENT_QUESTION, args{"to": "human", "text": "x?"}},
				} {
					must(b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: write.name, On: write.on, Event: write.event, Post: "claims/" + write.name + "-"}))
					call(write.tool, write.input)
					if items := inputs(write.name); len(items) != 1 {
						t.Errorf("%s posted %d items", write.name, len(items))
					} else {
						wantText(t, string(items[0].Input), `"depth":2,`)
					}
				}
			})
		})
	}
}

// sessionHolding returns a way to call tools in a session that has got an item.
func sessionHolding(t *testing.T, c *gatewaytest.Cluster, face, key string) func(tool string, input args) {
	var h host
	call := func(tool string, input args) { h.call(tool, input, `[^e]`) }
	switch face {
	case "http":
		call = func(tool string, input args) {
			wantText(t, post(t.Context(), c, c.URL(0)+"/mcp", "", tool, string(must(json.Marshal(input)))), `^200`)
		}
	case "bridge":
		h, _ = startBridge(t, c, "")
	case "named bridge":
		other, _ := startBridge(t, c, "ann")
		other.call("bb_claim", args{"key": key}, granted)
		h, _ = startBridge(t, c, "ann")
		return call
	default:
		bridge := bridgeFor(c, claimAsWorker(t, c, key))
		if h, _ = serveBridge(t, bridge); face == "worker after finish" {
			call("bb_finish", args{"lease": bridge.Item.String(), "action": "complete", "content": "x"})
		}
		return call
	}
	call("bb_claim", args{"key": key})
	return call
}
