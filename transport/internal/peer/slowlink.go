package peer

import (
	"net"
	"slices"
	"time"

	"raftboard/transport/transfer"
)

// slowForward is how long a forwarded command may take before it counts as a transfer.
const slowForward = 500 * time.Millisecond

// Transferring tells whether commands are late because the link to the leader is full, although it is still moving their bytes.
// Their timeouts should then be extended, because a caller that gave up would send the same bytes again.
func (f *Forwarder) Transferring() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	// Thousands of callers may ask, so the answer is cached for a short time.
	if time.Since(f.lookedAt) >= transfer.Step/2 {
		s := f.current[forCommands]
		f.lookedAt = time.Now()
		f.transferring = s != nil && !f.leaderless && s.transferring()
	}
	return f.transferring
}

func (s *forwardStream) transferring() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	const leaderIsAlive = true // Raft reports that
	for _, call := range s.pending {
		// fenceTry is the usual timeout of one call to the leader.
		if call.transfer.Age() >= slowForward && call.transfer.Progressing(fenceTry, leaderIsAlive) {
			return true
		}
	}
	return false
}

// patientConn is a connection on which raft sends. Raft gives each request a fixed time, in which a slow link cannot carry a large
// request. So Write sends in pieces, and extends the deadline after each piece. The fields need no lock, because the same
// goroutine writes and sets the deadline.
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
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
