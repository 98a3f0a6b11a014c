package limits

import "math"

// The prices of work, in units. A unit takes about a tenth of a microsecond.
const (
	KeyWork    = 2  // passing a key in an index, or comparing it with a pattern
	ReadWork   = 10 // decoding a record, or moving a link in an index
	ChangeWork = 80 // storing a record
)

// WorkPerEntry is the work budget of a log entry, in those units.
const WorkPerEntry = 256_000

// Budget is what is left of the work budget of the current log entry. Its zero value has no bound.
type Budget struct {
	bounded bool
	left    int

	// Tests set these, so that a few items take many entries and many steps. Limit replaces WorkPerEntry, and StepItems is how
	// many items one step of a long command may take. 0 means the real limit.
	Limit, StepItems int
}

// Begin starts a log entry with a full budget. If bounded is false, as it is below feature level 4, the budget never runs out.
func (e *Budget) Begin(bounded bool) { e.bounded, e.left = bounded, e.Whole() }

// Whole is the budget that an entry begins with.
func (e *Budget) Whole() int {
	if e.Limit > 0 {
		return e.Limit
	}
	return WorkPerEntry
}

// Spend counts work that was done, which may be more than was left.
func (e *Budget) Spend(units int) { e.left -= units }

// Left is how much more work may begin.
func (e *Budget) Left() int {
	if !e.bounded {
		return math.MaxInt
	}
	return max(e.left, 0)
}

// Spent tells that further work belongs in a later entry.
func (e *Budget) Spent() bool { return e.Left() == 0 }

// Overdrawn tells that the entry has gone far beyond its budget, through work that could not wait. A caller that has a cheaper
// way to do its work must then take that way.
func (e *Budget) Overdrawn() bool { return e.bounded && e.left < -WorkPerEntry/2 }

// Within runs f, and lets it use at most the given units of the remaining budget.
func (e *Budget) Within(units int, f func()) {
	withheld := max(0, e.left-units)
	e.left -= withheld
	defer func() { e.left += withheld }()
	f()
}

// Unbounded runs work that cannot stop halfway. It still counts against the rest of the entry.
func (e *Budget) Unbounded(f func()) {
	defer func(was bool) { e.bounded = was }(e.bounded)
	e.bounded = false
	f()
}
