//go:build long

package sim_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/jepsen/history"
)

// lastShown is the last operation of a kind that showed something.
func lastShown(t *testing.T, h *history.History, kind history.Kind) *history.Op {
	t.Helper()
	return lastOp(t, h, func(o *history.Op) bool {
		shown := len(o.Result.Value) > 20 || len(o.Result.Standings) > 0 || len(o.Result.Seen) > 0 && len(o.Result.Seen[0].Items) > 2
		return o.Kind == kind && o.Outcome == history.OK && !o.Result.Replayed && shown
	})
}

func TestNobodyOverwritesAFileUnseenWhenTheLeaderDies(t *testing.T) {
	t.Parallel()
	testLoad(t, "files", 2, 9*time.Second, []spoilt{
		{"a view lost a byte", "E2", func(t *testing.T, h *history.History) {
			op := lastShown(t, h, history.FileView)
			op.Result.Value = op.Result.Value[1:]
		}},
		{"a log lost its text", "E3", func(t *testing.T, h *history.History) {
			lastOp(t, h, func(o *history.Op) bool {
				return o.Kind == history.FileView && o.Outcome == history.OK && strings.Contains(o.Args.Place, "/logs/") && o.Result.Value != ""
			}).Result.Value = ""
		}},
		{"a loop's view was never applied", "E4", func(t *testing.T, h *history.History) {
			wrote := lastOp(t, h, func(o *history.Op) bool { return o.Kind == history.FileInsert && o.Outcome == history.OK })
			everywhere(h, func(a *history.Applied) bool { return a.Command.CallId == wrote.CallID() }, func(a *history.Applied) {
				a.Command, a.ResultHash = proto.CloneOf(a.Command), "changed"
				a.Command.Loop = "l-nobody"
			})
		}},
		{"a view shows the past", "E5", func(t *testing.T, h *history.History) { lastShown(t, h, history.FileView).Result.Rev = 1 }},
	})
}

func TestNothingSaidIsLostOrDoubledWhenTheLeaderDies(t *testing.T) {
	t.Parallel()
	testLoad(t, "transcript", 2, 9*time.Second, []spoilt{
		{"a number is given twice", "U1", func(t *testing.T, h *history.History) {
			said := lastOp(t, h, func(o *history.Op) bool { return o.Kind == history.Say && o.Outcome == history.OK })
			everywhere(h, func(a *history.Applied) bool { return a.Command.CallId == said.CallID() }, func(a *history.Applied) {
				a.Result, a.ResultHash = proto.CloneOf(a.Result), "changed"
				a.Result.Version--
			})
		}},
		{"a read lacks its newest message", "U3", func(t *testing.T, h *history.History) {
			seen := lastShown(t, h, history.Project).Result.Seen
			seen[0].Items, seen[0].Versions = seen[0].Items[:2], seen[0].Versions[:2]
		}},
		{"a topic has another weight", "U4", func(t *testing.T, h *history.History) {
			lastShown(t, h, history.Standings).Result.Standings[0].Weight++
		}},
		{"a delta shows one message less", "U5", func(t *testing.T, h *history.History) {
			op := lastOp(t, h, func(o *history.Op) bool {
				return o.Kind == history.Delta && len(o.Result.Seen) > 0 && len(o.Result.Seen[0].Items) > 0
			})
			op.Result.Seen = nil
		}},
		{"a read shows the past", "U6", func(t *testing.T, h *history.History) { lastShown(t, h, history.Project).Result.Rev = 1 }},
	})
}
