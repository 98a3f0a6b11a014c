package node

import "time"

// flyingBytesFor bounds the bytes of the entries that wait for a majority. round is how long the last entry took to commit, and
// trip is the network's round trip. If round is far longer than trip, the link or the disk is saturated, and more bytes would only
// delay the lease renewals behind them.
func flyingBytesFor(round, trip time.Duration) int {
	if round > 2*trip+maxPending/2 {
		return maxBatchBytes
	}
	return maxFlyingBytes
}

// Replicating describes a leader whose commits wait for a slow link. It returns the bytes of the entries that wait for a
// majority, and the time since the last of them moved on. It returns zeros unless commits are slow although this node leads, has
// stored the entries, and gets a majority's answers to its heartbeats.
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
