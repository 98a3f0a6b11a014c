package cli

import (
	"context"
	"net"
	"time"
)

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// A probe finds out whether any endpoint accepts a connection. It keeps the connection to the first endpoint
// for the client, which begins there, so that the check costs no round trip.
type probe struct {
	dial  dialFunc
	first string
	// spare hands out the connection to the first endpoint once, and is then closed.
	spare  chan net.Conn
	stop   func()
	causes []error // why each endpoint failed; the slice is nil if any endpoint accepted
	// took is the time until an endpoint accepted, which is about a round trip.
	took time.Duration
}

// runProbe dials all endpoints at once, and returns as soon as one accepts or all have failed. The caller must call stop.
func runProbe(ctx context.Context, dial dialFunc, endpoints []string) *probe {
	ctx, stop := context.WithTimeout(ctx, connectWithin)
	p := &probe{dial: dial, first: First(endpoints), spare: make(chan net.Conn), stop: stop}
	began := time.Now()
	causes := make([]error, len(endpoints))
	accepted := make(chan bool, len(endpoints))
	for i, addr := range endpoints {
		go func() {
			conn, err := dial(ctx, addr)
			causes[i] = err
			accepted <- err == nil
			isFirst := i == 0
			if isFirst {
				defer close(p.spare)
			}
			if err != nil {
				return
			}
			if takenByClient := isFirst && p.offer(ctx, conn); !takenByClient {
				_ = conn.Close()
			}
		}()
	}
	for range endpoints {
		if <-accepted {
			p.took = time.Since(began)
			return p
		}
	}
	p.causes = causes
	return p
}

// offer waits until the client takes the connection in connect, or until ctx ends.
func (p *probe) offer(ctx context.Context, conn net.Conn) (taken bool) {
	select {
	case p.spare <- conn:
		return true
	case <-ctx.Done():
		return false
	}
}

// connect is the dialer of the client.
func (p *probe) connect(ctx context.Context, addr string) (net.Conn, error) {
	if addr == p.first {
		select {
		case conn, offered := <-p.spare:
			if offered {
				return conn, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return p.dial(ctx, addr)
}
