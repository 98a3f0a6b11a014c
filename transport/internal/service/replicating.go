package service

import (
	"context"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/internal/transfer"
	"raftboard/node"
)

// Replicating tells whether a thin link to its majority explains why a leader's commands wait. Their timeouts should
// wait too, because a caller that gave up would put another copy into the log.
func Replicating(n *node.Node) bool {
	if n == nil {
		return false
	}
	bytes, waited := n.Replicating()
	return bytes >= 2*transfer.LeastRate && waited < transfer.Longest(bytes)
}

// excuseReplication keeps the deadline of ctx a second away while the node is Replicating, until stop is called.
func excuseReplication(ctx context.Context, n *node.Node) (stop func()) {
	stopped := make(chan struct{})
	late := time.AfterFunc(transfer.Step, func() {
		for ctx.Err() == nil && !concurrent.Closed(stopped) {
			if deadline, _ := ctx.Deadline(); time.Until(deadline) < time.Second && Replicating(n) {
				transfer.Excuse(ctx)
			}
			select {
			case <-time.After(transfer.Step / 2):
			case <-stopped:
			}
		}
	})
	return func() { late.Stop(); close(stopped) }
}
