package joblog

import (
	"strings"
	"sync"
	"time"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
)

// Log holds the output, progress and counts of one attempt until the board has them. It is safe for concurrent use.
//
// Each change raises the counter changes, and the counter delivered catches up when the board acknowledges a report. While the two
// differ, the log is on the Reporter's list of logs to send. Progress, counts and the link to a shared log are called the details.
type Log struct {
	r          *Reporter
	owner      any
	key        string
	generation uint64

	mu sync.Mutex
	output
	printedAt    time.Time
	cause        string // why the attempt has ended, as Explain has logged it
	pendingCause string // a cause that goes into the progress if the board turns out to keep no output
	ended        bool
	offered      bool   // the board may have some of the output
	lastSent     bool   // the board knows that the output is complete
	behindAt     uint64 // how many bytes were printed when a report last had to leave some out; 0 if the last report had all

	barTimer *time.Timer // runs while the state of a progress bar is held back
	barBytes int         // how much the states of progress bars have added to the log
	redrawn  bool        // a progress bar has changed since the last report

	fromStdout bool // standard output becomes the item's result
	completed  bool // the board has accepted the item's completion

	// The details are sent whole, and the board keeps those that arrive last.
	progress   *string
	counts     Tally
	shares     *Log   // the log of the batch, which readers see instead of this one
	details    uint64 // rises with each change of the details
	newDetails bool   // the next report must carry the details

	changes, delivered uint64
	waitsSince         time.Time // zero unless the reporter lists it
	endingCommands     int       // commands in flight that end the attempt
	countRefused       bool      // the job has given a count that no board takes
	doubted            []string  // the names of the counts that the job was warned of
	refusal            *boardpb.Result
}

// changed makes sure that the Reporter lists the log. It is called with l.mu held.
func (l *Log) changed() {
	l.changes++
	if l.waitsSince.IsZero() {
		l.waitsSince = time.Now()
		l.r.add(l)
	}
}

func (l *Log) detailsChanged() {
	l.details++
	l.newDetails = true
	l.changed()
}

// Print adds output.
func (l *Log) Print(stdout bool, p []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.print(stdout, p)
}

func (l *Log) print(stdout bool, p []byte) {
	if len(p) == 0 {
		return
	}
	l.stream(stdout).bars.Write(p, func(final []byte) { l.write(stdout, final) })
	l.redrawn = l.holdsBars()
	if l.redrawn && l.barTimer == nil {
		// Each state of a progress bar that is sent stays in the log. So the pause before the next state doubles with each KiB
		// that such states have taken, and even a week of redrawing fills only half a log.
		l.barTimer = time.AfterFunc(interval<<min(l.barBytes>>10, 20), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.showBars()
		})
	}
	l.printedAt = time.Now()
	l.ended = false
	l.shares = nil // an attempt with output of its own does not show the log of its batch
	l.changed()
}

// showBars logs the present state of the progress bars. It is called with l.mu held.
func (l *Log) showBars() {
	if l.barTimer != nil {
		l.barTimer.Stop()
	}
	l.barTimer = nil
	l.redrawn = false
	for _, stdout := range []bool{true, false} {
		if held := l.stream(stdout).bars.Flush(); len(held) > 0 {
			l.barBytes += len(held)
			l.write(stdout, held)
			l.changed()
		}
	}
}

// Explain adds a line with the cause of the attempt's end, unless its readers see that cause already.
func (l *Log) Explain(cause string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cause == cause {
		return
	}
	l.showBars()
	line := "raftboard: " + l.key + ": " + cause + "\n"
	l.cause = cause
	if l.shares != nil {
		line = "raftboard: the output of this batch is in the log of " + l.shares.key + "\n" + line
	} else if l.stdout.midLine || l.stderr.midLine {
		line = "\n" + line
	}
	const toStdout = false
	l.print(toStdout, []byte(line))
}

// Keep makes sure that the board gets the cause of the attempt's end, by putting it in front of the progress text, which every
// board stores. logged says that the cause is in the output too. The progress then gets it only if the board keeps no output.
func (l *Log) Keep(cause string, logged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pendingCause = cause
	if !logged {
		const logsOff = true // the output lacks the cause, just as if the board kept no output
		l.settleCause(logsOff)
	}
	l.detailsChanged()
}

// settleCause moves the pending cause into the progress if logs are off, and otherwise drops it.
// It tells whether it has changed the progress. It is called with l.mu held.
func (l *Log) settleCause(logsOff bool) bool {
	text := l.pendingCause
	l.pendingCause = ""
	alreadyShown := l.progress != nil && strings.HasPrefix(*l.progress, text)
	if text == "" || !logsOff || alreadyShown {
		return false
	}
	if l.progress != nil {
		text += "; " + *l.progress
	}
	l.progress = new(strings.ToValidUTF8(text[:min(len(text), boardpb.MaxProgressBytes)], ""))
	l.detailsChanged()
	return true
}

// Progress sets the text, unless it is empty, and the given counts. It changes nothing if there would be too many names.
func (l *Log) Progress(text string, counts map[string]float64) (fits bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.changeCounts(func(t Tally) {
		for name, total := range counts {
			t.Set(name, total)
		}
	})
	if err == nil && text != "" {
		l.progress = &text
	}
	return err == nil
}

// HasUnsentCounts tells whether the board has yet to acknowledge counts.
func (l *Log) HasUnsentCounts() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.counts) > 0 && l.delivered < l.changes
}

// Refusal is the board's refusal of the latest report, or nil.
func (l *Log) Refusal() *boardpb.Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refusal
}

// Share makes readers of this attempt see the log of another attempt of the same batch, unless this attempt has printed something
// itself.
func (l *Log) Share(other *Log) {
	other.mu.Lock()
	cause := other.cause
	other.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.printed() {
		return
	}
	l.cause = cause
	if l.shares != other {
		l.shares = other
		l.detailsChanged()
	}
}

// Copy is like Share, but copies the other log's output. It is for an attempt whose log must outlast the other log.
func (l *Log) Copy(other *Log) {
	list := l.r.link.Secrets()
	other.mu.Lock()
	other.showBars()
	const moreMayCome = false
	other.mask(list, moreMayCome)
	out, at, progress := other.output, other.printedAt, other.progress
	other.mu.Unlock()
	// The copy shares no buffers for masking with the other log, and the board has none of its output yet.
	out.turns = nil
	out.stdout.raw, out.stderr.raw = nil, nil
	out.stdout.sent, out.stderr.sent = 0, 0
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.printed() {
		return
	}
	l.output = out
	l.printedAt = at
	l.shares = nil
	if l.progress == nil {
		l.progress = progress
	}
	l.detailsChanged()
}

// ResultIsStdout says whether standard output becomes the item's result. The log of a completed item then need not hold it too.
func (l *Log) ResultIsStdout(is bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fromStdout = is
}

// End says that the job has stopped. Should it print again, that is sent all the same.
func (l *Log) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end()
}

func (l *Log) end() {
	if !l.ended {
		l.showBars()
		l.ended = true
		l.changed()
	}
}

// parcel is one report on its way.
type parcel struct {
	log              *Log
	report           *boardpb.AttemptReport // nil if there is nothing to tell
	changes, details uint64                 // the log's counters when the report was made; details is 0 if the report has none
	partial          bool                   // some output had to wait for the next report
}

// pack makes a report with at most room bytes of output. completes says that it goes with the item's completion,
// and changes is the value of l.changes when the output was masked. It is called with l.mu held.
func (l *Log) pack(room int, completes bool, changes uint64) parcel {
	p := parcel{log: l, changes: changes}
	isCompleted := completes || l.completed
	isResult := l.fromStdout && l.stdout.written > 0 && isCompleted
	withStdout := !isResult
	pieces := l.unsent(withStdout)
	printed := l.stdout.written + l.stderr.written
	fallsBehind := !l.ended && l.behindAt > 0 && printed-l.behindAt >= uint64(room)
	switch {
	case sizeOf(pieces) <= room:
		l.behindAt = 0
	// The board keeps no output, or the job prints faster than the reports can carry it. The older output is skipped.
	case room == 0, fallsBehind:
		pieces = newest(pieces, room/2) // each of the two streams gets half the room
		l.behindAt = printed
	default:
		pieces = oldest(pieces, room)
		l.behindAt = printed
		p.partial = true
	}
	isFinal := l.ended && changes == l.changes && !p.partial
	owesLast := l.offered && !l.lastSent // the board has output, and has not heard that it is complete
	last := isFinal && (len(pieces) > 0 || owesLast)
	hasDetails := l.progress != nil || len(l.counts) > 0
	withDetails := l.newDetails || l.endingCommands > 0 && hasDetails
	hasOutputNews := len(pieces) > 0 || last || l.redrawn
	dropsStdout := isResult && l.offered // the board may have some of it in the log, where the result makes it needless
	if !hasOutputNews && !withDetails && !dropsStdout {
		return p
	}
	p.report = &boardpb.AttemptReport{Key: l.key, Generation: l.generation, Output: pieces, Last: last, StdoutIsResult: isResult}
	if len(pieces) > 0 {
		p.report.QuietMs = time.Since(l.printedAt).Milliseconds()
		l.offered = true
	} else if l.redrawn { // the job must not look as if it hung
		p.report.QuietMs = max(1, time.Since(l.printedAt).Milliseconds())
	}
	l.redrawn = false
	if withDetails {
		l.newDetails = false
		p.details = l.details
		p.report.Progress = l.progress
		p.report.Counts = l.counts.Counts()
		if l.shares != nil {
			p.report.SharesKey, p.report.SharesGeneration = l.shares.key, l.shares.generation
		}
	}
	return p
}

// returned notes the answer to a parcel. Unless done is true, its content is sent again. It is called with l.mu held.
func (l *Log) returned(p parcel, done bool) {
	// The details must be sent again if the parcel did not arrive. They must also if they have changed since, because this parcel
	// may have reached the board after the newer details.
	if p.details != 0 && (!done || p.details != l.details) {
		l.newDetails = true
		l.changed()
	}
	if !done {
		return
	}
	for _, piece := range p.report.GetOutput() {
		s := l.stream(piece.Stdout)
		s.sent = max(s.sent, attemptinfo.OutputEnd(piece))
	}
	l.lastSent = l.lastSent || p.report.GetLast()
	if !p.partial {
		l.delivered = max(l.delivered, p.changes)
	}
	l.waitsSince = time.Now()
	if l.delivered == l.changes {
		l.waitsSince = time.Time{}
		l.r.remove(l)
	}
}

// Ride returns the report, if any, to send along with a command that ends the attempt. completes says that the command completes
// the item. The caller must then call answered, with whether the board accepted the command and whether the report went with it.
func (l *Log) Ride(completes bool) (report *boardpb.AttemptReport, answered func(accepted, carried bool)) {
	list, room := l.r.link.Secrets(), l.r.room(2*boardpb.LogTailBytes)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end()
	l.endingCommands++
	// If this command stores all the output as the item's result, the report has none to send, and masking is needless.
	allOutputIsResult := completes && l.fromStdout && l.stderr.written == 0
	if !allOutputIsResult {
		const moreMayCome = false
		l.mask(list, moreMayCome)
	}
	p := l.pack(room, completes, l.changes)
	return p.report, func(accepted, carried bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.endingCommands--
		if accepted && completes {
			l.completed = true
		}
		arrived := accepted && (carried || p.report == nil)
		// A pending cause keeps the log unsent. Only the answer to a Report says whether the board keeps output, which settleCause
		// needs to know.
		l.returned(p, arrived && l.pendingCause == "")
	}
}
