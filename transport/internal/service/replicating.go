package service

import (
	"raftboard/node"
	"raftboard/transport/transfer"
)

// Replicating tells whether a leader's commands are late because a slow link to its majority is still carrying them. Their
// timeouts should then be extended, because a caller that gave up would put another copy into the log.
func Replicating(n *node.Node) bool {
	if n == nil {
		return false
	}
	bytes, waited := n.Replicating()
	// bytes is the size of the entries that wait for a majority. The link explains the delay if they are at least two seconds'
	// worth at the lowest accepted rate, and have not waited longer than that rate allows.
	return bytes >= 2*transfer.LeastRate && waited < transfer.Longest(bytes)
}
