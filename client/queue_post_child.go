package client

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/worker/steps"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// Enqueue posts up to 256 items in one commit, each with its priority, delay and prerequisites. It posts all of them or none,
// and Result.FailedOp names the item that was refused. For a longer list, use [Board.PostAll].
// With Children and no Fence, the parent is found as for PostAllOptions.Child.
func (b *Board) Enqueue(ctx context.Context, op *boardpb.Enqueue) (*boardpb.Result, error) {
	if !op.GetChildren() || op.Fence != nil {
		return b.writes.Enqueue(ctx, op)
	}
	loop, parent, err := b.findParent(ctx)
	if err != nil {
		return nil, err
	}
	op = proto.CloneOf(op)
	op.Fence, op.Step = parent.Lease, cmp.Or(op.Step, parent.Step(ctx))
	return loop.Enqueue(ctx, op)
}

// longestTurnInNode bounds enqueueInTurn inside a node, whose caller has a timeout of its own, and asks again.
const longestTurnInNode = 4 * time.Second

// enqueueInTurn sends a post. It repeats that of a new child while the board gives the other branches of the job time to repeat their
// earlier posts. The board ends that by taking the child, or by refusing it for good.
func (w writes) enqueueInTurn(ctx context.Context, op *boardpb.Enqueue) (*boardpb.Result, error) {
	began := time.Now()
	for try := 0; ; try++ {
		res, err := w.send(ctx, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})
		isEarly := err != nil && resultOf(err).GetField() == leaseinfo.FieldCatchingUp
		if !isEarly || w.c.node != nil && time.Since(began) > longestTurnInNode {
			return res, err
		}
		if err := w.c.rest(ctx, backoff(try, 20*time.Millisecond, time.Second)); err != nil {
			return nil, fmt.Errorf("nothing was posted: %w", err)
		}
		// The board may remember the refusal under the caller's idempotency key. A child needs none, because a repeat finds its mark.
		ctx = WithIdempotencyKey(inprocess.Patient(ctx), "")
	}
}

// findParent returns the job that posts children, and the loop that holds its lease.
func (b *Board) findParent(ctx context.Context) (*Loop, *steps.PostingJob, error) {
	const elsewhere = "a child must be posted to the board of its parent, and through the same client"
	job, loop, err := b.findJob(ctx)
	switch {
	case err != nil:
		return nil, nil, err
	case job == nil:
		return nil, nil, refusePostTo("child", "only a job can post a child, and this post comes from none",
			"post it from a job, in Go with the job's context, or post it as an ordinary item")
	// Another process holds the job's lease, so this one attaches to that loop.
	case loop == nil && (job.Board == "" || job.Board == b.name):
		return b.AttachLoop(job.Loop), job, nil
	case loop != nil && loop.b.c == b.c && loop.b.name == b.name:
		return loop, job, nil
	}
	return nil, nil, refusePostTo("child", elsewhere, "use the job's own board, or post it as an ordinary item")
}

// admitPost registers a post of a job, so that no wait suspends the job in the middle of it. Call leave after the post.
func (c *Client) admitPost(ctx context.Context) (leave func(), _ error) {
	var gate *steps.Gate
	// Use the gate of the job whose lease ctx carries, or else that of the job for which a worker may have started this process.
	// There is no gate inside a node, or if ctx describes a job of another process.
	if item, _ := ctx.Value(jobKey{}).(underItem); item.lease != nil {
		gate = &item.lease.stepLedger().Gate
	} else if c.node == nil && steps.PostingJobIn(ctx) == nil {
		gate = &c.inheritedGate
	} else {
		return func() {}, nil
	}
	if err := gate.Enter(ctx); err != nil {
		return nil, fmt.Errorf("nothing was posted: %w", err)
	}
	return gate.Leave, nil
}
