package egress

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"raftboard/internal/platform"
)

const (
	// usualHeadStart is enough for a direct connection within the supported distance, so such a node never depends on the proxy.
	usualHeadStart = 450 * time.Millisecond
	// redialAfter is the pause before a refused direct connection is tried again.
	redialAfter = 200 * time.Millisecond
	// LongHeadStart is enough for a direct connection to the farthest node.
	LongHeadStart = 750 * time.Millisecond
	// raceTime limits the race between the direct connection and the proxy. It lets TCP send its first packet three times.
	raceTime = 4 * time.Second
)

// A Dialer remembers which addresses it reaches directly. The zero value is ready for use.
type Dialer struct {
	// HeadStart is how long a direct connection to a new address may take before the proxy is asked too. Zero is 450 ms.
	HeadStart time.Duration

	reached sync.Map                                                 // by address: whether the last direct attempt succeeded
	network func(ctx context.Context, addr string) (net.Conn, error) // nil is TCP
}

type attempt struct {
	conn net.Conn
	err  error
}

// Dial connects to addr. If a proxy applies, it tries directly first, asks the proxy too after a head start, and takes the first
// connection that stands.
//
// The result is a *net.TCPConn, unless it goes through a proxy that itself speaks TLS. If Dial has asked a proxy in vain, the
// error is an *Error.
func (d *Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	via := proxyFor(addr)
	if via == nil {
		return d.open(ctx, addr)
	}
	ctx, cancel := context.WithTimeout(ctx, raceTime)
	defer cancel()
	headStart := cmp.Or(d.HeadStart, usualHeadStart)
	last, triedBefore := d.reached.LoadOrStore(addr, false)
	workedLastTime := last.(bool)
	// The direct connection gets a long head start if it worked last time, and none if it was tried without success.
	if workedLastTime {
		headStart = LongHeadStart
	} else if triedBefore {
		headStart = 0
	}
	askProxy := time.After(headStart)
	direct := start(ctx, func() (net.Conn, error) { return d.openDirectly(ctx, addr) })
	var tunnel <-chan attempt
	var redial <-chan time.Time
	failure := &Error{proxy: via, addr: addr}
	// Go on until one way has succeeded or both have failed. tunnel is nil until the proxy has been asked.
	for failure.direct == nil || failure.tunnel == nil {
		select {
		case <-askProxy:
			tunnel = start(ctx, func() (net.Conn, error) { return via.tunnel(ctx, addr, d.open) })
		case a := <-direct:
			if a.err == nil {
				return a.conn, nil
			}
			// If the direct way worked last time, or leads to this machine, the node has most likely stopped. Give up without
			// asking the proxy, because a proxy that hangs would delay the failover.
			if tunnel == nil && (workedLastTime || failedOnLoopback(a.err)) {
				return a.conn, a.err
			}
			failure.direct = a.err
			if tunnel == nil {
				askProxy = time.After(0)
			}
			if platform.IsErrno(a.err, syscall.ECONNREFUSED) { // the node may restart while a proxy hangs
				redial = time.After(redialAfter)
			}
		case <-redial:
			direct = start(ctx, func() (net.Conn, error) { return d.openDirectly(ctx, addr) })
		case a := <-tunnel:
			if a.err == nil {
				return a.conn, nil
			}
			failure.tunnel = a.err
		case <-ctx.Done():
			if tunnel == nil {
				return nil, ctx.Err()
			}
			failure.direct, failure.tunnel = cmp.Or(failure.direct, ctx.Err()), cmp.Or(failure.tunnel, ctx.Err())
		}
	}
	return nil, failure
}

// openDirectly records whether addr can be reached directly. It goes on even after the proxy has won the race. Some proxies grant
// every tunnel and then block or intercept it, so the next Dial must know that there is a direct way.
func (d *Dialer) openDirectly(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), raceTime)
	defer cancel()
	conn, err := d.open(ctx, addr)
	d.reached.Store(addr, err == nil)
	return conn, err
}

func (d *Dialer) open(ctx context.Context, addr string) (net.Conn, error) {
	if d.network != nil {
		return d.network(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// start connects in the background, and closes a connection that nobody has taken when ctx ends.
func start(ctx context.Context, connect func() (net.Conn, error)) <-chan attempt {
	done := make(chan attempt)
	go func() {
		conn, err := connect()
		select {
		case done <- attempt{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	return done
}

// failedOnLoopback tells whether the failed dial went to a loopback address. Names other than localhost can resolve to one.
func failedOnLoopback(err error) bool {
	if op, is := errors.AsType[*net.OpError](err); is {
		addr, is := op.Addr.(*net.TCPAddr)
		return is && addr.IP.IsLoopback()
	}
	return false
}
