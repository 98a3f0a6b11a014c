package httpport

import (
	"context"
	"net"
	"reflect"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	"raftboard/transport/internal/watch"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// inProcessConn implements inprocess.Conn. It holds a credential in the form that gRPC gives it, so
// that ResolveActor remains the only place that decides who a caller is.
type inProcessConn struct {
	port  *Port
	md    metadata.MD
	peer  *peer.Peer
	actor *boardpb.Actor // as on a session, the board checks with each call that its credential still holds
}

func (c *inProcessConn) incoming(ctx context.Context) context.Context {
	return metadata.NewIncomingContext(peer.NewContext(ctx, c.peer), c.md)
}

// atNewestLevel adds the metadata by which a gRPC client of this version says that it knows the newest feature level.
func atNewestLevel(ctx context.Context) context.Context {
	return metadata.NewIncomingContext(ctx, metadata.Pairs(service.LevelHeader, strconv.Itoa(boardpb.MaxLevel)))
}

// admit checks the caller's rate of calls, and copies request into own, which the node may then keep and change, apart from
// the operation of a bulk command.
func (c *inProcessConn) admit(own, request proto.Message) *boardpb.Result {
	apply, _ := request.(*wirepb.ApplyRequest)
	if refused := c.port.Paces.TakeFor(c.actor, apply.GetCommand()); refused != nil {
		return refused
	}
	if isBulk(apply.GetCommand()) {
		return c.port.shareBulk(own.(*wirepb.ApplyRequest), apply)
	}
	return copyRequest(own, request)
}

// isBulk tells whether a command carries many items or results. The node only reads such an operation, so it needs no copy.
func isBulk(c *boardpb.Command) bool { return c.GetWorkBatch() != nil || c.GetEnqueue() != nil }

// shareBulk is copyRequest for a bulk command. It copies only the command's own fields, which the node fills in.
func (p *Port) shareBulk(own, request *wirepb.ApplyRequest) *boardpb.Result {
	encoded, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(p.encoded.Get(proto.Size(request)), request)
	p.encoded.Put(encoded)
	if err != nil {
		return unencodable(err)
	}
	copyFields(own, request)
	own.Command = &boardpb.Command{}
	copyFields(own.Command, request.Command)
	return nil
}

// copyFields makes a shallow copy. Package proto has none, and its reflection takes longer than a deep copy of a small command.
func copyFields[M proto.Message](to, from M) {
	reflect.ValueOf(to).Elem().Set(reflect.ValueOf(from).Elem())
}

func unencodable(err error) *boardpb.Result {
	return refusal.New(boardpb.Code_CODE_BAD_ENCODING, "the request cannot be encoded: "+err.Error(), "send all text as UTF-8")
}

// copyRequest encodes and decodes, so that nothing reaches the node that gRPC could not have carried.
func copyRequest(own, request proto.Message) *boardpb.Result {
	encoded, err := proto.Marshal(request)
	if err == nil {
		err = proto.Unmarshal(encoded, own)
	}
	if err != nil {
		return unencodable(err)
	}
	return nil
}

func (c *inProcessConn) Apply(ctx context.Context, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	own := &wirepb.ApplyRequest{}
	if refused := c.admit(own, request); refused != nil {
		return c.port.Service.Applied(refused, nil)
	}
	began := time.Now()
	answer := c.port.Service.Apply(ctx, c.actor, own)
	c.port.Metrics.Wrote(metrics.HTTP, own.GetCommand(), answer.Result, time.Since(began))
	planted.Point("answer-send")
	if mayBeRemembered(own.GetCommand(), answer.Result) {
		answer.Result = proto.CloneOf(answer.Result)
	}
	return answer
}

// mayBeRemembered tells whether the state may hold a part of r that a caller changes. Of a work batch, it keeps only a summary and
// the lists of ended leases.
func mayBeRemembered(c *boardpb.Command, r *boardpb.Result) bool {
	listsEnded := func(r *boardpb.Result) bool { return len(r.GetEnded()) > 0 }
	return c.GetWorkBatch() == nil || listsEnded(r) || slices.ContainsFunc(r.GetResults(), listsEnded)
}

func (c *inProcessConn) Read(ctx context.Context, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	own := &wirepb.ReadRequest{}
	if refused := c.admit(own, request); refused != nil {
		return c.port.Service.FailedRead(refused)
	}
	began := time.Now()
	answer := c.port.Service.Read(ctx, c.actor, own)
	c.port.Metrics.Read(metrics.HTTP, own, answer.Failure, time.Since(began))
	return proto.CloneOf(answer) // it points into the state
}

func (c *inProcessConn) Watch(ctx context.Context, request *wirepb.WatchRequest, send func(*wirepb.WatchResponse) error) *boardpb.Result {
	own := &wirepb.WatchRequest{}
	if refused := c.admit(own, request); refused != nil {
		return refused
	}
	// ServeWatch may give up on a slow reader while send still blocks, but an HTTP handler must not return during a write. So
	// turn serves as a lock that each send holds. The deferred call takes that lock and never releases it: it waits for a running
	// send, and makes any later send fail.
	turn := make(chan struct{}, 1)
	defer func() { turn <- struct{}{} }()
	return c.port.Watches.ServeWatch(ctx, c.actor, own, func(m *watch.Sending) error {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
			return send(m.WatchResponse)
		default:
			return net.ErrClosed
		}
	})
}

func (c *inProcessConn) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	ctx = metadata.NewOutgoingContext(c.incoming(ctx), nil) // the client's metadata must not travel on to other nodes
	decode := func(own any) error {
		return refusal.StatusOf(copyRequest(own.(proto.Message), request.(proto.Message)), nil)
	}
	for _, m := range wirepb.Cluster_ServiceDesc.Methods {
		if method != "/"+wirepb.Cluster_ServiceDesc.ServiceName+"/"+m.MethodName {
			continue
		}
		answer, err := m.Handler(c.port.Cluster, ctx, decode, nil)
		if err == nil {
			proto.Merge(reply.(proto.Message), answer.(proto.Message))
		}
		return err
	}
	return status.Errorf(codes.Internal, "%s needs a gRPC connection", method)
}
