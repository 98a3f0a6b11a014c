package monitor

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

const (
	scrubLookEvery = time.Minute
	// A scrub writes a snapshot and reads it back, so a larger state gets more time.
	scrubOverdueAfter, scrubOverduePerGiB = 15 * time.Minute, 5 * time.Minute
)

// scrubWatch notices a scrub that neither ends nor fails, as on a disk that hangs.
type scrubWatch struct{ owed atomic.Pointer[owedScrub] }

// owedScrub is the oldest scrub point that the node has not reached.
type owedScrub struct {
	point uint64
	since time.Time
}

func (w *scrubWatch) look(scrubbed, point uint64) {
	switch owed := w.owed.Load(); {
	case scrubbed >= point:
		w.owed.Store(nil)
	case owed == nil || scrubbed >= owed.point: // later erasures must not hide that an earlier one still waits
		w.owed.Store(&owedScrub{point, time.Now()})
	}
}

// overdue returns the failure of a scrub that takes too long, or "".
func (w *scrubWatch) overdue(scrubbed, stateBytes uint64) string {
	owed := w.owed.Load()
	if owed == nil || scrubbed >= owed.point {
		return ""
	}
	waited := time.Since(owed.since)
	if waited <= scrubOverdueAfter+time.Duration(stateBytes>>30)*scrubOverduePerGiB {
		return ""
	}
	return fmt.Sprintf("it is overdue, and has not finished after %d minutes: check the node's log, and that its volume responds", waited/time.Minute)
}

// WatchScrubs lets the status tell of an overdue scrub, until ctx ends.
func (s *Monitor) WatchScrubs(ctx context.Context, n *node.Node) {
	for concurrent.Sleep(ctx, scrubLookEvery) == nil {
		s.scrubs.look(n.ScrubState().Index, n.View().Cluster().ScrubIndex)
	}
}

// scrubState is nil for a node that belongs to no cluster yet.
func (s *Monitor) scrubState() *wirepb.ScrubState {
	n := s.Member.Node.Load()
	if n == nil {
		return nil
	}
	own := n.ScrubState()
	view := n.View() // taken second, so that it knows of all files that were erased up to the scrub
	state := &wirepb.ScrubState{Index: own.Index, Scrubs: own.Count, Failure: own.Failure, Attachments: view.ErasedFiles()}
	if view.Applied() < own.Index { // the node is replaying its log
		state.Index = view.Applied()
	}
	if !own.At.IsZero() {
		state.WallMs = own.At.UnixMilli()
	}
	if state.Failure == "" {
		state.Failure = s.scrubs.overdue(own.Index, view.StateBytes())
	}
	return state
}

// scrubWarnings names the nodes whose scrub has failed or is overdue. As with backups, only the status of the whole cluster has
// these warnings, because restarting a node that fails its health check would not help.
func scrubWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if failure := n.GetScrub().GetFailure(); failure != "" {
			warnings = append(warnings, "node "+n.Name+" may still hold erased text, because its scrub failed: "+failure)
		}
	}
	return warnings
}
