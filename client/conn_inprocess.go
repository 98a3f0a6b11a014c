package client

import (
	"cmp"
	"context"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// InProcess makes the client with which a node's HTTP gateway acts for one caller. It never connects
// to another node, and it can neither export a board nor save a snapshot. Other programs use Dial.
func InProcess(node inprocess.Conn) *Client {
	c := newClient(DefaultConfig())
	conn := inProcessConn{node}
	c.node = node
	c.routes = &router{c: c, elected: make(chan struct{}), closed: true, // a closed router learns no other endpoints
		all: []*endpoint{{c: c, addr: "this node", conn: conn, board: wirepb.NewBoardClient(conn), configured: true}}}
	c.start(c.keeper.run)
	return c
}

// callInProcess is Client.call for a client inside a node. It retries during an election, and waits while inprocess.Pace
// holds the call back. Every other reason to wait or to try another node is left to the gateway's caller.
func (c *Client) callInProcess(ctx context.Context, req request) (answer, error) {
	left := c.cfg.NoLeader       // the time for all tries, without the waits in inprocess.Pace
	var searchTime time.Duration // extra time for each try of a long read
	// A held request is one that the node may keep open for as long as the try lasts.
	if isLongRead(req.read) {
		req.held = false
		searchTime = gatewaySearchTime - left
	} else if req.held {
		left = heldTry
	}
	if err := c.mayTry(ctx); err != nil {
		return answer{}, unanswered(boardpb.Proposed_PROPOSED_NO, err, "the request ended before this call began")
	}
	cmd := req.apply.GetCommand()
	var uncertain bool      // a try may have taken effect
	var lost string         // the message of the last such try
	var delay time.Duration // extra time for an election among distant nodes, which is granted once
	for n := 0; ; n++ {
		var ans answer
		var until time.Time // when left runs out
		var cutShort error  // set if this try's context has ended
		var delayMs int64
		res := inprocess.Pace(ctx, func() *boardpb.Result {
			try, cancel := transfer.WithTimeout(ctx, left+searchTime)
			defer cancel()
			ans.sentAt = time.Now()
			if req.read != nil {
				ans.read = c.node.Read(try, req.read)
				ans.result, delayMs = ans.read.Failure, ans.read.ElectionDelayMs
			} else {
				applied := c.node.Apply(try, req.apply)
				ans.result, delayMs = applied.Result, applied.ElectionDelayMs
			}
			deadline, _ := try.Deadline()
			until = deadline.Add(-searchTime)
			cutShort = try.Err()
			return ans.result
		})
		const gotNoAnswer = false
		c.lanes.record(cmd, res, gotNoAnswer)
		ans.uncertain = uncertain
		// The command must wait for a background job of the cluster, and callPastJob repeats it.
		if req.outwaitsJob(res) {
			return ans, nil
		}
		switch res.GetCode() {
		case boardpb.Code_CODE_UNAVAILABLE:
			if cmd != nil && res.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN {
				uncertain = true
				lost = res.Message
			}
			// If the time is nearly up, extend it once by the extra time that the node reports for an election.
			if delay == 0 && !req.held && time.Until(until) <= time.Second {
				delay = time.Duration(delayMs) * time.Millisecond
				until = until.Add(delay)
			}
			pause := backoff(n, shortestTry, time.Second/2)
			safeToRepeat := req.repeat || !uncertain
			// A try that the deadline cuts short would turn "not done" into "unknown".
			mayTryAgain := safeToRepeat && time.Until(until) > time.Second
			if mayTryAgain && inprocess.MayPause(ctx, pause) && c.rest(ctx, pause) == nil {
				left = time.Until(until)
				continue
			}
		// These two refusals are not retried here. They become errors below.
		case boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_READ_TIMEOUT:
		default:
			// The answer stands, unless an earlier try may have taken effect and this refusal does not tell whether it did.
			if !uncertain || !hidesEarlierTries(cmd, res) {
				return ans, nil
			}
		}
		cause := cmp.Or(cutShort, ctx.Err())
		if uncertain {
			if res.Code != boardpb.Code_CODE_UNAVAILABLE {
				lost += "; then: " + res.Message
			}
			return answer{}, unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, cause, "the outcome is unknown: %s", lost)
		}
		return answer{}, &Error{Result: res, cause: cause}
	}
}

// inProcessConn makes the node in this process look like a gRPC connection that is always ready.
type inProcessConn struct{ inprocess.Conn }

func (inProcessConn) Connect()                                                    {}
func (inProcessConn) Close() error                                                { return nil }
func (inProcessConn) GetState() connectivity.State                                { return connectivity.Ready }
func (inProcessConn) WaitForStateChange(context.Context, connectivity.State) bool { return false }

func (c inProcessConn) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != wirepb.Board_Watch_FullMethodName {
		return nil, status.Errorf(codes.Internal, "%s needs a gRPC connection", method)
	}
	return &inProcessWatch{ctx: ctx, node: c.Conn, messages: make(chan *wirepb.WatchResponse)}, nil
}

// inProcessWatch is as much of a gRPC stream as Watch uses.
type inProcessWatch struct {
	grpc.ClientStream
	ctx      context.Context
	node     inprocess.Conn
	messages chan *wirepb.WatchResponse
}

func (w *inProcessWatch) SendMsg(request any) error {
	go func() { // ends with w.ctx
		defer close(w.messages)
		if cut := w.node.Watch(w.ctx, request.(*wirepb.WatchRequest), w.pass); cut != nil {
			_ = w.pass(&wirepb.WatchResponse{Message: &wirepb.WatchResponse_Cut{Cut: cut}}) // fails if the reader has left
		}
	}()
	return nil
}

func (w *inProcessWatch) pass(m *wirepb.WatchResponse) error {
	select {
	case w.messages <- m:
		return nil
	case <-w.ctx.Done():
		return w.ctx.Err()
	}
}

func (w *inProcessWatch) CloseSend() error { return nil }

// RecvMsg copies the next message, but not its field Live. With that field set, Watch would move to a stream that it shares with
// other watches.
func (w *inProcessWatch) RecvMsg(into any) error {
	m, open := <-w.messages
	if !open {
		return io.EOF
	}
	into.(*wirepb.WatchResponse).Message = m.Message
	return nil
}
