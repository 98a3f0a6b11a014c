package check

// deadlinesPerEntry is how many due deadlines an entry ends beside those that its commands name.
// The others wait for the next entries. That happens when an election's grace ends and hundreds of
// loops, one for each claim over HTTP, fall due together.
const deadlinesPerEntry = 256

// overdue is an expired lease that the board may not have reached yet. The account counts it as
// ended all the same, because the board ends it before any command that could use it.
type overdue struct {
	window  *Window
	entries int // that may still follow before the board records the expiry
}

// allowLateRecord lets the board record an expiry as late as the deadlines ahead of it can explain.
// Delays are not counted: a grace does not hold them back, so they do not pile up.
func (acc *account) allowLateRecord(w *Window, deadlines int) {
	if entries := (deadlines - 1) / deadlinesPerEntry; entries > 0 {
		acc.overdue = append(acc.overdue, overdue{w, entries})
	}
}

// countEntry uses up one entry of each overdue lease.
func (acc *account) countEntry() {
	waiting := acc.overdue[:0]
	for _, o := range acc.overdue {
		o.window.recordedBy = acc.t
		if o.entries--; o.entries > 0 {
			waiting = append(waiting, o)
		}
	}
	acc.overdue = waiting
}
