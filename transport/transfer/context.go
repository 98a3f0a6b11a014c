package transfer

import (
	"context"
	"errors"
	"sync"
	"time"
)

// WithTimeout is context.WithTimeout, except that Excuse moves its deadline. So do not keep what Deadline returns.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	inner, cancel := context.WithCancelCause(parent)
	c := &elastic{Context: parent, inner: inner, deadline: time.Now().Add(timeout)}
	c.timer = time.AfterFunc(timeout, func() { cancel(errExpired) })
	if timeout <= 0 {
		cancel(errExpired)
	}
	return c, func() { c.timer.Stop(); cancel(nil) }
}

// Excuse extends the timeouts that WithTimeout has put on ctx by one Step, because a transfer is making progress. Other
// deadlines stay as they are.
func Excuse(ctx context.Context) {
	until := time.Now().Add(Step)
	for c := elasticOf(ctx); c != nil; c = elasticOf(c.Context) {
		c.mu.Lock()
		// Several calls may share ctx. c.excused is the time up to which one of them has extended it, so that no time is added
		// twice.
		if more := min(Step, until.Sub(c.excused)); more > 0 && c.timer.Stop() {
			c.deadline, c.excused = c.deadline.Add(more), until
			c.timer.Reset(time.Until(c.deadline))
		}
		c.mu.Unlock()
	}
}

// ExcuseWhile keeps the deadline of ctx a second away for as long as moving reports a transfer that makes progress, until
// stop is called. It costs a quick call only a timer.
func ExcuseWhile(ctx context.Context, moving func() bool) (stop func()) {
	if elasticOf(ctx) == nil {
		return func() {}
	}
	stopped := make(chan struct{})
	late := time.AfterFunc(Step/2, func() {
		for ctx.Err() == nil {
			if deadline, _ := ctx.Deadline(); time.Until(deadline) < time.Second && moving() {
				Excuse(ctx)
			}
			select {
			case <-time.After(Step / 2):
			case <-stopped:
				return
			}
		}
	})
	return func() { late.Stop(); close(stopped) }
}

var errExpired = errors.New("the timeout has passed")

// elastic is a context whose deadline can move. inner supplies its Done channel. It takes its values from its parent and not
// from inner, so that package context cannot find inner and attach derived contexts to it directly. They then take their error
// from Err, and so report DeadlineExceeded.
type elastic struct {
	context.Context
	inner context.Context
	timer *time.Timer

	mu                sync.Mutex
	deadline, excused time.Time
}

type elasticKey struct{}

func elasticOf(ctx context.Context) *elastic {
	c, _ := ctx.Value(elasticKey{}).(*elastic)
	return c
}

func (c *elastic) Value(key any) any {
	if key == (elasticKey{}) {
		return c
	}
	return c.Context.Value(key)
}

func (c *elastic) Done() <-chan struct{} { return c.inner.Done() }

func (c *elastic) Err() error {
	err := c.inner.Err()
	if err != nil && errors.Is(context.Cause(c.inner), errExpired) {
		return context.DeadlineExceeded
	}
	return err
}

func (c *elastic) Deadline() (time.Time, bool) {
	outer, bounded := c.Context.Deadline()
	c.mu.Lock()
	defer c.mu.Unlock()
	if bounded && outer.Before(c.deadline) {
		return outer, true
	}
	return c.deadline, true
}

// AfterFunc lets package context watch c without a goroutine for each context that is derived from it.
func (c *elastic) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(c.inner, f) }
