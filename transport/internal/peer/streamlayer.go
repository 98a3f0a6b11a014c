package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	wirepb "raftboard/transport/pb"
)

const (
	// maxHandshakes bounds the connections that are being greeted at one time.
	maxHandshakes = 64
	// rejectLogEvery bounds how often a rejected handshake is logged.
	rejectLogEvery = time.Second
)

// streamLayer gives Raft its connections (raft.StreamLayer). Its address is the node's
// id, and Dial takes the id of another node: configurations and vote records hold ids,
// never host and port (RAFT P27). Every connection begins with a handshake that compares
// cluster and node ids (P26), in a goroutine of its own, so that a silent caller never
// holds up Accept.
type streamLayer struct {
	streamLayerConfig
	rejects rate.Sometimes
	// rejected is the reason that was logged last; rejects.Do guards it.
	rejected struct {
		why string
		at  time.Time
	}

	greeting chan struct{} // a token for each handshake under way
	accepted chan net.Conn
	life     context.Context // ends with Close
	end      context.CancelFunc
	closing  sync.Once
	running  sync.WaitGroup

	mu   sync.Mutex
	open map[*trackedConn]struct{} // raft leaves its connections open when it stops
}

var _ raft.StreamLayer = (*streamLayer)(nil)

type streamLayerConfig struct {
	id       string
	listener net.Listener
	dial     func(ctx context.Context, addr string) (net.Conn, error)
	take     func(net.Conn) (net.Conn, error) // sets up TLS on an accepted connection, as dial does on an outgoing one
	book     *AddressBook
	hello    func() *wirepb.HelloRequest                      // who we are; To is filled in
	admit    func(*wirepb.HelloRequest) *wirepb.HelloResponse // our answer to a caller
	logger   hclog.Logger
	lost     func(id string) // told when the last connection from a peer has ended
}

func newStreamLayer(cfg streamLayerConfig) *streamLayer {
	l := &streamLayer{
		streamLayerConfig: cfg,
		rejects:           rate.Sometimes{First: 1, Interval: rejectLogEvery},
		greeting:          make(chan struct{}, maxHandshakes),
		accepted:          make(chan net.Conn),
		open:              map[*trackedConn]struct{}{},
	}
	l.life, l.end = context.WithCancel(context.Background())
	l.running.Go(l.listen)
	return l
}

// listen takes connections from the listener until Close.
func (l *streamLayer) listen() {
	for {
		conn, err := l.listener.Accept()
		if err != nil {
			select {
			case <-l.life.Done():
				return
			case <-time.After(50 * time.Millisecond): // out of descriptors, perhaps: never spin
				continue
			}
		}
		select {
		case l.greeting <- struct{}{}:
			l.running.Go(func() { l.welcome(l.track(conn)) })
		default:
			conn.Close()
			l.reject(conn, fmt.Errorf("%d handshakes are under way", maxHandshakes))
		}
	}
}

// welcome greets one caller and hands the connection to Accept.
func (l *streamLayer) welcome(raw *trackedConn) {
	defer func() { <-l.greeting }()
	var hello *wirepb.HelloRequest
	conn, err := l.take(raw)
	if err == nil {
		hello, err = welcome(conn, l.admit)
	}
	if err != nil {
		raw.Close()
		if !hungUp(err) {
			l.reject(raw, err)
		}
		return
	}
	l.book.learn(hello.Node)
	l.mu.Lock()
	raw.peer = hello.Node.Id
	l.mu.Unlock()
	select {
	case l.accepted <- conn:
	case <-l.life.Done():
		conn.Close()
	}
}

// hungUp tells whether the caller closed the connection itself. A follower does that when it connects only to check whether its
// leader's process is still running.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || platform.IsErrno(err, syscall.EPIPE, syscall.ECONNRESET)
}

// reject logs a rejected connection. It does not repeat the same reason within a minute.
func (l *streamLayer) reject(conn net.Conn, err error) {
	l.rejects.Do(func() {
		if err.Error() == l.rejected.why && time.Since(l.rejected.at) < time.Minute {
			return
		}
		l.rejected.why, l.rejected.at = err.Error(), time.Now()
		l.logger.Warn("rejected a connection to the Raft port", "from", conn.RemoteAddr(), "error", err)
	})
}

// Accept returns the next connection whose handshake is done.
func (l *streamLayer) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return conn, nil
	case <-l.life.Done():
		return nil, net.ErrClosed
	}
}

// Dial connects to the node with this id at the address the book has for it.
func (l *streamLayer) Dial(id raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if string(id) == l.id {
		return l.dialSelf()
	}
	addr, known := l.book.raftAddr(string(id))
	if !known {
		return nil, fmt.Errorf("no address is known for node %s", id)
	}
	ctx, cancel := context.WithTimeout(l.life, timeout)
	defer cancel()
	raw, err := l.dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("node %s at %s: %w", id, addr, err)
	}
	conn := l.track(raw)
	hello := l.hello()
	hello.To = string(id)
	answer, err := greet(conn, hello)
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("node %s at %s: %w", id, addr, err)
	}
	l.book.learn(answer.Node)
	return &patientConn{Conn: conn, patience: timeout}, nil
}

// dialSelf connects this node's Raft to itself. The node uses that to tell its own Raft to stand for election.
func (l *streamLayer) dialSelf() (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.accepted <- l.track(far):
		return l.track(near), nil
	case <-l.life.Done():
		return nil, errors.Join(net.ErrClosed, near.Close(), far.Close())
	}
}

// Close ends the listener and every connection, also those raft still holds.
func (l *streamLayer) Close() error {
	var err error
	l.closing.Do(func() {
		l.end()
		err = l.listener.Close()
		l.mu.Lock()
		open := l.open
		l.open = nil
		l.mu.Unlock()
		for conn := range open {
			conn.Conn.Close()
		}
		l.running.Wait()
	})
	return err
}

// Addr is the node's id.
func (l *streamLayer) Addr() net.Addr { return nodeAddr(l.id) }

type nodeAddr string

func (nodeAddr) Network() string  { return "raftboard" }
func (a nodeAddr) String() string { return string(a) }

// trackedConn is a connection that Close of the layer can find.
type trackedConn struct {
	net.Conn
	layer *streamLayer
	peer  string // the id of the node that called, once the handshake has told it; guarded by layer.mu
}

func (l *streamLayer) track(conn net.Conn) *trackedConn {
	t := &trackedConn{Conn: conn, layer: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil { // closed meanwhile
		conn.Close()
		return t
	}
	l.open[t] = struct{}{}
	return t
}

// Close reports a peer as lost if this was its last connection to this node. Raft calls Close when the peer has gone, after Raft
// has answered all requests that came on the connection.
func (c *trackedConn) Close() error {
	l := c.layer
	l.mu.Lock()
	_, open := l.open[c]
	delete(l.open, c)
	last := open && c.peer != "" && !l.hearsLocked(c.peer)
	l.mu.Unlock()
	if last {
		l.lost(c.peer)
	}
	return c.Conn.Close()
}

// sameNode tells whether two records have the same id, name and addresses.
func sameNode(a, b *boardpb.Node) bool {
	return a.GetId() == b.GetId() && a.GetName() == b.GetName() &&
		a.GetRaftAddr() == b.GetRaftAddr() && a.GetGrpcAddr() == b.GetGrpcAddr()
}
