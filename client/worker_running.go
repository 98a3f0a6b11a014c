package client

import (
	"context"
	"sync"

	"raftboard/client/worker/steps"
)

// A post with generated keys is recorded under the job that its context names. With another context, such as that of the function
// around the job, every attempt would post the items again. The goroutines of a job carry a label, by which such a post is refused.
// The label cannot stand in for the context, because a goroutine that one job has started may serve others.

// runningJobs has the ids in the labels of the jobs that a client's workers run now.
type runningJobs struct {
	mu  sync.Mutex
	ids map[string]bool
}

// enter marks the calling goroutine, and those that it starts from now on, as those of a job.
func (r *runningJobs) enter(ctx context.Context) (leave func()) {
	id, unlabel := steps.EnterJob(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ids == nil {
		r.ids = map[string]bool{}
	}
	r.ids[id] = true
	return func() {
		unlabel()
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.ids, id)
	}
}

func (r *runningJobs) isEmpty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.ids) == 0
}

func (r *runningJobs) has(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ids[id]
}

// isCalledByJob tells whether the caller's goroutine comes from a job that still runs.
func (c *Client) isCalledByJob() bool {
	if c.parent != nil { // c is the client of a scoped job
		return c.parent.isCalledByJob()
	}
	// The first test spares most posts a stack trace.
	return !c.running.isEmpty() && c.running.has(steps.JobOfCaller())
}

// outsideJobKey holds the lease of the job that OutsideJob has set aside, which may be nil.
type outsideJobKey struct{}

// OutsideJob returns a context for posts that belong to no job, although a job or one of its goroutines makes them.
// [Board.PostTo] then posts anew in every attempt.
func OutsideJob(ctx context.Context) context.Context {
	item, _ := ctx.Value(jobKey{}).(underItem)
	return context.WithValue(ctx, outsideJobKey{}, item.lease)
}

// isOutsideJob is false again for a job whose worker was started with the context of OutsideJob.
func isOutsideJob(ctx context.Context) bool {
	setAside, isMarked := ctx.Value(outsideJobKey{}).(*Lease)
	item, _ := ctx.Value(jobKey{}).(underItem)
	return isMarked && setAside == item.lease
}

func refuseStrayPost() error {
	return Permanent(refusePostTo("lease", "nothing was posted, because a job makes this post without its context, so every attempt would repeat it",
		"pass the job's context; for a post that belongs to no job, pass client.OutsideJob(ctx)"))
}
