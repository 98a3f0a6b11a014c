package watch

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/internal/network/transfer"
	"raftboard/transport/internal/limits"
)

// outlet is a stream that takes one message after the other, and a timer that runs while it takes one.
type outlet struct {
	turn chan struct{} // holds one while a message is taken
	send func(*Sending) error
	slow *time.Timer
	last int // bytes of the message before, which the stream must get rid of before it takes another
}

func newOutlet(send func(*Sending) error) *outlet {
	o := &outlet{turn: make(chan struct{}, 1), send: send, slow: time.NewTimer(limits.SlowAfter)}
	o.slow.Stop()
	return o
}

func (o *outlet) put(ctx context.Context, m *Sending) error {
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	before := o.last
	if o.last = m.bytes.Len(); m.bytes == nil {
		o.last = proto.Size(m.WatchResponse)
	}
	o.slow.Reset(max(limits.SlowAfter, transfer.Longest(max(before, o.last)))) // an HTTP stream writes this one before it returns
	defer o.slow.Stop()
	return o.send(m)
}
