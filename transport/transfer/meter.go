package transfer

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
)

const (
	// LeastRate is the number of bytes a second below which a transfer counts as stuck.
	LeastRate = 16 << 10
	// Step is how often a call that has outlasted its timeout looks at its connection again.
	Step = 250 * time.Millisecond

	// A node confirms what it receives only in pieces of confirmedBytes, a quarter of its gRPC window. So it is silent for a
	// while during an upload. Progressing allows for the time that such a piece takes at likelyRate, or at LeastRate if the node
	// is known to be alive.
	confirmedBytes = 256 << 10
	likelyRate     = 128 << 10
)

// Meter counts the traffic of the connections to one address. The zero value is ready for use.
type Meter struct {
	moved      atomic.Int64
	unanswered atomic.Int64 // bytes of requests
	heardAt    atomic.Pointer[time.Time]
}

// Call is one request and its answer.
type Call struct {
	meter       *Meter
	began       time.Time
	size, start int64
}

// Begin notes a request of so many bytes. End must follow.
func (m *Meter) Begin(size int) Call {
	// start is the count of moved bytes from which this call's traffic is measured. It is set back by all unanswered requests,
	// because those may be in the socket already, and still have to cross the link.
	return Call{meter: m, began: time.Now(), size: int64(size), start: m.moved.Load() - m.unanswered.Add(int64(size))}
}

// End notes that nobody waits for the answer any more.
func (c Call) End() { c.meter.unanswered.Add(-c.size) }

// Age is the time since Begin.
func (c Call) Age() time.Duration { return time.Since(c.began) }

// Crowded tells whether the call has shared its connection with enough bytes to fill a thin link.
func (c Call) Crowded() bool { return c.meter.moved.Load()-c.start >= 2*LeastRate }

// Progressing tells whether the bytes on the connection explain why the call has outlasted its timeout, and are
// still moving. With alive, the caller knows by other means that the other side runs.
func (c Call) Progressing(timeout time.Duration, alive bool) bool {
	rate := int64(likelyRate)
	if alive {
		rate = LeastRate
	}
	m, age := c.meter, c.Age()
	// Three things must hold: the link has carried much, those bytes explain the call's age at LeastRate, and the other side has
	// not been silent for longer than one unconfirmed piece may take.
	return c.Crowded() && age < timeout+timeFor(m.moved.Load()-c.start, LeastRate) &&
		min(age, m.Quiet()) < timeout+timeFor(min(m.unanswered.Load(), confirmedBytes), rate)
}

// Longest is how long so many bytes may take.
func Longest(bytes int) time.Duration { return timeFor(int64(bytes), LeastRate) }

func timeFor(bytes, rate int64) time.Duration {
	return time.Duration(bytes) * (time.Second / time.Duration(rate))
}

// Quiet is for how long nothing has arrived.
func (m *Meter) Quiet() time.Duration {
	if at := m.heardAt.Load(); at != nil {
		return time.Since(*at)
	}
	return time.Since(time.Time{})
}

// Discount subtracts bytes that belong to no call from the count.
func (m *Meter) Discount(bytes int) { m.moved.Add(-int64(bytes)) }

// Under returns credentials whose connections the meter counts. A dialer could not do that, because gRPC sets the
// options of a socket only if it gets the plain TCP connection.
func (m *Meter) Under(inner credentials.TransportCredentials) credentials.TransportCredentials {
	return meteredCredentials{inner, m}
}

type meteredCredentials struct {
	credentials.TransportCredentials
	meter *Meter
}

func (c meteredCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.TransportCredentials.ClientHandshake(ctx, authority, meteredConn{raw, c.meter})
}

func (c meteredCredentials) Clone() credentials.TransportCredentials {
	return c.meter.Under(c.TransportCredentials.Clone())
}

type meteredConn struct {
	net.Conn
	meter *Meter
}

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.meter.moved.Add(int64(n))
		c.meter.heardAt.Store(new(time.Now()))
	}
	return n, err
}

func (c meteredConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.meter.moved.Add(int64(n))
	return n, err
}
