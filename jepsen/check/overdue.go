package check

// deadlinesPerEntry is how many due deadlines the board handles in one log entry, besides those that the entry's
// commands name. The others wait for the next entries. That happens when the grace period after an election ends,
// and hundreds of loops (client sessions) expire together, because each claim over HTTP has its own.
const deadlinesPerEntry = 256

// overdue is an expired lease whose expiry the board may not have recorded yet. The checker counts it as ended all
// the same, because the board ends it before any command that could use it.
type overdue struct {
	window  *Window
	entries int // how many log entries may still follow before the board records the expiry
}

// allowLateRecord lets the board record an expiry as late as the deadlines ahead of it can explain.
// The delays of items are not counted: from feature level 2 on, a grace period does not hold them back, so they do not pile up.
func (acc *account) allowLateRecord(w *Window, deadlines int) {
	if entries := (deadlines - 1) / deadlinesPerEntry; entries > 0 {
		acc.overdue = append(acc.overdue, overdue{w, entries})
	}
}

// countEntry notes that another log entry was applied, so each overdue lease has one entry less in which to be recorded.
func (acc *account) countEntry() {
	waiting := acc.overdue[:0]
	for _, o := range acc.overdue {
		o.window.recordedBy = acc.t
		o.entries--
		if o.entries > 0 {
			waiting = append(waiting, o)
		}
	}
	acc.overdue = waiting
}
