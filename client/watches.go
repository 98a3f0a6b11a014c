package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// watches is the stream to one node on which the watches of this client go on together, once each has
// caught up on a stream of its own. One goroutine reads it and gives every message to those it is for.
// It waits for no consumer: one that falls behind leaves, and catches up by itself.
type watches struct {
	ep      *endpoint
	token   string // that it was opened with
	stream  wirepb.Board_WatchesClient
	cancel  context.CancelCauseFunc
	sending turn

	mu     sync.Mutex
	of     map[uint32]*seat // nil: it is over
	lastID uint32
}

// seat is the place of one watch. While it has one, the goroutine that reads the stream moves its cursor.
type seat struct {
	w    *Watch
	left chan error // why it has none any more; holds one
}

// turn is a lock for what may take long: who waits for it can give up.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t turn) tryTake() bool {
	select {
	case t <- struct{}{}:
		return true
	default:
		return false
	}
}

func (t turn) give() { <-t }

// errBehind ends the part of a watch among others: its consumer has no room.
var errBehind = errors.New("the consumer is behind")

// together has a watch that has caught up go on among the others at that node, until it cannot.
func (w *Watch) together(ep *endpoint, token string) error {
	all, id, left, err := ep.join(w, token)
	if err != nil {
		return err
	}
	defer all.leave(id)
	select {
	case err = <-left:
	case <-w.ctx.Done():
		err = w.gone()
	}
	var e *Error
	if errors.As(err, &e) && e.Result.Code == boardpb.Code_CODE_LIMIT_REQUESTS {
		w.alone = ep
	}
	return err
}

// join gives a watch its seat, on a stream that is opened for the first.
func (e *endpoint) join(w *Watch, token string) (all *watches, id uint32, left chan error, err error) {
	if err := e.joining.take(w.ctx); err != nil {
		return nil, 0, nil, err
	}
	defer e.joining.give()
	request := w.request()
	if all = e.together; all != nil && all.token == token {
		if id, left = all.enter(w); left != nil {
			all.send(w.ctx, &wirepb.WatchesRequest{Id: id, Watch: request})
			return all, id, left, nil
		}
	}
	ctx, cancel := context.WithCancelCause(e.c.ctx)
	late := time.AfterFunc(connectTimeout, func() { cancel(errConnect) })
	stream, err := e.board.Watches(ctx, grpc.MaxRetryRPCBufferSize(0)) // see attempt
	if !late.Stop() || err != nil {
		defer cancel(nil)
		return nil, 0, nil, e.broke(ctx, err)
	}
	all = &watches{ep: e, token: token, stream: stream, cancel: cancel, sending: newTurn(), of: map[uint32]*seat{}}
	id, left = all.enter(w)
	all.send(w.ctx, &wirepb.WatchesRequest{Id: id, Watch: request})
	if !e.c.start(func() { all.receive(ctx) }) {
		cancel(nil)
		return nil, 0, nil, ErrClosed
	}
	e.together = all
	return all, id, left, nil
}

// enter gives a watch a seat; left is nil if the stream is over.
func (a *watches) enter(w *Watch) (id uint32, left chan error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.of == nil {
		return 0, nil
	}
	a.lastID++
	left = make(chan error, 1)
	a.of[a.lastID] = &seat{w, left}
	return a.lastID, left
}

// leave takes the seat of a watch away if it still has one. The last one ends the stream.
func (a *watches) leave(id uint32) {
	a.mu.Lock()
	over := a.of == nil
	delete(a.of, id)
	last := !over && len(a.of) == 0
	if last {
		a.of = nil
	}
	a.mu.Unlock()
	switch {
	case last:
		a.cancel(nil)
	case !over:
		a.send(a.ep.c.ctx, &wirepb.WatchesRequest{Id: id})
	}
}

// send writes to the stream. If that fails, receive tells everybody why.
func (a *watches) send(ctx context.Context, request *wirepb.WatchesRequest) {
	if a.sending.take(ctx) == nil {
		defer a.sending.give()
		_ = a.stream.Send(request)
	}
}

// receive gives out what the node says until the stream ends.
func (a *watches) receive(ctx context.Context) {
	silence := time.AfterFunc(watchSilence, func() { a.cancel(errSilentWatch) })
	defer silence.Stop()
	for {
		resp, err := a.stream.Recv()
		if err != nil {
			a.end(a.ep.broke(ctx, err))
			return
		}
		silence.Reset(watchSilence)
		a.ep.heardWatch(resp)
		a.ep.c.routes.takeAnnounced(a.ep, resp.Message.GetMembers())
		a.deliver(resp)
	}
}

func (a *watches) deliver(resp *wirepb.WatchesResponse) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range resp.Ids {
		s := a.of[id]
		if s == nil {
			continue // it left
		}
		if err := s.w.deliver(resp.Message, false); err != nil {
			delete(a.of, id)
			s.left <- err
		}
	}
}

func (a *watches) end(why error) {
	a.cancel(nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.of {
		s.left <- why
	}
	a.of = nil
}
