package steps

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"

	"raftboard/fsm/leaseinfo"
)

// PostCounter numbers the posts of an attempt that runs in this process, so that posts with the same content can be told apart. It
// also knows in which step each post is made. The zero value is ready.
type PostCounter struct {
	mu    sync.Mutex
	calls map[string]int
	names map[string]bool // those of the named posts

	running map[string]*runningStep // the innermost step that each goroutine runs itself, by the goroutine's id
	labeled map[string]*runningStep // each step, by the label that its goroutines inherit
}

type runningStep struct {
	name  string
	try   *Try
	outer *runningStep
	ended bool
}

// within tells whether s is the step with this name, or lies inside it.
func (s *runningStep) within(name string) bool {
	return s != nil && (s.name == name || s.outer.within(name))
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

// EnterStep says that the posts of the calling goroutine, and of those that it starts from now on, belong to a step.
// InStep is not enough, because the function of typed.Step gets no context of its own.
func (c *PostCounter) EnterStep(ctx context.Context, name string) (leave func()) {
	caller := callingGoroutine()
	label := caller.job() + beforeStep + rand.Text()
	setLabel(ctx, label)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		c.running, c.labeled = map[string]*runningStep{}, map[string]*runningStep{}
	}
	before := c.running[caller.id]
	step := &runningStep{name: name, try: TryIn(ctx), outer: cmp.Or(before, c.labeled[caller.label])}
	c.running[caller.id], c.labeled[label] = step, step
	return func() {
		setLabel(ctx, caller.label)
		c.mu.Lock()
		defer c.mu.Unlock()
		step.ended = true
		c.running[caller.id] = before
		if before == nil {
			delete(c.running, caller.id)
		}
	}
}

// Step is the name of the step in which the caller runs, or "".
func (c *PostCounter) Step(ctx context.Context) string {
	named := StepIn(ctx)
	if !c.anyRuns() {
		return named
	}
	caller := callingGoroutine()
	c.mu.Lock()
	defer c.mu.Unlock()
	if own := c.running[caller.id]; own != nil {
		return own.name
	}
	// The goroutine of a pool may outlive the step that has started it, or be given the context of another step.
	starter := c.labeled[caller.label]
	for starter != nil && starter.ended {
		starter = starter.outer
	}
	agreesWithContext := named == "" || starter.within(named)
	if starter != nil && agreesWithContext {
		return starter.name
	}
	return named
}

// anyRuns spares most posts the stack trace that finds their step.
func (c *PostCounter) anyRuns() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.running) > 0
}

// During gives [PostingJob.During] for a job that began with EnterJob. It names all running steps if nothing tells where the caller runs.
func (c *PostCounter) During(ctx context.Context) (names []string) {
	if StepIn(ctx) != "" || !c.anyRuns() {
		return nil
	}
	caller := callingGoroutine()
	c.mu.Lock()
	defer c.mu.Unlock()
	hasLabel := caller.isOutsideSteps() || c.labeled[caller.label] != nil
	if hasLabel || c.running[caller.id] != nil {
		return nil
	}
	for _, step := range c.running {
		for ; step != nil; step = step.outer {
			if !step.ended {
				names = append(names, step.name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// StepOfChildren implements [PostingJob.Step]. When a job posts children, the board needs the step to know whether a later attempt will
// repeat the post.
// A step may hand work to a goroutine that it has not started. So while any step runs, a post outside a known step
// gets leaseinfo.OwnCheckpoint, which says that later attempts may skip it.
func (c *PostCounter) StepOfChildren(ctx context.Context) string {
	step := c.Step(ctx)
	if step == "" && c.anyRuns() {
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
