package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"

	"raftboard/transport/egress"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// connectTimeout bounds one attempt to reach a node. It is far below the time of a call,
// so that an address which swallows packets costs a call one try and not its life.
const connectTimeout = 2 * time.Second

// handshakeTimeout bounds the making of a connection. That goes on after a call has given up, because over a long
// or full link it can take more than connectTimeout.
const handshakeTimeout = 6 * time.Second

// pingEvery and pingTimeout: a path that went silent is noticed within their sum. The
// server allows a ping each 10 s.
const (
	pingEvery   = 20 * time.Second
	pingTimeout = 5 * time.Second
)

// connection is a *grpc.ClientConn, or its counterpart inside a node.
type connection interface {
	grpc.ClientConnInterface
	Connect()
	GetState() connectivity.State
	WaitForStateChange(context.Context, connectivity.State) bool
	Close() error
}

// endpoint is one node's address: its connection, and the session on it while one is open.
type endpoint struct {
	c      *Client
	addr   string
	conn   connection
	board  wirepb.BoardClient
	health health // guarded by router.mu

	meter   transfer.Meter // of conn
	express express

	reported atomic.Int32 // what Config.OnState last heard

	lastReport atomic.Pointer[chan struct{}] // closed when the newest reserved report is delivered
	proxied    atomic.Bool                   // an HTTP/2 proxy has answered here

	configured bool // in the Config: never given up
	member     bool // in the newest list of members; guarded by router.mu

	mu      sync.Mutex
	current *session
	files   *bulkLink     // nil until the first transfer
	opening chan struct{} // closed when the attempt under way is over; nil: none
	failure error         // of the last attempt
	dialed  error         // why the last dial or handshake failed
	barred  bool          // it was a handshake, and no session stood since
	open    int           // sessions, watches and unary calls under way
	retired bool          // given up: the connection is closed

	joining  turn
	together *watches // where the next watch goes on; of who has that turn
}

// receiveWindow is how many unread bytes the client takes on a stream or connection. It is fixed, because gRPC
// otherwise measures the link with a ping after almost every message, which doubles the packets of a call.
// A larger one would make each watch that nobody reads hold more memory.
const receiveWindow = 512 << 10

func newEndpoint(c *Client, addr string) (*endpoint, error) {
	e := &endpoint{c: c, addr: addr, joining: newTurn()}
	failed := func(err error, barred bool) {
		if !e.configured {
			err = egress.ExplainHandshake(err)
		}
		e.mu.Lock()
		e.dialed, e.barred = err, barred
		e.mu.Unlock()
	}
	conn, err := e.newConn(&e.meter, failed)
	if err != nil {
		return nil, err
	}
	e.conn, e.board = conn, wirepb.NewBoardClient(conn)
	return e, nil
}

// newConn makes a connection to the endpoint's address. failed is told why a dial or a handshake has failed.
func (e *endpoint) newConn(meter *transfer.Meter, failed func(err error, barred bool)) (*grpc.ClientConn, error) {
	return e.dial(meter, failed, grpc.WithStaticStreamWindowSize(receiveWindow), grpc.WithStaticConnWindowSize(receiveWindow))
}

func (e *endpoint) dial(meter *transfer.Meter, failed func(err error, barred bool), opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	c, addr := e.c, e.addr
	return grpc.NewClient("passthrough:///"+url.PathEscape(addr), append(opts, // an IPv6 zone has a %
		grpc.WithTransportCredentials(meter.Under(e.transportCredentials(func(err error) { failed(err, true) }))),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			nc, err := c.cfg.Dialer(ctx, addr)
			if err != nil {
				failed(err, false)
			} else if e.configured && leavesMachine(addr, nc) {
				c.routes.elsewhere.Store(true)
			}
			return nc, err
		}),
		c.tokens().option(),
		grpc.WithUnaryInterceptor(c.checkUnary),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(), // retries live in do.go alone
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           grpcbackoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: handshakeTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingEvery, Timeout: pingTimeout}),
	)...)
}

// enter counts a stream or a call in, under which the connection is not given up; exit
// counts it out. It fails once the endpoint is given up, before anything was done.
func (e *endpoint) enter() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.retired {
		return errRetired
	}
	e.open++
	return nil
}

func (e *endpoint) exit() {
	e.mu.Lock()
	e.open--
	e.mu.Unlock()
}

// retire gives the endpoint up, unless something is under way on it; a session on which
// nobody waits for anything is nothing.
func (e *endpoint) retire() bool {
	if s := e.express.current(); s != nil {
		s.leave(errRetired) // the next list of members finds it gone
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	busy := e.open
	if s := e.current; s != nil && !s.over() && busy == 1 && s.leave(errRetired) {
		busy = 0
	}
	if e.opening != nil || busy > 0 {
		return false
	}
	e.retired = true
	if e.files != nil {
		e.files.close()
	}
	closing := func() { e.conn.Close() } // it says farewell, which takes long where nobody listens
	if !e.c.start(closing) {
		closing()
	}
	return true
}

// connected says whether the connection stands.
func (e *endpoint) connected() bool { return e.conn.GetState() == connectivity.Ready }

// errRetired is the end of an endpoint whose node is in the cluster no more.
var errRetired = errors.New("the node is no member any more")

// connect waits until the connection stands, for callers that must know that a failure
// before that did nothing. It gives up when one attempt failed, or when ctx ends.
func (e *endpoint) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	e.conn.Connect()
	for {
		state := e.conn.GetState()
		switch state {
		case connectivity.Ready:
			return nil
		case connectivity.Shutdown:
			return ErrClosed
		case connectivity.TransientFailure:
			return e.dialError()
		}
		if !e.conn.WaitForStateChange(ctx, state) {
			return errConnect
		}
	}
}

// session gives the open session, or waits for one until ctx ends, at most d. The attempt itself
// goes on for connectTimeout whatever its callers do: the next one profits from it.
func (e *endpoint) session(ctx context.Context, d time.Duration) (*session, error) {
	e.mu.Lock()
	s := e.current
	e.mu.Unlock()
	if s != nil && !s.over() { // and so e is not retired
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for {
		e.mu.Lock()
		if e.retired {
			e.mu.Unlock()
			return nil, errRetired
		}
		if s := e.current; s != nil && !s.over() {
			e.mu.Unlock()
			return s, nil
		}
		e.current = nil
		wait := e.opening
		mine := wait == nil
		if mine {
			wait = make(chan struct{})
			e.opening = wait
			if !e.c.start(e.begin) {
				e.opening = nil
				e.mu.Unlock()
				return nil, ErrClosed
			}
		}
		e.mu.Unlock()
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, errConnect
		}
		e.mu.Lock()
		s, failure := e.current, e.failure
		e.mu.Unlock()
		if s == nil && failure != nil {
			return nil, failure
		}
	}
}

// errConnect is an attempt that led to nothing in its time: perhaps packets are swallowed.
var errConnect = fmt.Errorf("did not answer within %v", connectTimeout)

// begin makes one attempt to open a session and wakes those who wait for it.
func (e *endpoint) begin() {
	s, err := e.attempt(e.board, &e.meter, connectTimeout)
	if err == nil {
		e.reported.Store(reportedUp)
		report := e.reserveReport(StateConnected)
		defer report(nil)
	}
	e.mu.Lock()
	if e.current, e.failure = s, err; err == nil {
		e.barred = false
	}
	close(e.opening)
	e.opening = nil
	e.mu.Unlock()
}

// greeting asks a node to forget a call that there is not. All it does is say what we take, and the node answers in kind.
func greeting() *wirepb.SessionRequest {
	return &wirepb.SessionRequest{Packs: true, Call: &wirepb.SessionRequest_Cancel{Cancel: &wirepb.Cancel{}}}
}

func (e *endpoint) attempt(board wirepb.BoardClient, meter *transfer.Meter, within time.Duration) (*session, error) {
	token, err := e.c.tokens().current()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(e.c.ctx)
	timer := time.AfterFunc(within, cancel)
	// gRPC opens a stream that a node refused again by itself, and holds the stream's lock until it
	// is connected: whoever sends meanwhile waits for that lock, whatever its own time. A stream
	// that nothing is kept of for that, and that something was sent on, is never opened again.
	stream, err := board.Session(ctx, grpc.MaxRetryRPCBufferSize(0))
	if err == nil {
		_ = stream.Send(greeting()) // receive learns why not
	}
	inTime := timer.Stop()
	if err == nil && inTime {
		s := newSession(e, stream, cancel)
		s.token, s.meter = token, meter
		e.c.usedToken.Store(token)
		_ = e.enter() // an attempt under way keeps the endpoint; session.end is the exit
		if e.c.start(s.send) && e.c.start(s.receive) {
			return s, nil
		}
	}
	cancel()
	switch {
	case e.c.ctx.Err() != nil:
		return nil, ErrClosed
	case !inTime:
		return nil, errConnect
	}
	why := fromStatus(err).Result.Message
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.barred && !e.connected() {
		return nil, e.dialed // gRPC may only say that a pipe broke
	}
	return nil, errors.New(why)
}

// drop forgets a session that ended or is about to; the next call opens another.
func (e *endpoint) drop(s *session) {
	e.mu.Lock()
	if e.current == s {
		e.current = nil
	}
	e.mu.Unlock()
}
