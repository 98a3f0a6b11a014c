package steps

import (
	"context"
	"os"
	"sync/atomic"
)

// CutOffVariable tells the command of a step which file exists once the pieces of that call no longer count.
const CutOffVariable = "RAFTBOARD_STEP_CUT_OFF"

// A Try is one run of a step's function. Readers know pieces only by the name of their step, so the sender must keep out those of
// a try that has failed, or that overlaps another of its name. A nil Try stands for the code outside steps.
type Try struct {
	name string
	call Call   // nil if the step runs in another process
	file string // see CutOffVariable; "" if no other process takes part

	hasFailed, hasLost atomic.Bool
}

// A SharedCall is a Call whose function starts other processes.
type SharedCall interface {
	// CutOffFile is the value of CutOffVariable for those.
	CutOffFile() string
}

// NewTry begins the try of a call.
func NewTry(name string, call Call) *Try {
	try := &Try{name: name, call: call}
	if shared, is := call.(SharedCall); is {
		try.file = shared.CutOffFile()
	}
	return try
}

// InheritedTry returns the try whose command this process belongs to, or nil.
func InheritedTry() *Try {
	if name := os.Getenv(StepVariable); name != "" {
		return &Try{name: name, file: os.Getenv(CutOffVariable)}
	}
	return nil
}

// Environ has the variables from which InheritedTry finds the try.
func (t *Try) Environ() []string {
	return []string{StepVariable + "=" + t.name, CutOffVariable + "=" + t.file}
}

// Step is the name of the try's step.
func (t *Try) Step() string {
	if t == nil {
		return ""
	}
	return t.name
}

// Fail must come before the reset of the try's pieces, so that none slips in behind that.
func (t *Try) Fail() {
	t.hasFailed.Store(true)
	if t.file != "" {
		_ = os.WriteFile(t.file, nil, 0o644) // the next call of the name writes it too, and does not begin if it cannot
	}
}

// IsCutOff tells whether the try has failed, as far as this process can know. To another process, an overlap looks the same.
func (t *Try) IsCutOff() bool {
	switch {
	case t == nil:
		return false
	case t.call == nil && t.file != "":
		_, err := os.Lstat(t.file)
		return err == nil
	}
	return t.hasFailed.Load()
}

// IsShared tells whether calls of the name have overlapped.
func (t *Try) IsShared() bool { return t != nil && t.call != nil && t.call.Shared() }

// HasLost tells whether the job had its result while the try still ran.
func (t *Try) HasLost() bool { return t != nil && t.hasLost.Load() }

type tryKey struct{}

// InTry says that the pieces emitted with ctx belong to a try.
func InTry(ctx context.Context, try *Try) context.Context {
	return context.WithValue(ctx, tryKey{}, try)
}

// TryIn returns what InTry was given, or nil.
func TryIn(ctx context.Context) *Try {
	try, _ := ctx.Value(tryKey{}).(*Try)
	return try
}

// withinTry tells whether s is the step of this try, or lies inside it.
func (s *runningStep) withinTry(try *Try) bool {
	return s != nil && (s.try == try || s.outer.withinTry(try))
}

// Try is [PostCounter.Step] for a piece. Unlike that, it finds a step that has failed and has left the caller running.
func (c *PostCounter) Try(ctx context.Context) *Try {
	if step := c.stepOfPiece(ctx); step != nil {
		return step.try
	}
	return TryIn(ctx)
}

// stepOfPiece returns nil if the caller's goroutine says nothing, or contradicts its context.
func (c *PostCounter) stepOfPiece(ctx context.Context) *runningStep {
	c.mu.Lock()
	hasNone := len(c.labeled) == 0
	c.mu.Unlock()
	if hasNone {
		return nil
	}
	caller := callingGoroutine()
	c.mu.Lock()
	defer c.mu.Unlock()
	if own := c.running[caller.id]; own != nil {
		return own
	}
	starter := c.labeled[caller.label]
	for starter != nil && starter.ended && !starter.try.IsCutOff() {
		starter = starter.outer
	}
	if given := TryIn(ctx); given != nil && !starter.withinTry(given) {
		return nil
	}
	return starter
}

// RunningTries lists the tries whose functions have not ended.
func (c *PostCounter) RunningTries() (tries []*Try) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, step := range c.running {
		for ; step != nil; step = step.outer {
			if !step.ended && step.try != nil {
				tries = append(tries, step.try)
			}
		}
	}
	return tries
}

// CutOffLosers runs when the job has its result. A try that still runs has no part in that, unless the caller is inside it.
func (c *PostCounter) CutOffLosers(ctx context.Context) (losers []*Try) {
	running := c.RunningTries()
	if len(running) == 0 {
		return nil
	}
	own := c.stepOfPiece(ctx)
	for _, try := range running {
		if !own.withinTry(try) && try != TryIn(ctx) {
			try.hasLost.Store(true)
			losers = append(losers, try)
		}
	}
	return losers
}
