package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Cluster is the face for operators: its calls go to the leader once it is known, and to
// any node before. What changes the cluster is not repeated after a lost answer: it has
// no identity, and the status tells what became of it.
type Cluster struct{ c *Client }

// Cluster gives the operators' face of this client.
func (c *Client) Cluster() *Cluster { return &Cluster{c: c} }

// Status asks for the state of the cluster; local is one node's own view, which it gives
// without asking others, also without a leader.
func (cl *Cluster) Status(ctx context.Context, local bool) (*wirepb.StatusResponse, error) {
	return ask(ctx, cl.c, true, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.StatusResponse, error) {
		resp, err := s.Status(ctx, &wirepb.StatusRequest{Local: local})
		if l := resp.GetLeader(); err == nil && l != nil {
			cl.c.routes.hint(l)
		}
		return resp, err
	})
}

// WhoAmI tells who this client is to the nodes: a principal with its roles, and whom it acts for.
func (cl *Cluster) WhoAmI(ctx context.Context) (*boardpb.Actor, error) {
	answer, err := ask(ctx, cl.c, true, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.MembersResponse, error) {
		return s.Members(ctx, &wirepb.MembersRequest{})
	})
	return answer.GetYou(), err
}

// Nodes lists the nodes.
func (cl *Cluster) Nodes(ctx context.Context) (*wirepb.NodesResponse, error) {
	return ask(ctx, cl.c, true, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.NodesResponse, error) {
		return s.Nodes(ctx, &wirepb.NodesRequest{})
	})
}

// Add re-admits a removed name.
func (cl *Cluster) Add(ctx context.Context, name string) (*wirepb.AddResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.AddResponse, error) {
		return s.Add(ctx, &wirepb.AddRequest{Name: name})
	})
}

// Remove takes a node, by id or name, out of the cluster. It is refused if the node answers and has the only copy of an attached file.
func (cl *Cluster) Remove(ctx context.Context, node string) (*wirepb.RemoveResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.RemoveResponse, error) {
		return s.Remove(ctx, &wirepb.RemoveRequest{Id: node})
	})
}

// ForceRemove is Remove, even if the cluster loses attached files. The answer names the folder that has them.
func (cl *Cluster) ForceRemove(ctx context.Context, node string) (*wirepb.RemoveResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.RemoveResponse, error) {
		return s.Remove(ctx, &wirepb.RemoveRequest{Id: node, AbandonFiles: true})
	})
}

// Promote makes a non-voter a voter.
func (cl *Cluster) Promote(ctx context.Context, node string) (*wirepb.PromoteResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.PromoteResponse, error) {
		return s.Promote(ctx, &wirepb.PromoteRequest{Id: node})
	})
}

// Demote makes a voter a non-voter.
func (cl *Cluster) Demote(ctx context.Context, node string) (*wirepb.DemoteResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.DemoteResponse, error) {
		return s.Demote(ctx, &wirepb.DemoteRequest{Id: node})
	})
}

// StepDown hands leadership to a node, by id or name; "" is the most up to date one.
func (cl *Cluster) StepDown(ctx context.Context, to string) (*wirepb.StepDownResponse, error) {
	return ask(ctx, cl.c, false, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.StepDownResponse, error) {
		return s.StepDown(ctx, &wirepb.StepDownRequest{To: to})
	})
}

// Settings reads the settings of the cluster, or changes the grace if one is given.
func (cl *Cluster) Settings(ctx context.Context, grace *time.Duration) (*wirepb.SettingsResponse, error) {
	req := &wirepb.SettingsRequest{}
	if grace != nil {
		ms := wholeMillis(*grace)
		key, release := cl.c.keyFor(ctx)
		defer release()
		// This call does not learn whether one of its tries is still under way.
		cl.c.lanes.record(&boardpb.Command{IdempotencyKey: key}, nil, true)
		req.GraceMs, req.IdempotencyKey = &ms, key
	}
	return ask(ctx, cl.c, true, func(ctx context.Context, s wirepb.ClusterClient) (*wirepb.SettingsResponse, error) {
		return s.Settings(ctx, req)
	})
}

// ask makes one unary call, trying nodes as Client.call does: a refusal ends it, not done
// goes on to another node, and a lost answer is repeated only if repeat.
func ask[T any](ctx context.Context, c *Client, repeat bool, fn func(context.Context, wirepb.ClusterClient) (T, error)) (T, error) {
	var none T
	ctx, cancel := c.withCallLimits(ctx)
	defer cancel()
	var last *Error
	var search majoritySearch
	var paused pauses
	for n := 0; ; n++ {
		if search.exhausted(c.routes) {
			return none, search.advice
		}
		ep, healthy := c.routes.pick(atLeader)
		if n > 0 && !healthy {
			if err := c.rest(ctx, paused.next()); err != nil {
				break
			}
		}
		until, _ := ctx.Deadline()
		ep, silent := c.routes.firstReachable(ctx, ep, tryTime(until, n))
		if silent != nil {
			search.note(ep, nil)
			if c.mayTry(ctx) != nil {
				break
			}
			continue
		}
		resp, err := askOne(ctx, ep, n, repeat, fn)
		if err == nil {
			c.routes.answered(ep, "", nil)
			return resp, nil
		}
		last = err
		if !tryElsewhere(last.Result, repeat) {
			return none, last
		}
		search.note(ep, last)
		leader, kind := leaderIn(last.cause), failedSoon
		if leader != nil {
			kind = failedBusy
		}
		cause := last.cause
		if _, said := status.FromError(cause); said { // by the node, or by gRPC in many words
			cause = errors.New(last.Result.Message)
		}
		c.routes.failed(ep, kind, cause, leader)
		if c.mayTry(ctx) != nil {
			break
		}
	}
	if repeat || last == nil {
		return none, c.routes.unheard(boardpb.Proposed_PROPOSED_NO, contextError(ctx), "no node gave an answer")
	}
	return none, cmp.Or(search.advice, last)
}

// askOne makes one try. Until the connection stands nothing can have been done.
func askOne[T any](ctx context.Context, ep *endpoint, n int, repeat bool, fn func(context.Context, wirepb.ClusterClient) (T, error)) (T, *Error) {
	var none T
	until, _ := ctx.Deadline()
	tctx, cancel := context.WithTimeout(ep.c.outgoing(ctx), tryTime(until, n))
	defer cancel()
	if err := ep.enter(); err != nil {
		return none, unanswered(boardpb.Proposed_PROPOSED_NO, err, "%v", err)
	}
	defer ep.exit()
	if err := ep.connect(tctx); err != nil {
		return none, unanswered(boardpb.Proposed_PROPOSED_NO, err, "%v", err)
	}
	if !repeat {
		tctx = ep.c.outgoing(ctx) // cutting it short would only make its outcome unknown
	}
	var reached peer.Peer
	resp, err := fn(tctx, wirepb.NewClusterClient(observed{ep.conn, &reached}))
	if err != nil {
		e := fromStatus(err)
		if e.Result.Code == boardpb.Code_CODE_UNAVAILABLE && e.Result.Proposed == boardpb.Proposed_PROPOSED_UNSPECIFIED {
			switch {
			case reached.Addr == nil: // the connection was gone before the call had a stream
				e.Result.Proposed = boardpb.Proposed_PROPOSED_NO
			case !repeat: // it broke under the call
				e.Result.Proposed = boardpb.Proposed_PROPOSED_UNKNOWN
				e.Result.Hint = "it may have been done: the status tells"
			}
		}
		return none, e
	}
	return resp, nil
}

// observed notes which peer a unary call reached; none means that it was never sent.
type observed struct {
	grpc.ClientConnInterface
	reached *peer.Peer
}

func (o observed) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return o.ClientConnInterface.Invoke(ctx, method, args, reply, append(opts, grpc.Peer(o.reached))...)
}

// tryElsewhere says whether another try is safe and may do better.
func tryElsewhere(res *boardpb.Result, repeat bool) bool {
	switch res.Code {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT, boardpb.Code_CODE_LIMIT_REQUESTS:
		return repeat || res.Proposed == boardpb.Proposed_PROPOSED_NO
	}
	return false
}
