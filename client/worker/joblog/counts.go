package joblog

import (
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Writer is implemented by the output writers of a lease. It lets the command line reach their Log, which the client does not
// export.
type Writer interface{ Log() *Log }

// changeCounts applies change to the counts, unless a board would refuse the new totals. It is called with l.mu held.
func (l *Log) changeCounts(change func(Tally)) error {
	next := Tally{}
	maps.Copy(next, l.counts)
	change(next)
	if err := next.Check(); err != nil {
		return err
	}
	l.counts = next
	l.detailsChanged()
	return nil
}

// Add raises a total.
func (l *Log) Add(name string, amount float64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changeCounts(func(t Tally) { t.Add(name, amount) })
}

// Take adopts a total that other processes of the job have worked out.
func (l *Log) Take(total *boardpb.Count) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changeCounts(func(t Tally) { t[total.Name] = total })
}

// Doubt is [Tally.Doubt], but returns a warning only once for each name.
func (l *Log) Doubt(name string, total float64, amidSteps bool) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.doubted, name) {
		return ""
	}
	doubt := l.counts.Doubt(name, total, amidSteps)
	if doubt != "" {
		l.doubted = append(l.doubted, name)
	}
	return doubt
}

// HasTotal tells whether the attempt has counted under this name.
func (l *Log) HasTotal(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts[name] != nil
}

// Carry returns the totals that the board may lack, so that a command which does not end the attempt can take them along.
// Call answered after that command.
func (l *Log) Carry() (totals []*boardpb.Count, answered func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.counts) == 0 || l.delivered == l.changes {
		return nil, func() {}
	}
	detailsBefore := l.details // a counter that rises with each change of the counts or the progress
	return l.counts.Counts(), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		// If the counts have changed while the command was on its way, the command may have overwritten newer totals on the
		// board. So the counts are sent again.
		if l.details != detailsBefore {
			l.detailsChanged()
		}
	}
}

// NoteRefusedCount records that the job has given a count that no board takes.
func (l *Log) NoteRefusedCount() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countRefused = true
}

// HasRefusedCount tells whether [Log.NoteRefusedCount] was called.
func (l *Log) HasRefusedCount() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.countRefused
}
