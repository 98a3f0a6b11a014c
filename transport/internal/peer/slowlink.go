package peer

import (
	"net"
	"slices"
	"time"

	"raftboard/internal/network/transfer"
)

// slowForward is how long a forwarded command may take before it counts as a transfer.
const slowForward = 500 * time.Millisecond

// Transferring tells whether commands are late because the link to the leader is full, and it is making progress.
// Their timeouts should wait for that: a caller that gave up would send the same bytes again.
func (f *Forwarder) Transferring() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.lookedAt) >= transfer.Step/2 { // thousands of callers may ask
		s := f.current[forCommands]
		f.lookedAt, f.transferring = time.Now(), s != nil && !f.leaderless && s.transferring()
	}
	return f.transferring
}

func (s *forwardStream) transferring() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.pending {
		if call.transfer.Age() >= slowForward && call.transfer.Progressing(fenceTry, true) { // Raft says that the leader is alive
			return true
		}
	}
	return false
}

// patientConn is a connection on which raft sends. Raft gives each request a fixed time, in which a thin link cannot carry
// a large one. So the deadline moves with each piece that the link has taken. One goroutine writes and sets its deadline.
type patientConn struct {
	net.Conn
	patience time.Duration
	deadline time.Time
}

const pieceBytes = 64 << 10

func (c *patientConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

func (c *patientConn) Write(b []byte) (written int, err error) {
	if len(b) <= pieceBytes {
		return c.Conn.Write(b)
	}
	for piece := range slices.Chunk(b, pieceBytes) {
		n, err := c.Conn.Write(piece)
		if later := time.Now().Add(c.patience); err == nil && later.After(c.deadline) {
			err = c.SetDeadline(later)
		}
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}
