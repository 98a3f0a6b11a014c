package monitor

import (
	"context"
	"slices"
	"strings"
	"time"

	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// A node that is told to stop can wait until the cluster can spare its vote. This file decides when that is.

const (
	// toldToStopNote is appended to the status note of a node that waits in AwaitSpare.
	toldToStopNote = "was told to stop"

	spareEvery = 500 * time.Millisecond
	// spareSettle is how long a node must have been probablySpare before it stops. That is longer than an election, a lost call,
	// or the decision of another node that stops at the same time.
	spareSettle = 5 * time.Second
)

// need is how much the cluster depends on the vote of a node that was told to stop.
type need int

const (
	needed        need = iota
	probablySpare      // the node may stop if this lasts for spareSettle
	spare
)

// AwaitSpare returns when the cluster would keep its majority without this node, or when ctx ends. If it has to wait, it first
// calls the function waits, once.
func (s *Monitor) AwaitSpare(ctx context.Context, waits func()) {
	s.toldToStop.Store(true)
	lastNeeded := time.Now()
	for first := true; ; first = false {
		switch s.need(ctx) {
		case spare:
			return
		case needed:
			lastNeeded = time.Now()
		case probablySpare:
			if time.Since(lastNeeded) >= spareSettle {
				return
			}
		}
		if first {
			waits()
		}
		if concurrent.Sleep(ctx, spareEvery) != nil {
			return
		}
	}
}

func (s *Monitor) need(ctx context.Context) need {
	n := s.Member.Node.Load()
	if n == nil {
		return spare
	}
	before := n.Status()
	voters := before.Voters
	if len(voters) == 1 || !slices.Contains(voters, s.Member.Self.Id) { // a lone voter would wait for ever
		return spare
	}
	states := s.AskStates(ctx, voters)
	i := slices.IndexFunc(states, func(n *wirepb.NodeState) bool { return n.Id == s.Member.Self.Id })
	self, q := states[i], s.quorumOf(n, before, states)
	others := slices.Delete(slices.Clone(states), i, i+1)
	// A voter cannot stand in for this node if it lags, or if it reaches no voter but this one. Count it as not ready.
	for _, a := range others {
		linked := func(b *wirepb.NodeState) bool { return a != b && !blocked(a, b) && !blocked(b, a) }
		reachesAnother := len(others) == 1 || slices.ContainsFunc(others, linked)
		a.Ready = a.Ready && !q.lags(a) && reachesAnother
	}
	return needOf(self, others, s.Member.Leader() != nil)
}

// needOf judges by the states of the other voters.
func needOf(self *wirepb.NodeState, others []*wirepb.NodeState, hasLeader bool) need {
	var answering, stopping, staying, stoppingLater int
	for _, n := range others {
		if n.Role == "unreachable" {
			continue
		}
		answering++
		if n.ToldToStop {
			stopping++
		}
		switch {
		case !n.Ready:
		case !n.ToldToStop:
			staying++
		// Both nodes were told to stop, and they would wait for each other without an order. So this node stops first if it is
		// not ready, or if its name is the greater one.
		case !self.Ready || n.Name < self.Name:
			stoppingLater++
		}
	}
	switch majority := (len(others)+1)/2 + 1; {
	case staying >= majority:
		return spare
	case staying+stoppingLater >= majority,
		stopping > 0 && stopping == answering, // somebody stops the whole cluster
		answering+1 < majority && !hasLeader:  // the majority is already lost, and a wait would only delay the repair
		return probablySpare
	}
	return needed
}

// withStopNote adds to this node's note that it was told to stop, if it was.
func (s *Monitor) withStopNote(note string) string {
	if !s.toldToStop.Load() {
		return note
	}
	return strings.TrimPrefix(note+"; "+toldToStopNote, "; ")
}

// stopWarnings names the nodes that wait in AwaitSpare.
func stopWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if n.Ready && n.ToldToStop {
			warnings = append(warnings, "node "+n.Name+" "+toldToStopNote+", and waits until the cluster can do without its vote: "+
				"repair the voters that are not ready, or add a third voter if there are only two")
		}
	}
	return warnings
}
