package monitor

import (
	"strings"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestWhenTheClusterNeedsANodeThatWasToldToStop(t *testing.T) {
	for _, c := range []struct {
		voters    string // in the order of their names; * marks the one that asks
		hasLeader bool
		want      need
	}{
		{"ready ready *told", true, spare},
		{"down ready ready ready *told", true, spare},
		{"down ready *told", true, needed},
		{"down ready *told", false, needed},
		{"unready ready *told", true, needed},
		{"ready *told", true, needed},
		{"down down ready ready *told", true, needed},
		{"down down *told", true, needed}, // Raft reaches them, and only the question does not
		{"down down *told", false, probablySpare},
		{"down down down unready *told", false, probablySpare},
		{"told ready *told", true, probablySpare},
		{"*told ready told", true, needed},
		{"*unready,told ready told", true, probablySpare},
		{"unready,told ready *told", true, needed},
		{"*told told down", true, probablySpare},
		{"*unready,told unready,told unready,told", false, probablySpare},
	} {
		var self *wirepb.NodeState
		var others []*wirepb.NodeState
		for i, word := range strings.Fields(c.voters) {
			n := &wirepb.NodeState{Name: string(rune('a' + i)), Ready: word != "down" && !strings.Contains(word, "unready")}
			if word == "down" {
				n.Role = "unreachable"
			}
			if strings.HasSuffix(word, "told") {
				n.ToldToStop = true
			}
			if word[0] == '*' {
				self = n
			} else {
				others = append(others, n)
			}
		}
		if got := needOf(self, others, c.hasLeader); got != c.want {
			t.Errorf("%s, leader known %v: got %d, want %d", c.voters, c.hasLeader, got, c.want)
		}
	}
}
