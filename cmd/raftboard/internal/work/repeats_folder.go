package work

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftboard/cmd/raftboard/internal/cli"
)

const (
	maxReasons   = 64
	maxLines     = 512      // the most lines that are remembered, for all jobs together
	maxJobLines  = 256      // the most lines of one job that are compared, so that a job that prints much is not slowed down
	maxHeldBytes = 64 << 10 // the most output of one job that is held back

	// A line that was shown before is held back, and dropped if its job then fails. It is held for holdFor, or for
	// holdWhileFailing if the last job has failed.
	holdFor          = 2 * time.Second
	holdWhileFailing = 30 * time.Second

	// countEvery is how long a failure can go unmentioned.
	countEvery = time.Minute
)

// repeatFolder folds repeated failures into a count: it decides which output and which reasons of jobs are shown. It is safe
// for concurrent use.
type repeatFolder struct {
	Say func(message string)

	mu       sync.Mutex
	lines    []failureText
	reasons  []*reason   // the one that came up last is at the end
	failing  bool        // the last attempt that ended has failed
	counting *time.Timer // calls Count; nil if no count is due
}

type reason struct {
	failureText
	attempts, parked uint64
	told             uint64 // how many of the attempts the user has been told of
}

// foldedJob is one attempt at an item.
type foldedJob struct {
	folder *repeatFolder
	names  itemNames
	show   func(lines []byte)

	compared int  // how many lines it has printed
	hadNews  bool // it has printed a line that was not shown before
	ended    bool
	held     []byte
	holding  *time.Timer
}

// Begin announces an attempt. The input may be nil.
func (f *repeatFolder) Begin(key string, input []byte) *foldedJob {
	return &foldedJob{folder: f, names: itemNamesOf(key, input)}
}

// Filter returns a function that passes whole lines on to show. It holds back those that were shown before.
// The first new line releases them, so that a different traceback appears in full.
func (j *foldedJob) Filter(show func(lines []byte)) func(lines []byte) {
	return func(lines []byte) {
		j.folder.mu.Lock()
		defer j.folder.mu.Unlock()
		j.show, j.held = show, append(j.held, lines...)
		for line := range bytes.Lines(lines) {
			j.compared++
			if j.compared > maxJobLines || j.folder.learn(failureText{string(line), j.names}) {
				j.hadNews = true
			}
		}
		switch {
		case j.hadNews || j.ended || len(j.held) > maxHeldBytes:
			j.release()
		case j.holding == nil:
			j.hold()
		}
	}
}

// learn remembers a line, and tells whether it is new.
func (f *repeatFolder) learn(line failureText) bool {
	if slices.ContainsFunc(f.lines, func(known failureText) bool { return sameLine(known, line) }) {
		return false
	}
	if len(f.lines) == maxLines {
		f.lines = slices.Delete(f.lines, 0, 1)
	}
	f.lines = append(f.lines, line)
	return true
}

func (j *foldedJob) hold() {
	wait := holdFor
	if j.folder.failing {
		wait = holdWhileFailing
	}
	j.holding = time.AfterFunc(wait, func() {
		j.folder.mu.Lock()
		defer j.folder.mu.Unlock()
		j.release()
	})
}

func (j *foldedJob) release() {
	if j.holding != nil {
		j.holding.Stop()
	}
	if len(j.held) > 0 {
		j.show(j.held)
	}
	j.held, j.holding = j.held[:0], nil
}

// End is for an attempt that did not fail. It shows the lines that were held back.
func (j *foldedJob) End() {
	j.folder.mu.Lock()
	defer j.folder.mu.Unlock()
	j.ended, j.folder.failing = true, false
	j.release()
}

// Fail counts a failure, and drops the lines that were shown before. It tells whether the reason is new, and so has to be shown.
func (j *foldedJob) Fail(why string, parked bool) (isNew bool) {
	f := j.folder
	f.mu.Lock()
	defer f.mu.Unlock()
	j.ended, j.held, f.failing = true, nil, true
	j.release()
	r := f.reasonFor(failureText{why, j.names})
	r.attempts++
	if parked {
		r.parked++
	}
	if r.attempts > 1 && f.counting == nil {
		f.counting = time.AfterFunc(countEvery, f.Count)
	}
	return r.attempts == 1
}

func (f *repeatFolder) reasonFor(text failureText) *reason {
	// told begins at 1, because the caller of Fail shows the first failure itself.
	r := &reason{failureText: text, told: 1}
	if i := slices.IndexFunc(f.reasons, func(known *reason) bool { return sameReason(known.failureText, text) }); i >= 0 {
		r = f.reasons[i]
		f.reasons = slices.Delete(f.reasons, i, i+1)
	} else if len(f.reasons) == maxReasons {
		f.tell(f.reasons[0])
		f.reasons = slices.Delete(f.reasons, 0, 1)
	}
	f.reasons = append(f.reasons, r)
	return r
}

func (f *repeatFolder) tell(r *reason) {
	if r.told < r.attempts {
		r.told = r.attempts
		f.Say(fmt.Sprintf("%s failed like %s, %s parked: %s", cli.CountOf(r.attempts, "attempt"), r.Names[0], cli.CountOf(r.parked, "item"), r.Words))
	}
}

// Count says the total of each reason that has come up again since it was last mentioned.
func (f *repeatFolder) Count() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count()
}

func (f *repeatFolder) count() {
	if f.counting != nil {
		f.counting.Stop()
		f.counting = nil
	}
	for _, r := range f.reasons {
		f.tell(r)
	}
}

// Reset is Count, after which every line and reason is new again.
func (f *repeatFolder) Reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count()
	f.lines, f.reasons, f.failing = nil, nil, false
}

// CountParked is like Count, but also tells whether the failures that it knows account for exactly want parked items. If so,
// it prints every reason that has parked an item, even if that total was printed before.
func (f *repeatFolder) CountParked(want uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	var parked uint64
	for _, r := range f.reasons {
		parked += r.parked
	}
	for _, r := range f.reasons {
		if parked == want && r.parked > 0 {
			r.told = 0
		}
	}
	f.count()
	return parked == want
}
