package budget

import "math"

// The prices of work, in units. A unit takes about a tenth of a microsecond.
const (
	Key    = 2  // passing a key in an index, or comparing it with a pattern
	Read   = 10 // decoding a record, or moving a link in an index
	Change = 80 // storing a record
)

// PerEntry is the work budget of a log entry, in those units.
const PerEntry = 256_000

// Entry is what is left of the work budget of the current log entry. Its zero value has no bound.
type Entry struct {
	bounded bool
	left    int

	// Tests set these, so that a few items take many entries and many steps. 0 is the real limit.
	Limit, StepItems int
}

// Begin starts a log entry.
func (e *Entry) Begin(bounded bool) { e.bounded, e.left = bounded, e.Whole() }

// Whole is what an entry begins with.
func (e *Entry) Whole() int {
	if e.Limit > 0 {
		return e.Limit
	}
	return PerEntry
}

// Spend counts work that was done, which may be more than was left.
func (e *Entry) Spend(units int) { e.left -= units }

// Left is how much more work may begin.
func (e *Entry) Left() int {
	if !e.bounded {
		return math.MaxInt
	}
	return max(e.left, 0)
}

// Spent tells that further work belongs in a later entry.
func (e *Entry) Spent() bool { return e.Left() == 0 }

// Overdrawn tells that work which cannot wait has gone far beyond the budget, so that whatever has a cheaper way must take it.
func (e *Entry) Overdrawn() bool { return e.bounded && e.left < -PerEntry/2 }

// Within runs f with at most so many units of what is left.
func (e *Entry) Within(units int, f func()) {
	withheld := max(0, e.left-units)
	e.left -= withheld
	defer func() { e.left += withheld }()
	f()
}

// Unbounded runs work that cannot stop halfway. It still counts against the rest of the entry.
func (e *Entry) Unbounded(f func()) {
	defer func(was bool) { e.bounded = was }(e.bounded)
	e.bounded = false
	f()
}
