package steps

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"

	"raftboard/fsm/leaseinfo"
)

// PostCounter numbers the posts of an attempt that runs in this process, so that posts with the same content can be told apart. It
// also knows in which step each post is made. The zero value is ready.
type PostCounter struct {
	mu    sync.Mutex
	calls map[string]int
	steps map[string]string // the step that each goroutine is running
	names map[string]bool   // those of the named posts
}

type stepKey struct{}

// InStep says that the posts made with ctx belong to a step.
func InStep(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, stepKey{}, name)
}

// StepIn returns what InStep was given, or "".
func StepIn(ctx context.Context) string {
	name, _ := ctx.Value(stepKey{}).(string)
	return name
}

// EnterStep says that the posts of the calling goroutine belong to a step. InStep is not enough,
// because the function of typed.Step gets no context of its own.
func (c *PostCounter) EnterStep(name string) (leave func()) {
	id := goroutineID()
	outer := c.swapStep(id, name)
	return func() { c.swapStep(id, outer) }
}

func (c *PostCounter) swapStep(id, name string) (outer string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.steps == nil {
		c.steps = map[string]string{}
	}
	outer = c.steps[id]
	c.steps[id] = name
	if name == "" {
		delete(c.steps, id)
	}
	return outer
}

// goroutineID takes the caller's number from the stack trace of a new goroutine, which ends with "created by f in goroutine 7".
// The caller's own trace has it too, but printing that deep stack would take a tenth of a step's CPU time.
func goroutineID() string {
	trace := make(chan []byte, 1)
	go func() { trace <- debug.Stack() }()
	_, creator, _ := strings.Cut(string(<-trace), " in goroutine ")
	return strings.Fields(creator)[0]
}

// Step is the name of the step in which the caller runs, or "".
func (c *PostCounter) Step(ctx context.Context) string {
	id := goroutineID()
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.steps[id], StepIn(ctx))
}

// StepOfChildren implements [PostingJob.Step]. When a job posts children, the board needs the step to know whether a later attempt will
// repeat the post.
// A goroutine that a step has started cannot be told from any other goroutine. So while any step runs, a post outside a known step
// gets leaseinfo.OwnCheckpoint, which says that later attempts may skip it.
func (c *PostCounter) StepOfChildren(ctx context.Context) string {
	step := c.Step(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if step == "" && len(c.steps) > 0 {
		return leaseinfo.OwnCheckpoint
	}
	return step
}

// Call implements [PostingJob.Call]. It numbers the posts that have the same digest and step.
func (c *PostCounter) Call(ctx context.Context, digest string) (string, error) {
	step := c.Step(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls == nil {
		c.calls = map[string]int{}
	}
	hash := Hash(step, digest)
	c.calls[hash]++
	return fmt.Sprint(hash, "-", c.calls[hash]), nil
}

// TakeName implements [PostingJob.TakeName].
func (c *PostCounter) TakeName(name string) (giveBack func(), _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names[name] {
		return nil, ErrNameTaken
	}
	if c.names == nil {
		c.names = map[string]bool{}
	}
	c.names[name] = true
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.names, name)
	}, nil
}
