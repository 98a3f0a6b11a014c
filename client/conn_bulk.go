package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"

	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// bulkLink is a separate connection to a node for attached files, so that no call waits behind them. For downloads, gRPC fits the
// bytes in flight to the speed of the link. The field window does the same for uploads.
type bulkLink struct {
	node   wirepb.AttachmentsClient
	meter  transfer.Meter
	window transfer.Window
	open   context.Context // the connection is closed when this context ends
	close  context.CancelFunc
}

// bulk returns the endpoint's connection for files, which it makes if need be.
func (e *endpoint) bulk() (*bulkLink, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.files != nil && e.files.open.Err() == nil {
		return e.files, nil
	}
	link := &bulkLink{}
	ignoreFailure := func(error, bool) {}
	conn, err := e.dial(&link.meter, ignoreFailure, grpc.WithIdleTimeout(time.Minute),
		grpc.WithReadBufferSize(256<<10), grpc.WithWriteBufferSize(256<<10),
		grpc.WithDefaultCallOptions(grpc.MaxRetryRPCBufferSize(0))) // endpoint.attempt says why
	if err != nil {
		return nil, err
	}
	link.node = wirepb.NewAttachmentsClient(conn)
	link.open, link.close = context.WithCancel(e.c.ctx)
	closeAtEnd := func() {
		<-link.open.Done()
		_ = conn.Close()
	}
	if started := e.c.start(closeAtEnd); !started { // the client is closed
		_ = conn.Close()
		return nil, ErrClosed
	}
	e.files = link
	return link, nil
}

const (
	// transferSilence is how long a connection may bring nothing before the try is given up. A healthy node sends something every
	// second.
	transferSilence = handshakeTimeout
	// transferStall is how long a stream may move no data on a connection that is alive. On a slow link, a single message can take
	// much of that time.
	transferStall = 3 * time.Minute
)

var (
	errTransferSilent  = fmt.Errorf("said nothing for %v", transferSilence)
	errTransferStalled = fmt.Errorf("moved no data for %v", transferStall)
)

// leg is one try of an upload or download on one node. A transfer has several if a node fails.
type leg struct {
	*bulkLink
	ep       *endpoint
	end      context.CancelCauseFunc
	advanced bool // the transfer got further than ever before
	flowing  bool // the node had accepted an upload, and did not hang before the end

	mu             sync.Mutex
	quiet, stalled time.Duration // for how long nothing has arrived, and no data has moved
	busy           bool          // the client is handling a message, so that time does not count against the node
}

// watch ends the leg if its node hangs. It counts ticks, so a pause of this process is not held against the node.
func (g *leg) watch(ctx context.Context) {
	const tick = time.Second
	for g.ep.c.rest(ctx, tick) == nil {
		g.mu.Lock()
		if !g.busy {
			g.quiet = min(g.quiet+tick, g.meter.Quiet()) // any byte that the meter sees ends the silence
			g.stalled += tick
		}
		if g.quiet >= transferSilence {
			g.end(errTransferSilent)
			g.close() // a firewall may have dropped just this connection
		} else if g.stalled >= transferStall {
			g.end(errTransferStalled)
		}
		g.mu.Unlock()
	}
}

// setBusy records whether the client is handling a message. moved says that the message was progress, and not only a sign of life.
func (g *leg) setBusy(busy, moved bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.busy = busy
	g.quiet = 0
	if moved {
		g.stalled = 0
	}
}
