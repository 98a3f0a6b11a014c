package peer

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

const (
	// forwardStreamAge is when a forwarding stream is replaced, well before the server
	// at the other end closes the connection for its age.
	forwardStreamAge = 15 * time.Minute
	// forwardQueue bounds the commands that wait to be written to the stream.
	forwardQueue = 1024
)

// Forwarder carries commands from this node to the leader, one hop at most (RAFT P33), over streams that many calls share. When
// it hears of another leader or a newer term, the pending commands end with an unknown outcome. Their clients then repeat them in
// a way that the board recognises as a retry, and so learn what became of them.
type Forwarder struct {
	links   *Links
	running sync.WaitGroup

	mu      sync.Mutex
	current [2]*forwardStream // indexed by forCommands and forRenewals
	closed  bool

	leaderless   bool // Heard was last told that nobody leads
	transferring bool // the answer of Transferring at lookedAt
	lookedAt     time.Time
}

// Renewals of leases have a stream of their own, so that they do not wait behind large commands and answers.
const (
	forCommands = iota
	forRenewals
)

// forwardStream is one stream to one leader of one term.
type forwardStream struct {
	to     string
	term   uint64
	opened time.Time
	cancel context.CancelFunc
	out    chan outgoing
	packs  atomic.Bool   // the leader takes several commands in one message
	ended  chan struct{} // closed when nothing more can be answered
	why    error         // set before ended is closed

	mu      sync.Mutex
	next    uint64
	pending map[uint64]*ForwardCall // nil once ended
	retired bool                    // takes no new command; ends when the last is answered
}

type outgoing struct {
	request *wirepb.ForwardRequest
	call    *ForwardCall // nil for a cancel
}

// receiver takes the answer to a command for which no goroutine waits.
type receiver interface {
	Forwarded(*boardpb.Result, *wirepb.Leader)
	Wake() // follows once all answers of a message have been handed out
}

// ForwardCall is one command on its way.
type ForwardCall struct {
	stream   *forwardStream
	id       uint64
	transfer transfer.Call                // counts the call in the link's meter until it leaves pending
	receiver receiver                     // is told the answer; nil if a goroutine waits on answer instead
	answer   chan *wirepb.ForwardResponse // has room for the one answer
	state    atomic.Int32                 // queued, then sent or abandoned, whichever comes first
}

const (
	callQueued int32 = iota
	callSent
	callAbandoned
)

// NewForwarder opens no stream before the first command.
func NewForwarder(links *Links) *Forwarder { return &Forwarder{links: links} }

// Forward sends a command to the leader; the command's actor must be set already. It returns the answer, and the leader that the
// answering node named. Without an answer, the result is "not done" if the command certainly never left this node, and "unknown"
// otherwise.
func (f *Forwarder) Forward(ctx context.Context, to string, term uint64, c *boardpb.Command) (
	r *boardpb.Result, leader *wirepb.Leader) {
	call, refused := f.newCall(to, term, c, nil)
	if refused != nil {
		return refused, nil
	}
	s := call.stream
	defer s.unregister(call)
	deadline, set := ctx.Deadline()
	if !set {
		deadline = time.Now().Add(limits.UnavailableAfter)
	}
	request := forwardOf(call, c, deadline)
	select {
	case s.out <- outgoing{request, call}:
	case <-s.ended:
		return s.lost(call), nil
	case <-ctx.Done():
		return refusal.NotDone("the call ended before the command was sent to the leader", "repeat it"), nil
	}
	return f.await(ctx, call)
}

// await waits for the answer to a call. It extends the deadline while a slow link to the leader makes progress.
func (f *Forwarder) await(ctx context.Context, call *ForwardCall) (*boardpb.Result, *wirepb.Leader) {
	defer transfer.ExcuseWhile(ctx, f.Transferring)()
	s := call.stream
	select {
	case a := <-call.answer:
		return a.Result, a.Leader
	case <-s.ended:
		select {
		case a := <-call.answer: // both were ready
			return a.Result, a.Leader
		default:
			return s.lost(call), nil
		}
	case <-ctx.Done():
		if call.abandon() {
			return refusal.NotDone(fmt.Sprintf("the leader, node %s, could not be reached in time", s.to), "repeat it; any node will do"), nil
		}
		s.forget(call)
		return refusal.Unknown(fmt.Sprintf("the leader, node %s, did not answer in time", s.to)), nil
	}
}

// newCall registers a call on the stream to the leader, or says why there is no such stream.
func (f *Forwarder) newCall(to string, term uint64, c *boardpb.Command, a receiver) (*ForwardCall, *boardpb.Result) {
	kind, size := forCommands, proto.Size(c)
	if size < pieceBytes && (c.GetLoopKeepalive() != nil || c.GetHeartbeat() != nil) {
		kind = forRenewals
	}
	s, err := f.stream(kind, to, term)
	if err != nil {
		return nil, refusal.NotDone(fmt.Sprintf("the leader, node %s, cannot be reached: %v", to, err), "repeat it; any node will do")
	}
	if call := s.register(a, &f.links.meter, size); call != nil {
		return call, nil
	}
	return nil, refusal.NotDone(fmt.Sprintf("the link to the leader, node %s, broke", to), "repeat it; any node will do")
}

func forwardOf(call *ForwardCall, c *boardpb.Command, deadline time.Time) *wirepb.ForwardRequest {
	return &wirepb.ForwardRequest{Id: call.id, Command: c, TimeoutMs: max(time.Until(deadline).Milliseconds(), 1)}
}

// Begin is like Forward, but does not wait: the receiver is told the answer. It returns nil if there is no stream to the leader.
func (f *Forwarder) Begin(to string, term uint64, c *boardpb.Command, deadline time.Time, a receiver) *ForwardCall {
	call, refused := f.newCall(to, term, c, a)
	if refused != nil {
		a.Forwarded(refused, nil)
		a.Wake()
		return nil
	}
	s := call.stream
	select {
	case s.out <- outgoing{forwardOf(call, c, deadline), call}:
	default:
		if call.abandon() {
			s.unregister(call)
			a.Forwarded(refusal.NotDone("too many commands wait for the link to the leader", "wait and repeat"), nil)
			a.Wake()
		}
	}
	return call
}

// GiveUp ends a call that Begin has started. The error says whether the command may have reached the leader.
func (c *ForwardCall) GiveUp(cause error) error {
	defer c.stream.unregister(c)
	if c.abandon() {
		return &node.NotDone{Why: fmt.Sprintf("the leader, node %s, could not be reached in time", c.stream.to), Cause: cause}
	}
	c.stream.forget(c)
	return &node.Unknown{Why: fmt.Sprintf("the leader, node %s, did not answer in time", c.stream.to), Cause: cause}
}

// forget tells the leader that nobody waits for a call any more, so that the command leaves its queue.
func (s *forwardStream) forget(call *ForwardCall) {
	select {
	case s.out <- outgoing{&wirepb.ForwardRequest{Id: call.id, Cancel: true}, nil}:
	default:
	}
}

// abandon takes back a call that is still queued, and says whether it could.
func (c *ForwardCall) abandon() bool {
	return c.state.CompareAndSwap(callQueued, callAbandoned)
}

// lost returns the result of a call whose stream has ended.
func (s *forwardStream) lost(call *ForwardCall) *boardpb.Result {
	if call.abandon() {
		return refusal.NotDone(fmt.Sprintf("the leader, node %s, cannot be reached: %v", s.to, s.why), "repeat it; any node will do")
	}
	return refusal.Unknown(fmt.Sprintf("the leader, node %s, was lost before it answered: %v", s.to, s.why))
}

// stream returns the stream of one kind to this leader in this term, and opens it if need be. It ends a stream to another node
// or of another term.
func (f *Forwarder) stream(kind int, to string, term uint64) (*forwardStream, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, fmt.Errorf("this node is stopping")
	}
	if s := f.current[kind]; s != nil {
		switch {
		case s.to != to || s.term != term:
			s.cancel()
		case time.Since(s.opened) > forwardStreamAge:
			s.retire()
		case s.alive():
			return s, nil
		}
		f.current[kind] = nil
	}
	peer, err := f.links.to(to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(f.links.withIdentity(context.Background()))
	s := &forwardStream{
		to: to, term: term, opened: time.Now(), cancel: cancel,
		out: make(chan outgoing, forwardQueue), ended: make(chan struct{}),
		pending: map[uint64]*ForwardCall{},
	}
	f.running.Go(func() { s.run(ctx, peer) })
	f.current[kind] = s
	return s, nil
}

// Heard tells the forwarder who leads now. It ends the current streams to any other node or of an older term, and with them
// their pending commands.
func (f *Forwarder) Heard(leader string, term uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leaderless = leader == ""
	for kind, s := range f.current {
		if s == nil {
			continue
		}
		toFormerLeader := leader != "" && s.to != leader
		if s.term < term || toFormerLeader {
			s.cancel()
			f.current[kind] = nil
		}
	}
}

func (f *Forwarder) Close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.Heard("", math.MaxUint64) // a newer term ends every stream
	f.running.Wait()
}

// run owns the stream from opening to end. It and its reader are the only goroutines
// that touch it.
func (s *forwardStream) run(ctx context.Context, peer wirepb.PeerClient) {
	defer s.cancel()
	// The option keeps gRPC from reopening the stream by itself, because a send would wait for that without a time limit.
	stream, err := peer.Forward(ctx, grpc.MaxRetryRPCBufferSize(0))
	if err != nil {
		s.end(err)
		return
	}
	// The first request only offers to pack several commands into a message. It has the harmless form of a cancel for id 0, which
	// no call has.
	_ = stream.Send(&wirepb.ForwardRequest{Cancel: true, Packs: true}) // the reader gets any error
	received := make(chan error, 1)
	go func() { received <- s.receive(stream) }()
	for {
		select {
		case o := <-s.out:
			request := s.gather(o)
			if request == nil {
				continue
			}
			if err := stream.Send(request); err != nil {
				s.end(<-received) // the reader learns the reason
				return
			}
		case err := <-received:
			s.end(err)
			return
		}
	}
}

// gather packs the queued requests into the message of the first, if the leader accepts that. It returns nil if all their
// callers have given up, so that none of them will ever be proposed.
func (s *forwardStream) gather(o outgoing) (request *wirepb.ForwardRequest) {
	size := 0
	for n := 1; ; n++ {
		if o.call == nil || o.call.state.CompareAndSwap(callQueued, callSent) {
			size += proto.Size(o.request)
			if request == nil {
				request = o.request
			} else {
				request.More = append(request.More, o.request)
			}
		}
		// Keep the message small, because the leader can start none of its commands until all of it has arrived.
		if !s.packs.Load() || n == limits.MaxPacked || size > pieceBytes {
			return request
		}
		select {
		case o = <-s.out:
		default:
			return request
		}
	}
}

func (s *forwardStream) receive(stream grpc.BidiStreamingClient[wirepb.ForwardRequest, wirepb.ForwardResponse]) error {
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		if message.Packs {
			s.packs.Store(true)
		}
		told := s.deliver(nil, message, message.Leader)
		for _, answer := range message.More {
			told = s.deliver(told, answer, message.Leader)
		}
		for _, call := range told {
			call.receiver.Wake()
		}
	}
}

// deliver passes one answer to its call. If a receiver takes it, deliver adds the call to told, which the caller must wake.
func (s *forwardStream) deliver(told []*ForwardCall, answer *wirepb.ForwardResponse, leader *wirepb.Leader) []*ForwardCall {
	s.mu.Lock()
	call := s.takeLocked(answer.Id) // one answer each
	s.mu.Unlock()
	switch {
	case call == nil:
	case call.receiver != nil:
		call.receiver.Forwarded(answer.Result, leader)
		told = append(told, call)
	default:
		answer.Leader = leader
		call.answer <- answer
	}
	return told
}

// end marks that no more answers come.
func (s *forwardStream) end(why error) {
	s.mu.Lock()
	left := s.pending
	s.pending = nil
	s.mu.Unlock()
	s.why = why
	close(s.ended)
	for _, call := range left {
		call.transfer.End()
		if call.receiver != nil {
			call.receiver.Forwarded(s.lost(call), nil)
			call.receiver.Wake()
		}
	}
}

func (s *forwardStream) alive() bool {
	return !concurrent.Closed(s.ended)
}

// register adds a pending call. It returns nil if the stream has ended.
func (s *forwardStream) register(a receiver, meter *transfer.Meter, size int) *ForwardCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending == nil {
		return nil
	}
	s.next++
	call := &ForwardCall{stream: s, id: s.next, receiver: a, transfer: meter.Begin(size)}
	if a == nil {
		call.answer = make(chan *wirepb.ForwardResponse, 1)
	}
	s.pending[s.next] = call
	return call
}

func (s *forwardStream) unregister(call *ForwardCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.takeLocked(call.id)
}

// takeLocked removes a call from those that are pending, and returns it or nil.
func (s *forwardStream) takeLocked(id uint64) *ForwardCall {
	call := s.pending[id]
	if call != nil {
		call.transfer.End()
		delete(s.pending, id)
	}
	if s.retired && len(s.pending) == 0 {
		s.cancel()
	}
	return call
}

// retire lets the pending commands be answered, and then ends the stream.
func (s *forwardStream) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired = true
	if len(s.pending) == 0 {
		s.cancel()
	}
}
