package client

import (
	"sync"
	"time"

	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// express is a second connection to a node, which opens when calls on the first wait behind large values. It carries the
// renewals of leases, which would come too late on the first. It also shows that a node is alive while that node only receives.
type express struct {
	meter transfer.Meter

	mu      sync.Mutex
	session *session
	opening bool
	askedAt time.Time
}

const (
	expressPingEvery = 500 * time.Millisecond
	// expressBytes is the largest request for the express connection. A heartbeat with a larger checkpoint would hold up the others.
	expressBytes = 32 << 10
)

// urgent tells whether a request keeps leases alive, or asks what became of them.
func (r request) urgent() bool {
	cmd := r.apply.GetCommand()
	renews := cmd.GetLoopKeepalive() != nil || cmd.GetHeartbeat() != nil
	return len(r.encoded) <= expressBytes && (renews || r.read.GetEndings() != nil)
}

// expressFor returns the express session if the request should take it, and the node has accepted it. Otherwise it returns nil.
func (e *endpoint) expressFor(req request) *session {
	if !req.urgent() {
		return nil
	}
	s := e.express.current()
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	silent := !s.heard || s.stalledAt.After(s.heardAt) // the node has never answered here, or not since the session stalled
	if silent || s.ended || s.leaving != nil {
		return nil
	}
	return s
}

func (x *express) current() *session {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.session
}

// expressStallsAfter is how long the express connection may be silent before renewals return to the first connection, since a
// firewall may drop just one of the two. Renewals stay there until the express connection answers again.
const expressStallsAfter = time.Second

// alive tells whether the express connection has heard from the node lately.
func (e *endpoint) alive() bool { return e.express.meter.Quiet() < 2*firstTry }

// pingExpress has the node say something on the express connection, which it opens if need be.
func (e *endpoint) pingExpress() {
	x := &e.express
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.opening || time.Since(x.askedAt) < expressPingEvery {
		return
	}
	x.askedAt = time.Now()
	if x.session == nil {
		x.opening = e.c.start(e.runExpress)
		return
	}
	select {
	case x.session.queue <- &exchange{req: greeting()}:
	default:
	}
}

// runExpress opens the express connection, and closes it when its session ends. If it fails, renewals stay on the first one.
func (e *endpoint) runExpress() {
	x := &e.express
	set := func(s *session) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.session, x.opening = s, false
	}
	defer set(nil)
	ignoreFailure := func(error, bool) {}
	conn, err := e.newConn(&x.meter, ignoreFailure)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	if s, err := e.attempt(wirepb.NewBoardClient(conn), &x.meter, handshakeTimeout); err == nil {
		set(s)
		<-s.done
	}
}

func (s *session) isExpress() bool { return s.meter == &s.ep.express.meter }
