package httpapi

import (
	"cmp"
	"context"
	"errors"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/steps"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// toQueue has the members of a post whose keys the node generates.
type toQueue struct {
	To            *string  `json:"to" doc:"Instead of key: a queue, such as emails. Each item gets a new key below it, which sorts by time."`
	Call          string   `json:"call" doc:"With to and lease: a text that tells this post from the job's equal ones, such as its number. The default is the Idempotency-Key. Without either, the second equal post of an attempt is refused. A later attempt that repeats a post gets the same keys, and posts nothing."`
	During        []string `json:"during" doc:"With call: the running steps of your job that may be making this post, if you cannot tell. An attempt that skips one of them is refused an equal post, which may or may not be a repeat."`
	RepostRemoved bool     `json:"repost_removed" doc:"With call: post an item again if it was removed since an earlier attempt posted it."`
}

// post sends the items to the queue in.To. held is the lease of the job that posts them, or nil.
// single says that the request had one item rather than a list, so the answer needs no list of keys.
func (in toQueue) post(q *request, op *boardpb.Enqueue, held *lease.Handle, single bool) (jsonform.Object, error) {
	ctx := q.ctx
	switch {
	case in.To == nil:
		return nil, badRequest("call", `leave out call, and send "accept_identical":true`, "call is for a post with to")
	case op.SkipExisting, op.AcceptIdentical, op.Backlog != nil:
		return nil, badRequest("to", "leave them out; to repeat the request safely, send the header Idempotency-Key",
			"with to, every key is new, so skip_existing, accept_identical and backlog do not apply")
	case held != nil:
		ctx = q.withCall(jobOf(held, op.Step), in.Call, in.During)
	case in.Call != "":
		return nil, callNeedsLease()
	}
	keys, res, err := q.board.PostTo(ctx, *in.To, op.Items, client.PostToOptions{RepostRemoved: in.RepostRemoved, Child: op.Children})
	return postedKeys(keys, res, err, single)
}

// postNamed sends children to which their job has given a name, with their own keys or to the queue in.To.
func (in toQueue) postNamed(q *request, name string, op *boardpb.Enqueue, held *lease.Handle, single bool) (jsonform.Object, error) {
	allowsRepeats := op.SkipExisting || op.AcceptIdentical || op.Backlog != nil
	queue := ""
	switch {
	case !op.Children:
		return nil, badRequest("name", `add "child":true, or give the item a "key" instead`, "only a post of children has a name")
	case allowsRepeats, in.Call != "", in.RepostRemoved:
		return nil, badRequest("name", "leave them out", "the name identifies the post, so skip_existing, accept_identical, backlog, call and repost_removed do not apply")
	case in.To != nil:
		queue = *in.To
	}
	keys, res, err := q.board.PostNamed(steps.WithPostingJob(q.ctx, jobOf(held, op.Step)), name, queue, op.Items)
	return postedKeys(keys, res, err, single)
}

func jobOf(held *lease.Handle, step string) *steps.PostingJob {
	return &steps.PostingJob{Lease: held.Ref(), Loop: held.Loop, Step: func(context.Context) string { return step }}
}

// withCall returns the context for a post of a job. call tells it from the job's equal posts, and may be "".
func (q *request) withCall(job *steps.PostingJob, call string, during []string) context.Context {
	call = cmp.Or(call, q.idempotencyKey) // requests with different keys are different posts
	job.Call = func(context.Context, string) (string, error) { return call, nil }
	job.During, job.IsUnnumbered = during, call == ""
	return steps.WithPostingJob(q.ctx, job)
}

func callNeedsLease() error {
	return badRequest("call", "add ?lease=$RAFTBOARD_LEASE; outside a job, send the header Idempotency-Key instead", "call needs the lease of a job")
}

// isEarly tells whether the board has refused a new child only for now.
func isEarly(err error) bool {
	refusal, is := errors.AsType[*client.Error](err)
	return is && refusal.Result.GetField() == leaseinfo.FieldCatchingUp
}

func postedKeys(keys []string, res *boardpb.Result, err error, single bool) (jsonform.Object, error) {
	if err != nil {
		return nil, err
	}
	posted := client.Posted{New: int(res.Tally.GetPosted()), Existing: int(res.Tally.GetExisting())}
	answer := append(jsonform.Result(res), jsonform.Posted(len(keys), posted)...)
	if !single {
		answer.Add("keys", keys)
	}
	return answer, nil
}
