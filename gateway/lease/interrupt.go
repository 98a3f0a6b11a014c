package lease

import (
	"context"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/internal/concurrent"
	"raftboard/transport/inprocess"
)

type interruptKey struct{}

// WithInterrupt makes a claim that waits under the returned context stop waiting once signal is
// closed. The claim then has the outcome cancelled. Unlike the end of the context, the signal does
// not undo a grant that came first: the caller gets that grant.
func WithInterrupt(ctx context.Context, signal <-chan struct{}) context.Context {
	return context.WithValue(ctx, interruptKey{}, signal)
}

// Interrupt returns the signal that WithInterrupt set, or nil.
func Interrupt(ctx context.Context) <-chan struct{} {
	signal, _ := ctx.Value(interruptKey{}).(<-chan struct{})
	return signal
}

// CancelOnInterrupt ends the wait of the command with this loop and idempotency key when the context's signal comes.
// The command's own answer tells what became of it. Call stop once that answer has arrived.
func CancelOnInterrupt(ctx context.Context, b *client.Board, loop, key string) (stop func()) {
	signal := Interrupt(ctx)
	if signal == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(inprocess.Patient(ctx))
	var cancelling sync.WaitGroup
	cancelling.Go(func() {
		select {
		case <-signal:
		case <-ctx.Done():
			return
		}
		// The cancellation may overtake the command. The board then knows no such wait and refuses, so this tries again.
		for delay := 5 * time.Millisecond; ; delay = min(2*delay, time.Second) {
			_, err := send(ctx, b, loop, "", cancelWait(key)) // "" gives each try a new idempotency key of its own
			if err == nil || concurrent.Sleep(ctx, delay) != nil {
				return
			}
		}
	})
	return func() { cancel(); cancelling.Wait() }
}

func interrupted(ctx context.Context) bool { return concurrent.Closed(Interrupt(ctx)) }
