package client

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// maxPending bounds the calls in flight on one session; further calls wait. Claims that wait on the
// board do not count, or idle workers would keep writes and renewals out.
const maxPending = 1024

// The bounds of one message with several calls.
const (
	maxPacked      = 256
	maxPackedBytes = 1 << 20
	gatheredBytes  = 128 << 10 // a node starts no call of a message before all of it has arrived
	packedExtra    = 8         // tag and length of one
)

const maxIdle = 256 // exchanges that a session keeps for its next calls

// session is one multiplexed stream to one node. Two goroutines own it: send, which
// alone writes to the stream, and receive, which alone reads from it. Calls that wait at the same
// time go in one message, once the node said that it takes that. When the stream
// ends, every pending call is told: what send had not taken from the queue was not done,
// the rest is unknown.
type session struct {
	ep     *endpoint
	stream wirepb.Board_SessionClient
	meter  *transfer.Meter // of its connection
	cancel context.CancelFunc
	token  string // that it was opened with
	queue  chan *exchange
	slots  chan struct{} // one token per pending call
	done   chan struct{} // closed when the stream ended

	mu      sync.Mutex
	pending map[uint64]*exchange
	lastID  uint64
	ended   bool
	idle    []*exchange // of calls that were answered
	leaving error       // why to finish what is pending and begin nothing: the server said goodbye
	heard   bool        // anything at all came back
	packs   bool        // the node takes several calls in one message
	err     error

	lookout *time.Timer // runs lookOut
	watched bool        // that timer is set
	heardAt time.Time   // when something last came back

	stalledAt    time.Time // when it had last owed an answer for expressStallsAfter
	forwardingAt time.Time // when the node last said that it is slowly passing calls on to other nodes
}

// exchange is one call on one session.
type exchange struct {
	req          *wirepb.SessionRequest
	resp         *wirepb.SessionResponse // set before done is told, unless the session ended
	done         chan struct{}           // holds one token: the call is over
	timer        *time.Timer             // of the try; stopped between calls
	sent         bool                    // send took it: it may have reached the node; guarded by session.mu
	gone         bool                    // its caller left; guarded by session.mu
	sentAt       time.Time               // before it was written to the stream
	transfer     transfer.Call
	held, repeat bool // as in request
}

func newExchange() *exchange {
	x := &exchange{done: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
	x.timer.Stop()
	return x
}

func newSession(ep *endpoint, stream wirepb.Board_SessionClient, cancel context.CancelFunc) *session {
	s := &session{
		ep: ep, stream: stream, cancel: cancel,
		queue: make(chan *exchange, maxPending),
		slots: make(chan struct{}, maxPending),
		done:  make(chan struct{}), pending: map[uint64]*exchange{},
	}
	s.lookout = time.AfterFunc(time.Hour, s.lookOut)
	s.lookout.Stop()
	return s
}

// errTryOver ends a try that had its time.
var errTryOver = errors.New("no answer in time")

// call sends one request and waits for its answer until ctx or the try ends. sent says whether
// the node may have seen it; without an answer that is the difference between unknown and
// not done.
func (s *session) call(ctx context.Context, limit *tryLimit, req *wirepb.SessionRequest, held, repeat bool) (
	resp *wirepb.SessionResponse, at time.Time, sent bool, err error) {
	x := s.spare()
	x.timer.Reset(limit.timeout)
	if !held {
		err := s.room(ctx, x.timer.C)
		for errors.Is(err, errTryOver) && limit.extend(ctx, s, x.timer) {
			err = s.room(ctx, x.timer.C)
		}
		if err != nil {
			return nil, at, false, err
		}
		defer func() { <-s.slots }()
	}
	x.req, x.held, x.repeat, x.transfer = req, held, repeat, limit.Call
	if err := s.begin(x); err != nil {
		return nil, at, false, err
	}
	queue := s.queue
	select {
	case queue <- x: // nearly always
		queue = nil
	default:
	}
	told := false
	for !told && err == nil {
		select {
		case queue <- x:
			queue = nil
		case <-x.done:
			told = true
		case <-ctx.Done():
			err = ctx.Err()
		case <-x.timer.C:
			if !limit.extend(ctx, s, x.timer) {
				err = errTryOver
			}
		}
	}
	x.timer.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	x.gone = true
	if x.resp != nil {
		resp, at = x.resp, x.sentAt
		if told && len(s.idle) < maxIdle { // nobody else has it any more
			x.req, x.resp, x.sent, x.gone = nil, nil, false, false
			s.idle = append(s.idle, x)
		}
		return resp, at, true, nil
	}
	delete(s.pending, x.req.Id)
	s.closeIfDone()
	if err == nil {
		err = cmp.Or(s.err, s.leaving)
	} else if x.sent && !s.ended {
		s.tryCancel(x.req.Id)
	}
	return nil, x.sentAt, x.sent, err
}

// room waits for a slot until ctx or the time of the try ends.
func (s *session) room(ctx context.Context, late <-chan time.Time) error {
	select {
	case s.slots <- struct{}{}: // nearly always, and then a wait for the others would cost more than the rest
		return nil
	default:
	}
	select {
	case s.slots <- struct{}{}:
		return nil
	case <-s.done:
		return s.cause()
	case <-ctx.Done():
		return ctx.Err()
	case <-late:
		return errTryOver
	}
}

// spare gives an exchange that a former call left, or a new one.
func (s *session) spare() *exchange {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.idle)
	if n == 0 {
		return newExchange()
	}
	x := s.idle[n-1]
	s.idle[n-1], s.idle = nil, s.idle[:n-1]
	return x
}

// begin registers a call.
func (s *session) begin(x *exchange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return s.err
	}
	if s.leaving != nil {
		return s.leaving
	}
	s.lastID++
	x.req.Id = s.lastID
	s.pending[x.req.Id] = x
	return nil
}

var errGoodbye = errors.New("the node is draining")

// tryCancel asks the node to forget a call nobody waits for. Best effort: what is
// already proposed may still be done. Called with s.mu held.
func (s *session) tryCancel(id uint64) {
	req := &wirepb.SessionRequest{Id: id, Call: &wirepb.SessionRequest_Cancel{Cancel: &wirepb.Cancel{}}}
	select {
	case s.queue <- &exchange{req: req}:
	default:
	}
}

// over says whether the stream ended.
func (s *session) over() bool {
	return concurrent.Closed(s.done)
}

func (s *session) cause() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// send writes queued requests to the stream until it ends.
func (s *session) send() {
	var several []*exchange
	for {
		select {
		case x := <-s.queue:
			if several = append(several[:0], x); s.takesSeveral() {
				several = s.gather(several)
			}
		case <-s.done:
			return
		}
		for _, message := range s.messages(several) {
			if err := s.stream.Send(message); err != nil {
				return // receive learns why
			}
		}
		clear(several)
	}
}

func (s *session) takesSeveral() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.packs
}

// gather adds what else is queued by now. Callers who were answered together and call again are
// ready to run, and get to.
func (s *session) gather(several []*exchange) []*exchange {
	runtime.Gosched()
	for size := 0; len(several) < maxPacked; {
		// What stays in the queue is certainly not done if the session ends, and its caller can still take it back.
		if size += len(several[len(several)-1].req.ProtoReflect().GetUnknown()); size >= gatheredBytes {
			break
		}
		select {
		case x := <-s.queue:
			several = append(several, x)
		default:
			return several
		}
	}
	return several
}

// messages marks calls as sent, but for those whose callers left, and puts them into as few
// messages as the node takes.
func (s *session) messages(several []*exchange) (out []*wirepb.SessionRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, size := time.Now(), 0
	for _, x := range several {
		if x.gone {
			continue
		}
		x.sent, x.sentAt = true, now
		s.watchQuiet()
		if more := proto.Size(x.req) + packedExtra; s.packs && len(out) > 0 && size+more <= maxPackedBytes {
			out[len(out)-1].More = append(out[len(out)-1].More, x.req)
			size += more
		} else {
			out, size = append(out, x.req), more
		}
	}
	return out
}

// receive hands out answers until the stream ends, then tells everyone who still waits.
func (s *session) receive() {
	if header, err := s.stream.Header(); err == nil { // Recv reports a failure too
		s.ep.noteProxy(header)
	}
	for {
		resp, err := s.stream.Recv()
		if err != nil {
			s.end(err)
			return
		}
		s.ep.c.routes.takeAnnounced(s.ep, resp.Members)
		for _, next := range resp.More {
			s.ep.c.routes.takeAnnounced(s.ep, next.Members)
		}
		bye := s.handOut(resp)
		if bye != nil {
			s.ep.drop(s)
			s.ep.c.routes.failed(s.ep, failedBusy, errGoodbye, bye.Leader)
		}
	}
}

// handOut gives the answers of one message to who waits for them, and answers a goodbye.
func (s *session) handOut(resp *wirepb.SessionResponse) (bye *wirepb.Goodbye) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard, s.heardAt = true, time.Now()
	s.packs = s.packs || resp.Packs
	bye = s.handOne(resp)
	leader, node := saidBy(resp)
	for _, next := range resp.More {
		if l, id := saidBy(next); id != nil && *l == nil && *id == "" && node != nil {
			*l, *id = *leader, *node
		} else if id != nil {
			leader, node = l, id
		}
		bye = cmp.Or(s.handOne(next), bye)
	}
	resp.More = nil // who keeps one answer keeps no other
	s.closeIfDone()
	return bye
}

// saidBy is where an answer says who leads and who answered; nil and nil if it does not.
func saidBy(resp *wirepb.SessionResponse) (leader **wirepb.Leader, node *string) {
	switch a := resp.Answer.(type) {
	case *wirepb.SessionResponse_Applied:
		return &a.Applied.Leader, &a.Applied.NodeId
	case *wirepb.SessionResponse_Read:
		return &a.Read.Leader, &a.Read.NodeId
	}
	return nil, nil
}

// handOne is called with s.mu held.
func (s *session) handOne(resp *wirepb.SessionResponse) (bye *wirepb.Goodbye) {
	if resp.Forwarding {
		s.forwardingAt = s.heardAt
	}
	if bye = resp.GetGoodbye(); bye != nil {
		s.leaving = errGoodbye
		return bye
	}
	if x := s.pending[resp.Id]; x != nil {
		delete(s.pending, resp.Id)
		x.resp = resp
		x.done <- struct{}{} // has room: one answer each
	}
	return nil
}

// leave ends the session if nobody waits for an answer on it.
func (s *session) leave(why error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pending) > 0 {
		return false
	}
	s.leaving = why
	s.closeIfDone()
	return true
}

// finish lets the session end once what is pending on it is answered; nothing begins on it any more.
func (s *session) finish(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving = why
	s.closeIfDone()
}

// closeIfDone ends a session that drained. Called with s.mu held.
func (s *session) closeIfDone() {
	if s.leaving != nil && len(s.pending) == 0 {
		s.cancel()
	}
}

func (s *session) end(err error) {
	s.cancel()
	report := func(error) {}
	if !s.isExpress() {
		s.ep.reported.Store(reportedDown)
		report = s.ep.reserveReport(StateReconnecting)
	}
	s.ep.drop(s)
	defer s.ep.exit()
	s.mu.Lock()
	s.ended = true
	s.lookout.Stop()
	s.err = s.reason(err)
	for _, x := range s.pending {
		x.done <- struct{}{}
	}
	clear(s.pending)
	close(s.done)
	cause := s.err
	s.mu.Unlock()
	report(cause)
}

// reason turns the end of the stream into what callers are told. A status that names a
// refusal of the whole session (who the client is) is kept as such; see refused in do.go.
func (s *session) reason(err error) error {
	if s.leaving != nil {
		return s.leaving
	}
	if s.ep.c.ctx.Err() != nil {
		return ErrClosed
	}
	return fromStatus(err)
}
