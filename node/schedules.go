package node

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/node/schedule"
)

// dueAtOnce is how many commands for due schedules are proposed at once, and so the most that one log entry holds.
const dueAtOnce = 32

// runSchedules proposes a command for each schedule that is due, while this node leads. It needs no retry, because a schedule
// whose command fails is still due a second later.
func (n *Node) runSchedules() {
	var planner schedule.Planner
	var plannedIn uint64
	wake := time.NewTimer(time.Second)
	defer wake.Stop()
	for {
		select {
		case <-n.stop:
			return
		case <-wake.C:
		}
		term, ready := n.readyTerm()
		if term != plannedIn {
			planner, plannedIn = schedule.Planner{}, term
		}
		if ready {
			n.proposeDue(&planner)
		}
		wake.Reset(time.Second - time.Duration(n.Wall().Nanosecond())) // due times are whole seconds
	}
}

func (n *Node) proposeDue(planner *schedule.Planner) {
	var proposals errgroup.Group
	proposals.SetLimit(dueAtOnce)
	for _, c := range planner.Due(n.fsm.View(), n.Wall().UnixMilli()) {
		proposals.Go(func() error {
			ctx, cancel := context.WithTimeout(n.ctx, dutyTimeout)
			defer cancel()
			_, err := n.Propose(ctx, c)
			return err
		})
	}
	if err := proposals.Wait(); err != nil {
		n.log.Debug("the due time of a schedule has to be proposed again", "error", err)
	}
}
