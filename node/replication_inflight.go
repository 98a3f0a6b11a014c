package node

import "time"

// flyingBytesFor bounds the entries that wait for a majority. Where the last one took far longer than a round trip, the link
// or the disk is full, and more bytes would only delay the renewals behind them.
func flyingBytesFor(round, trip time.Duration) int {
	if round > 2*trip+maxPending/2 {
		return maxBatchBytes
	}
	return maxFlyingBytes
}

// Replicating returns the bytes of the entries that wait for a majority, and for how long none has got one. It returns
// zeros unless commits are slow although this node leads, has stored them, and a majority answers its heartbeats.
func (n *Node) Replicating() (bytes int, waited time.Duration) {
	p := n.proposer
	p.mu.Lock()
	bytes, waited = p.flyingBytes, time.Since(p.movedAt)
	slow := max(waited, p.round) > maxPending
	p.mu.Unlock()
	if bytes == 0 || !slow || !n.IsLeader() {
		return 0, 0
	}
	waitsForOwnDisk := n.raft.LastIndex() == n.raft.CommitIndex() // all that is stored has committed
	if waitsForOwnDisk || !n.hearsMajority() {
		return 0, 0
	}
	return bytes, waited
}
