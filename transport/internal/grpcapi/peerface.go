package grpcapi

import (
	"context"
	"errors"
	"io"
	"runtime/debug"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"raftboard/internal/testing/planted"
	"raftboard/node"
	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/peer"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

const maxForwarded = 4096 // commands of one peer that are being proposed here

// PeerFace implements the gRPC service Peer, which the other nodes use. Only here may a command arrive with an actor, because
// the node that sends it has checked the credential.
type PeerFace struct {
	*peer.Handler
	Member  *member.Local
	Service panicReporter
	Monitor interface{ OwnState() *wirepb.NodeState }
	Metrics *metrics.Metrics

	Attachments *attachments.Service
}

// Fence returns the log index that a follower must have applied before it answers a linearizable read.
func (f *PeerFace) Fence(ctx context.Context, _ *wirepb.FenceRequest) (*wirepb.FenceResponse, error) {
	n, err := f.CheckCaller(ctx)
	if err != nil {
		return nil, err
	}
	index, err := n.FenceIndex(ctx)
	if err != nil {
		return &wirepb.FenceResponse{Failure: refusal.ResultOf(err)}, nil
	}
	return &wirepb.FenceResponse{Index: index}, nil
}

// Digest returns the checksum that this node's state had after a given log entry, if the node still remembers it.
func (f *PeerFace) Digest(ctx context.Context, request *wirepb.DigestRequest) (*wirepb.DigestResponse, error) {
	n, err := f.CheckCaller(ctx)
	if err != nil {
		return nil, err
	}
	sum, known := n.DigestAt(request.Index)
	if !known {
		return &wirepb.DigestResponse{}, nil
	}
	return &wirepb.DigestResponse{Known: true, Digest: sum[:]}, nil
}

// NodeStatus answers this node's own row of `status`.
func (f *PeerFace) NodeStatus(ctx context.Context, request *wirepb.NodeStatusRequest) (*wirepb.NodeStatusResponse, error) {
	if _, err := f.CheckCaller(ctx); err != nil {
		return nil, err
	}
	// The row includes this node's proof that it uses the shared store of attachments. The caller trusts only a proof that was
	// written since its own start, so an older one must be renewed.
	f.Attachments.RenewProof(time.Duration(request.UptimeMs) * time.Millisecond)
	return &wirepb.NodeStatusResponse{State: f.Monitor.OwnState()}, nil
}

// Forward proposes the commands that other nodes have received. It never forwards them again: a node that no longer leads
// answers that nothing was done, and names the leader that it knows.
func (f *PeerFace) Forward(stream grpc.BidiStreamingServer[wirepb.ForwardRequest, wirepb.ForwardResponse]) error {
	n, err := f.CheckCaller(stream.Context())
	if err != nil {
		return err
	}
	p := &forwardReceiver{PeerFace: f, node: n, stream: stream, async: newAsyncCalls()}
	defer p.async.end()
	requests, ended := make(chan *wirepb.ForwardRequest), make(chan error, 1)
	go func() { ended <- receive(stream.Context(), stream.Recv, requests) }()
	return p.loop(requests, ended)
}

// A forwardReceiver is the leader's end of one forwarding stream. Only its loop sends.
type forwardReceiver struct {
	*PeerFace
	node   *node.Node
	stream grpc.BidiStreamingServer[wirepb.ForwardRequest, wirepb.ForwardResponse]
	packs  bool // the other node takes several answers in one message
	async  *asyncCalls
	ready  []*wirepb.ForwardResponse // to be sent
}

func (p *forwardReceiver) loop(requests <-chan *wirepb.ForwardRequest, ended <-chan error) error {
	for {
		select {
		case request := <-requests:
			p.takeAll(request)
		case <-p.async.wake:
		case <-p.async.expiry.C:
			// If the commands are late only because a slow link is still carrying them to the followers, give them more time.
			if service.Replicating(p.node) {
				p.async.extend()
			}
			p.async.expire()
		case err := <-ended:
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		case <-p.Member.Finished:
			return nil
		}
		if err := p.flush(); err != nil {
			return err
		}
	}
}

// flush sends everything that is ready by now.
func (p *forwardReceiver) flush() error {
	for _, a := range p.async.takeAnswered() {
		r := a.result
		if a.err != nil {
			r = refusal.ResultOf(a.err)
		}
		if a.committed() {
			p.Metrics.Committed(time.Since(a.began))
		}
		p.ready = append(p.ready, &wirepb.ForwardResponse{Id: a.id, Result: limits.FitResult(r)})
	}
	if len(p.ready) == 0 {
		return nil
	}
	leader := p.Member.Leader()
	for ready := p.ready; len(ready) > 0; {
		// One message carries n answers: ready[0], with the others in its field More.
		n := 1
		size := proto.Size(ready[0])
		for p.packs && n < len(ready) && n < limits.MaxPacked {
			size += proto.Size(ready[n]) + limits.PackedExtra
			if size > limits.MaxPackedBytes {
				break
			}
			n++
		}
		ready[0].Leader = leader // it counts for all answers of the message
		if n > 1 {
			ready[0].More = slices.Clone(ready[1:n])
		}
		for range n {
			planted.Point("forward-answer") // a test may inject a fault here
		}
		if err := p.stream.Send(ready[0]); err != nil {
			return err
		}
		ready = ready[n:]
	}
	clear(p.ready)
	p.ready = p.ready[:0]
	return nil
}

// takeAll starts the commands of one message.
func (p *forwardReceiver) takeAll(request *wirepb.ForwardRequest) {
	// The other node offers to pack several commands and answers into one message. Accept the offer.
	if request.Packs {
		p.packs = true
		p.ready = append(p.ready, &wirepb.ForwardResponse{Packs: true})
	}
	p.take(request)
	for _, next := range request.More {
		p.take(next)
	}
	p.node.Kick()
}

// take starts one command, or answers at once why it is not started.
func (p *forwardReceiver) take(request *wirepb.ForwardRequest) {
	if request.Cancel {
		p.async.giveUp(request.Id, context.Canceled)
		return
	}
	refused := service.CheckForwarded(request.Command)
	switch {
	case refused != nil:
	case p.async.pending[request.Id] != nil:
		refused = refusal.BadField("id", "the id of a forwarded command is in use", "")
	case len(p.async.pending) >= maxForwarded:
		refused = refusal.NotDone("the leader has too many forwarded commands in flight", "wait and repeat")
	}
	if refused != nil {
		p.ready = append(p.ready, &wirepb.ForwardResponse{Id: request.Id, Result: refused})
		return
	}
	timeout := limits.UnavailableAfter
	if request.TimeoutMs > 0 {
		timeout = time.Duration(min(request.TimeoutMs, limits.UnavailableAfter.Milliseconds())) * time.Millisecond
	}
	defer func() {
		if panicked := recover(); panicked != nil {
			delete(p.async.pending, request.Id)
			p.ready = append(p.ready, &wirepb.ForwardResponse{Id: request.Id, Result: p.Service.Panicked(panicked, debug.Stack())})
		}
	}()
	now := time.Now()
	p.async.begin(p.node, &asyncCall{id: request.Id, command: request.Command, began: now, deadline: now.Add(timeout)})
}
