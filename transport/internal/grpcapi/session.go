package grpcapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// A session is one multiplexed stream: it runs any number of calls at once, and answers each when it is done. Only its main loop
// sends. Answers that are ready together go into one message, if the client can take that.
//
// Most calls are asyncCalls, which need no goroutine. Any other call has a goroutine, which passes its answer through a channel,
// and counts against no limit of the node while it waits for a slow client. The loop takes no requests from a client that does
// not read its answers.
type session struct {
	*BoardFace
	actor  *boardpb.Actor // resolved once, when the stream opened
	stream grpc.BidiStreamingServer[wirepb.SessionRequest, wirepb.SessionResponse]
	packs  bool // the client takes several answers in one message

	knowsAttachments bool
	membersChanged   <-chan struct{} // fires when the list of nodes changes; only a client that packs is told, so it is nil for others

	async    *asyncCalls
	gets     []*asyncCall // reads that readGets has yet to start
	answers  chan *wirepb.SessionResponse
	running  sync.WaitGroup
	calls    map[uint64]context.CancelFunc // the calls that have a goroutine; only the main loop uses it
	waiting  map[uint64]bool               // the calls that the node holds until something happens; they have a limit of their own
	omitting map[uint64]bool               // the calls whose request has OmitValues set
	ready    []*wirepb.SessionResponse     // to be sent
}

// Session answers the calls of one stream until the client ends it. When the server drains, the session says Goodbye, refuses
// new calls as not done, and finishes the running ones. It then ends when the client has closed its side, or when the time for
// finishing is over.
func (f *BoardFace) Session(stream grpc.BidiStreamingServer[wirepb.SessionRequest, wirepb.SessionResponse]) error {
	actor, refused := f.Auth.ResolveActor(stream.Context())
	if refused == nil {
		refused = f.Sessions.Enter()
	}
	if refused != nil {
		return refusal.StatusOf(refused, f.Member.Leader())
	}
	defer f.Sessions.Leave()

	md, _ := metadata.FromIncomingContext(stream.Context())
	f.Logger.Debug("a session opened", "as", actor.Principal, "client", refusal.Clip(strings.Join(md.Get(auth.ClientHeader), " "), 128))
	ctx, cancel := context.WithCancel(stream.Context())
	c := &session{
		BoardFace: f, actor: actor, stream: stream, async: newAsyncCalls(), knowsAttachments: query.KnowsAttachments(ctx),
		answers: make(chan *wirepb.SessionResponse, f.PerSession),
		calls:   map[uint64]context.CancelFunc{},
		waiting: map[uint64]bool{}, omitting: map[uint64]bool{},
	}
	defer c.running.Wait()
	defer cancel()
	defer c.abandonAsync()
	requests, ended := make(chan *wirepb.SessionRequest), make(chan error, 1)
	go func() { ended <- receive(ctx, stream.Recv, requests) }()
	return c.loop(ctx, requests, ended)
}

// receive passes requests on until the stream ends, at the latest when its handler returns.
func receive[Request any](ctx context.Context, next func() (Request, error), requests chan<- Request) error {
	for {
		request, err := next()
		if err != nil {
			return err
		}
		select {
		case requests <- request:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *session) loop(ctx context.Context, requests <-chan *wirepb.SessionRequest, ended <-chan error) error {
	age := time.NewTimer(limits.StreamAge)
	defer age.Stop()
	// drain fires when the node begins to stop. From then on, drainOver fires when the time for finishing calls is over.
	drain := c.Member.Draining
	var drainOver <-chan struct{}
	// leaving: the session has said Goodbye. halfClosed: the client sends no more requests, but still reads answers.
	leaving, halfClosed := false, false
	// linkCheck fires when it is time to see whether a slow link between the nodes delays the calls; see waitForLink.
	var linkCheck <-chan time.Time
	for !halfClosed || c.inFlight() > 0 {
		var goodbye string
		if linkCheck == nil {
			linkCheck = c.nextLinkCheck()
		}
		select {
		case <-linkCheck:
			linkCheck = nil
			c.waitForLink()
		case request := <-requests:
			c.takeAll(ctx, request, leaving)
		case answer := <-c.answers:
			c.finish(answer)
		case <-c.membersChanged:
			if list := c.members(); list != nil {
				c.ready = append(c.ready, &wirepb.SessionResponse{Members: list})
			}
		case <-c.async.wake: // flush collects the answers
		case <-c.async.expiry.C:
			c.waitForLink()
			c.async.expire()
		case err := <-ended:
			if !errors.Is(err, io.EOF) {
				return err
			}
			halfClosed = true
			ended = nil
		case <-drain:
			goodbye = "this node is stopping"
			drain = nil
			drainOver = c.Member.Finished
		case <-age.C:
			if leaving {
				return nil // the client was told and did not go
			}
			goodbye = "the stream is old; open another, so that load spreads"
			age.Reset(limits.FinishCalls)
		case <-ctx.Done(): // after a half-close nothing else tells that the client is gone
			return ctx.Err()
		case <-drainOver:
			return nil
		}
		if goodbye != "" && !leaving {
			leaving = true
			c.ready = append(c.ready, &wirepb.SessionResponse{Answer: &wirepb.SessionResponse_Goodbye{
				Goodbye: &wirepb.Goodbye{Reason: goodbye, Leader: c.Member.Leader()},
			}})
		}
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// members returns the nodes' addresses unless the caller's token has ended, and makes the main loop wake at their next change.
func (c *session) members() *wirepb.MembersResponse {
	roster := c.Member.Roster()
	c.membersChanged = roster.Outdated
	n, token := c.Member.Node.Load(), c.actor.GetCredential()
	if n == nil || token != "" && board.CredentialByID(n.View().Cluster(), token) == nil {
		return nil
	}
	return roster.List
}

func (c *session) inFlight() int { return len(c.calls) + len(c.async.pending) }

// finish queues the answer of a call that had a goroutine.
func (c *session) finish(answer *wirepb.SessionResponse) {
	cancel := c.calls[answer.Id]
	cancel()
	delete(c.calls, answer.Id)
	delete(c.waiting, answer.Id)
	c.ready = append(c.ready, answer)
}

// flush sends everything that is ready by now.
func (c *session) flush(ctx context.Context) error {
	for len(c.answers) > 0 {
		c.finish(<-c.answers)
	}
	c.collectAnswers(ctx)
	c.readGets(ctx)
	c.omitValues()
	for ready := c.ready; len(ready) > 0; {
		most := 1
		if c.packs {
			most = min(len(ready), limits.MaxPacked)
		}
		message, n, err := pack(ready[:most])
		if err != nil {
			return status.Errorf(codes.Internal, "an answer cannot be encoded: %v", err)
		}
		for range n {
			planted.Point("answer-send")
		}
		if err := c.stream.SendMsg(message); err != nil {
			return err
		}
		ready = ready[n:]
	}
	clear(c.ready)
	c.ready = c.ready[:0]
	return nil
}

// omitValues removes the key's value from each answer that grants a lease, if the caller has said that it does not need the
// value.
func (c *session) omitValues() {
	for _, answer := range c.ready {
		if !c.omitting[answer.Id] {
			continue
		}
		delete(c.omitting, answer.Id)
		if applied := answer.GetApplied(); applied.GetResult().GetOutcome() == boardpb.Outcome_OUTCOME_OK {
			applied.Result = proto.CloneOf(applied.Result) // a retry of the same claim may share this Result
			for _, r := range append([]*boardpb.Result{applied.Result}, applied.Result.Results...) {
				if r.Generation > 0 && len(r.Value) > 0 {
					r.Value, r.ValueGone = nil, true
				}
			}
		}
	}
}

// moreField is the number of SessionResponse.more.
const moreField = 20

// pack encodes the first answer together with those that fit into its message, and tells how many it took. An answer leaves out
// the node and the leader if they are those of the answer before it. Each answer is sized only once, because that costs as much
// as encoding it.
func pack(ready []*wirepb.SessionResponse) (message mem.Buffer, n int, err error) {
	size := proto.Size(ready[0])
	// These point into the last answer that names the leader and the answering node.
	lastLeader, lastNode := senderFields(ready[0])
	var sizes [limits.MaxPacked]int
	for n = 1; n < len(ready); n++ {
		leader, node := senderFields(ready[n])
		repeats := node != nil && lastNode != nil && *leader == *lastLeader
		if repeats {
			*leader, *node = nil, ""
		} else if node != nil {
			lastLeader, lastNode = leader, node
		}
		sizes[n] = proto.Size(ready[n])
		if size+sizes[n]+limits.PackedExtra > limits.MaxPackedBytes {
			if repeats { // this answer begins the next message, so it needs its leader and node back
				*leader, *node = *lastLeader, *lastNode
			}
			break
		}
		size += sizes[n] + limits.PackedExtra
	}
	sized := proto.MarshalOptions{UseCachedSize: true}
	pool := mem.DefaultBufferPool()
	if mem.IsBelowBufferPoolingThreshold(size) {
		pool = mem.NopBufferPool{}
	}
	b := pool.Get(size)
	*b, err = sized.MarshalAppend((*b)[:0], ready[0])
	for i := 1; i < n && err == nil; i++ {
		*b = protowire.AppendVarint(protowire.AppendTag(*b, moreField, protowire.BytesType), uint64(sizes[i]))
		*b, err = sized.MarshalAppend(*b, ready[i])
	}
	return mem.NewBuffer(b, pool), n, err
}

// senderFields points to the fields in which an answer names the leader and the answering node. Both are nil if it has none.
func senderFields(answer *wirepb.SessionResponse) (leader **wirepb.Leader, node *string) {
	switch a := answer.Answer.(type) {
	case *wirepb.SessionResponse_Applied:
		return &a.Applied.Leader, &a.Applied.NodeId
	case *wirepb.SessionResponse_Read:
		return &a.Read.Leader, &a.Read.NodeId
	}
	return nil, nil
}

// takeAll starts the calls of one message.
func (c *session) takeAll(ctx context.Context, request *wirepb.SessionRequest, leaving bool) {
	if request.Packs {
		answer := &wirepb.SessionResponse{Packs: true}
		if !c.packs { // only the first time; a client repeats Packs as a ping on a busy link
			answer.Members = c.members()
		}
		c.packs = true
		c.ready = append(c.ready, answer)
	}
	now := time.Now()
	c.take(ctx, now, request, leaving)
	for _, next := range request.More {
		c.take(ctx, now, next, leaving)
	}
	if n := c.Member.Node.Load(); n != nil && len(c.async.pending) > 0 {
		n.Kick()
	}
}

// take starts one call, or answers at once why it is not started. A cancel has no answer
// of its own.
func (c *session) take(ctx context.Context, now time.Time, request *wirepb.SessionRequest, leaving bool) {
	if request.GetCancel() != nil {
		c.async.giveUp(request.Id, context.Canceled)
		if stop := c.calls[request.Id]; stop != nil {
			stop()
		}
		return
	}
	if refused := c.refuse(request, leaving); refused != nil {
		c.ready = append(c.ready, c.refusal(request, refused))
		return
	}
	if request.OmitValues {
		c.omitting[request.Id] = true
	}
	timeout := limits.DefaultCallTimeout
	if request.TimeoutMs > 0 {
		timeout = min(time.Duration(min(request.TimeoutMs, limits.MaxCallTimeout.Milliseconds()))*time.Millisecond, limits.MaxCallTimeout)
	}
	until := now.Add(min(timeout, service.ProposeWithin()))
	if isAsync := c.startCommand(request, now, until) || c.startGet(request, now, until); isAsync {
		return
	}
	// This call needs a goroutine.
	call, cancel := transfer.WithTimeout(ctx, timeout)
	c.calls[request.Id] = cancel
	if service.Held(request) {
		c.waiting[request.Id] = true
	}
	c.running.Go(func() { c.handOver(ctx, c.answer(call, request)) })
}

// handOver passes an answer to the main loop, unless the session has ended.
func (c *session) handOver(ctx context.Context, answer *wirepb.SessionResponse) {
	select {
	case c.answers <- answer:
	case <-ctx.Done():
	}
}

// refuse returns the reason why a call may not start, or nil.
func (c *session) refuse(request *wirepb.SessionRequest, leaving bool) *boardpb.Result {
	running, limit := c.inFlight()-len(c.waiting), c.PerSession
	if service.Held(request) {
		running, limit = len(c.waiting), service.MaxHeld
	}
	switch {
	case request.Id == 0:
		return refusal.BadField("id", "a call on a session needs an id above 0", "number the calls from 1")
	case c.calls[request.Id] != nil || c.async.pending[request.Id] != nil:
		return refusal.BadField("id", fmt.Sprintf("call %d of this session is still running", request.Id), "give each call its own id")
	case request.TimeoutMs < 0:
		return refusal.BadField("timeout_ms", fmt.Sprintf("timeout_ms is %d", request.TimeoutMs), "give the time left, or 0 for the default")
	case leaving:
		return refusal.NotDone("this session is ending", "open a session at another node and repeat it there")
	case running >= limit:
		r := refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS,
			fmt.Sprintf("%d calls of this session are running; that is its limit", running), "wait for answers")
		r.Got, r.Limit = uint64(running)+1, uint64(limit)
		r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, refusal.RetryAfterMs
		return r
	}
	return c.Paces.TakeFor(c.actor, request.GetApply().GetCommand())
}

func (c *session) refusal(request *wirepb.SessionRequest, r *boardpb.Result) *wirepb.SessionResponse {
	answer := &wirepb.SessionResponse{Id: request.Id}
	if request.GetRead() != nil {
		answer.Answer = &wirepb.SessionResponse_Read{Read: c.Service.FailedRead(r)}
	} else {
		answer.Answer = &wirepb.SessionResponse_Applied{Applied: c.Service.Applied(r, nil)}
	}
	return answer
}

// answer runs one call. It logs a panic and answers it as an internal error, so that the other calls go on.
func (c *session) answer(ctx context.Context, request *wirepb.SessionRequest) (answer *wirepb.SessionResponse) {
	defer c.recovered(request, &answer)
	began := time.Now()
	switch call := request.Call.(type) {
	case *wirepb.SessionRequest_Apply:
		applied := c.Service.Apply(ctx, c.actor, call.Apply)
		c.Metrics.Wrote(metrics.Session, call.Apply.GetCommand(), applied.Result, time.Since(began))
		return answerApplied(request.Id, applied)
	case *wirepb.SessionRequest_Read:
		read := c.Service.Read(ctx, c.actor, call.Read)
		c.Metrics.Read(metrics.Session, call.Read, read.Failure, time.Since(began))
		return &wirepb.SessionResponse{Id: request.Id, Answer: &wirepb.SessionResponse_Read{Read: read}}
	}
	return c.refusal(request, refusal.BadField("call", "the request holds no call this server knows", "send apply or read"))
}

func (c *session) recovered(request *wirepb.SessionRequest, answer **wirepb.SessionResponse) {
	if p := recover(); p != nil {
		*answer = c.refusal(request, c.Service.Panicked(p, debug.Stack()))
	}
}

func answerApplied(id uint64, applied *wirepb.ApplyResponse) *wirepb.SessionResponse {
	return &wirepb.SessionResponse{Id: id, Answer: &wirepb.SessionResponse_Applied{Applied: applied}}
}
