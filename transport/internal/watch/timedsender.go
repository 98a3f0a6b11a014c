package watch

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/transport/internal/limits"
	"raftboard/transport/transfer"
)

// A timedSender sends the messages of one stream, one at a time, and notices a reader that has stopped reading.
//
// A send to such a reader blocks, and only the return of the stream's handler can end it. So a timer runs during each send, and
// the handler waits on that timer and returns when it fires.
type timedSender struct {
	sending       chan struct{} // a lock that a waiting sender can give up; it is full during a send
	send          func(*Sending) error
	stalled       *time.Timer // fires if a send takes too long
	previousBytes int         // the size of the previous message
}

func newTimedSender(send func(*Sending) error) *timedSender {
	o := &timedSender{sending: make(chan struct{}, 1), send: send, stalled: time.NewTimer(limits.SlowAfter)}
	o.stalled.Stop()
	return o
}

// put sends a message. A large message gets more time than limits.SlowAfter, so that a slow link does not count as a stall.
func (o *timedSender) put(ctx context.Context, m *Sending) error {
	select {
	case o.sending <- struct{}{}:
		defer func() { <-o.sending }()
	case <-ctx.Done():
		return ctx.Err()
	}
	size := m.bytes.Len()
	if m.bytes == nil { // the message is not encoded yet
		size = proto.Size(m.WatchResponse)
	}
	previous := o.previousBytes
	o.previousBytes = size
	// A gRPC stream blocks until the previous message has left, and an HTTP stream until this one has. The time covers the
	// larger of the two.
	o.stalled.Reset(max(limits.SlowAfter, transfer.Longest(max(previous, size))))
	defer o.stalled.Stop()
	return o.send(m)
}
