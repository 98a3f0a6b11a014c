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

	// Tests set these, so that a few items take many entries and many steps. Limit replaces PerEntry, and StepItems is how
	// many items one step of a long command may take. 0 means the real limit.
	Limit, StepItems int
}

// Begin starts a log entry with a full budget. If bounded is false, as it is below feature level 4, the budget never runs out.
func (e *Entry) Begin(bounded bool) { e.bounded, e.left = bounded, e.Whole() }

// Whole is the budget that an entry begins with.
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

// Overdrawn tells that the entry has gone far beyond its budget, through work that could not wait. A caller that has a cheaper
// way to do its work must then take that way.
func (e *Entry) Overdrawn() bool { return e.bounded && e.left < -PerEntry/2 }

// Within runs f, and lets it use at most the given units of the remaining budget.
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
