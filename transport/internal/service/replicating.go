package service

import (
	"raftboard/internal/network/transfer"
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
