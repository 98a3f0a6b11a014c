package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// PostTo generates keys, so a job that runs again would post its items twice. To prevent that, a post from a job records
// its first generated name as a step of the job's item, where later attempts find it.

// postRecord is the value of a post's step. It is stored before the post, so that a crash cannot lose the name,
// and again afterwards, so that an item which was done and removed is not taken for one that never arrived.
type postRecord struct {
	First  string   `json:"first,omitempty"`
	Posted bool     `json:"posted"`
	Keys   []string `json:"keys,omitempty"` // instead of those two, in the record of a post with a name
	// During names the steps that may have made the post, although it is recorded outside them.
	During []string `json:"during,omitempty"`
	// SentIn is the last generation that has made or repeated the post. It is set if the job does not number equal posts.
	SentIn uint64 `json:"sent_in,omitempty"`
}

// batchKey marks the context of a job that has several items.
type batchKey struct{}

// findJob returns the job that posts, or nil. The loop is nil if another process holds the lease.
func (b *Board) findJob(ctx context.Context) (*steps.PostingJob, *Loop, error) {
	// The next attempt may group the items differently, so no guess would be right.
	const inBatch = "a job that works on a batch must say which of its items a post belongs to"
	// Inside a node, look no further than ctx, because the node's environment variables are not those of its callers.
	if job := steps.PostingJobIn(ctx); job != nil || b.c.node != nil {
		return job, nil, nil
	}
	if isOutsideJob(ctx) {
		return nil, nil, nil
	}
	if item, _ := ctx.Value(jobKey{}).(underItem); item.lease != nil {
		counter := &item.lease.posts
		job := &steps.PostingJob{Lease: item.lease.For(), Call: counter.Call, Step: counter.StepOfChildren, TakeName: counter.TakeName}
		if item.lease.hasJob.Load() { // outside a worker, each step is given its own context, which tells its posts
			job.During = counter.During(ctx)
		}
		return job, item.lease.loopVia(b), nil
	}
	if ctx.Value(batchKey{}) != nil {
		return nil, nil, refusePostTo("lease", inBatch, "pass lease.Context() of that item as the context")
	}
	if b.c.isCalledByJob() {
		return nil, nil, refuseStrayPost()
	}
	job, isBatch := steps.InheritedJob()
	if isBatch {
		return nil, nil, refusePostTo("lease", inBatch,
			`put RAFTBOARD_LEASE="$lease" before the command, with the field lease of that item's line; or give the new item a key`)
	}
	return job, nil, nil
}

// joinJob gives a job's post the name that it had in an earlier attempt, or records the new name.
func (p *namedPost) joinJob(ctx context.Context, digest func() string) error {
	job, loop, err := p.b.findJob(ctx)
	if job == nil {
		return err
	}
	home := p.b // the board of the job's item; p.b is the board that gets the post
	if loop != nil {
		home = loop.b
	} else if job.Board != "" && job.Board != home.name {
		home = p.b.c.Board(job.Board)
	}
	got, _, err := home.Get(ctx, job.Lease.Key, ReadOptions{})
	parent := got.GetLease()
	isUnknown := errors.Is(err, ErrNotFound) || errors.Is(err, ErrUndeclaredNamespace)
	switch {
	case err != nil && !isUnknown:
		return err
	case job.Incarnation != "" && job.Incarnation != home.Incarnation(): // the job belongs to another cluster
		return nil
	// The job's item is done, so no later attempt could repeat the post.
	case isDoneUnder(got, job.Lease):
		return nil
	}
	if loop == nil {
		loop = home.AttachLoop(job.Loop)
	}
	p.loop, p.lease = loop, job.Lease
	if p.child {
		p.enclosingStep = job.Step(ctx)
	}
	// Record nothing if the leased key is not a posted item. Such a key serves as a lock, whose next holder does not continue this
	// holder's work. Without job.Call, which numbers equal posts, there is no name for the record.
	if job.Call == nil || !parent.GetPosted() {
		return nil
	}
	target := p.b.name
	// The job's own board is left out of the hash, because a fork of the board has the same steps under another board name.
	if target == home.name {
		target = ""
	}
	what := steps.Hash(target, p.queue, digest())
	call, err := job.Call(ctx, what)
	if err != nil {
		return err
	}
	p.step = steps.PostStepPrefix + steps.Hash(what, call)
	p.during = job.During
	if job.IsUnnumbered {
		p.sentIn = job.Lease.Generation
	}
	return p.loadOrStore(inprocess.Patient(ctx))
}

func isDoneUnder(item *wirepb.GetAnswer, lease *boardpb.LeaseRef) bool {
	return item.GetLease().GetGeneration() == lease.Generation && item.GetLease().GetState() == boardpb.LeaseState_LEASE_STATE_DONE
}

// leaveDoneJob handles a post that was refused because its job had completed without waiting for it. No later attempt would
// make up for that post, so it becomes an ordinary one, without the lease. leaveDoneJob tells whether that was the case.
func (p *namedPost) leaveDoneJob(ctx context.Context, refused error) bool {
	if p.loop == nil || refused == nil || resultOf(refused).Proposed == boardpb.Proposed_PROPOSED_UNKNOWN {
		return false
	}
	if got, _, _ := p.loop.b.Get(ctx, p.lease.Key, ReadOptions{}); !isDoneUnder(got, p.lease) {
		return false
	}
	p.loop, p.child, p.enclosingStep = nil, false, ""
	return true
}

func (p *namedPost) loadOrStore(ctx context.Context) error {
	if found, err := p.load(ctx); found || err != nil {
		return err
	}
	refused := p.store(ctx)
	// A copy of this request, sent to another node, has stored its record first.
	if errors.Is(refused, ErrRequestIDReused) {
		if found, err := p.load(ctx); found || err != nil {
			return err
		}
	}
	if errors.Is(refused, ErrForbidden) && resultOf(refused).Field == "loop" {
		return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "lease",
			Message: "a post from the job of " + p.lease.Key + " is recorded under its lease, which belongs to another name",
			Hint:    "post under the worker's name; or empty RAFTBOARD_LEASE, to post anew in every attempt"}}
	}
	return refused
}

// load reads the record of an earlier attempt's post, if there is one. The read fails if the lease is over.
func (p *namedPost) load(ctx context.Context) (found bool, _ error) {
	stored, _, err := p.loop.b.Steps(ctx, &wirepb.StepsQuery{Key: p.lease.Key, Generation: p.lease.Generation, Names: []string{p.step}}, ReadOptions{})
	if len(stored.GetSteps()) == 0 {
		return false, err
	}
	var record postRecord
	err = json.Unmarshal(stored.Steps[0].GetStep().GetValue(), &record)
	first, ok := keynames.ParseItemName(record.First)
	if p.keys != nil {
		ok = len(record.Keys) > 0 && !slices.Contains(record.Keys, "")
	}
	if err != nil || !ok {
		return false, refusePostTo("lease", fmt.Sprintf("the step %s of %s is not the record of a post", p.step, p.lease.Key),
			"give your own steps other names")
	}
	p.first, p.posted, p.keys = first, record.Posted, record.Keys
	if err := p.checkDuring(ctx, record.During); err != nil {
		return true, err
	}
	return true, p.checkSentIn(ctx, record.SentIn)
}

// checkSentIn refuses a post without a number if this attempt has made an equal one. It is either a further item or a request that
// was sent again, and only an idempotency key tells which.
func (p *namedPost) checkSentIn(ctx context.Context, earlier uint64) error {
	switch {
	case p.sentIn == 0:
		return nil
	case earlier != p.sentIn:
		return p.store(WithIdempotencyKey(ctx, ""))
	}
	return refusePostTo("call", "nothing was posted, because this attempt has already sent an equal post, for "+p.key(0),
		`number equal posts, as with "call":"2"; to repeat a request, send the header Idempotency-Key`)
}

// checkDuring is given the steps that may have made an earlier attempt's equal post. If this attempt skips one of them, the new post
// is either a repeat or another post. Nothing tells which, and a wrong choice would lose an item or double it, so it is refused.
func (p *namedPost) checkDuring(ctx context.Context, earlier []string) error {
	for names := range slices.Chunk(earlier, boardpb.MaxStepsAtOnce) {
		stored, _, err := p.loop.b.Steps(ctx, &wirepb.StepsQuery{Key: p.lease.Key, Names: names, WithoutValues: true}, ReadOptions{})
		if err != nil {
			return err
		}
		for _, row := range stored.Steps {
			if step := row.GetStep(); step.GetGeneration() != p.lease.Generation {
				return refusePostTo(leaseinfo.FieldUnclearStep, fmt.Sprintf("nothing was posted, because this may or may not be a repeat of %s, "+
					"which a thread of the job posted while the step %s ran, and that step is now skipped", p.key(0), step.GetName()),
					"make the posts differ, or let each say which step it belongs to; then retry the item")
			}
		}
	}
	p.during = slices.Compact(slices.Sorted(slices.Values(slices.Concat(earlier, p.during))))
	if len(p.during) <= len(earlier) {
		return nil
	}
	return p.store(WithIdempotencyKey(ctx, ""))
}

func (p *namedPost) store(ctx context.Context) error {
	record := postRecord{Keys: p.keys}
	if p.keys == nil {
		record = postRecord{First: p.first.String(), Posted: p.posted, During: p.during, SentIn: p.sentIn}
	}
	value, _ := json.Marshal(record) // plain fields cannot fail
	op := &boardpb.StoreSteps{Key: p.lease.Key, Generation: p.lease.Generation, Steps: []*boardpb.StepValue{{Name: p.step, Value: value}}}
	_, err := p.loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}})
	return err
}

// repeatChildren is called in place of a post that an earlier attempt has made. If the items are children, it tells the board that
// this attempt would have posted them too.
func (p *namedPost) repeatChildren(ctx context.Context, count int) error {
	if !p.child {
		return nil
	}
	ctx = WithIdempotencyKey(inprocess.Patient(ctx), "")
	for first := 0; first < count; first += leaseinfo.MaxRepeatedChildren {
		op := &boardpb.RepeatChildren{Key: p.lease.Key, Generation: p.lease.Generation, Step: p.enclosingStep}
		for i := first; i < min(count, first+leaseinfo.MaxRepeatedChildren); i++ {
			op.Items = append(op.Items, p.key(i))
		}
		_, err := p.loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_RepeatChildren{RepeatChildren: op}})
		if p.leaveDoneJob(ctx, err) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// finish records in the job's step that the board has the items. If that fails, the post has still succeeded, and the next attempt
// finds the items by their keys.
func (p *namedPost) finish(ctx context.Context) {
	if p.loop != nil && p.step != "" && !p.posted {
		p.posted = true
		_ = p.store(WithIdempotencyKey(inprocess.Patient(ctx), ""))
	}
}
