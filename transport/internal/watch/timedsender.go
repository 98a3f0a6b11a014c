package watch

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/internal/network/transfer"
	"raftboard/transport/internal/limits"
)

// timedSender is a stream that takes one message after the other, and a timer that runs while it takes one.
type timedSender struct {
	sending       chan struct{} // holds one while a message is taken
	send          func(*Sending) error
	stalled       *time.Timer
	previousBytes int // bytes of the message before, which the stream must get rid of before it takes another
}

func newTimedSender(send func(*Sending) error) *timedSender {
	o := &timedSender{sending: make(chan struct{}, 1), send: send, stalled: time.NewTimer(limits.SlowAfter)}
	o.stalled.Stop()
	return o
}

func (o *timedSender) put(ctx context.Context, m *Sending) error {
	select {
	case o.sending <- struct{}{}:
		defer func() { <-o.sending }()
	case <-ctx.Done():
		return ctx.Err()
	}
	previous := o.previousBytes
	if o.previousBytes = m.bytes.Len(); m.bytes == nil {
		o.previousBytes = proto.Size(m.WatchResponse)
	}
	o.stalled.Reset(max(limits.SlowAfter, transfer.Longest(max(previous, o.previousBytes)))) // an HTTP stream writes this one before it returns
	defer o.stalled.Stop()
	return o.send(m)
}
