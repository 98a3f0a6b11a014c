package joblog

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/transfer"
)

const (
	interval    = time.Second
	firstWait   = 300 * time.Millisecond // a job often ends right after its first output, which then needs no commit
	offInterval = 10 * time.Second       // while the board keeps no output
	patience    = 3 * time.Second        // for one report, on a connection that moves no data

	// The output in one report follows the speed of the link.
	leastReportBytes, firstReportBytes = 4 << 10, 64 << 10
	mostReportBytes                    = boardpb.MaxReportBytes - 2*boardpb.LogTailBytes // so that one more log always fits
	leastShare                         = 256                                             // of a report's bytes, for one log

	// These bound the ended attempts whose logs are still unsent. Beyond maxEndedBytes, the older ones keep only lastWords bytes
	// of each stream. Beyond maxEnded attempts, the oldest are dropped, unless they have counts.
	maxEndedBytes, lastWords, maxEnded = 8 << 20, 512, 8192
)

// Link is what a Reporter needs of its client.
type Link struct {
	// Send returns an error if the report should be repeated later, and otherwise the answer, which may be a refusal.
	Send    func(context.Context, *boardpb.Report) (*boardpb.Result, error)
	Start   func(func(context.Context)) // runs a task, whose context ends with the client
	Secrets func() Secrets
}

// Reporter sends one report a second for all attempts that have news. It has no goroutine while none has.
type Reporter struct {
	link        Link
	sending     chan struct{} // has one place, and guards reportBytes
	reportBytes int           // how much output the next report may have

	mu      sync.Mutex // taken after that of a Log
	waiting map[*Log]bool
	running bool
	offAt   time.Time // when the board last said that it keeps no output
}

// NewReporter returns the reporter for one board.
func NewReporter(link Link) *Reporter {
	return &Reporter{link: link, sending: make(chan struct{}, 1), reportBytes: firstReportBytes, waiting: map[*Log]bool{}}
}

// Open returns an empty log, which Waiting finds under its owner.
func (r *Reporter) Open(owner any, key string, generation uint64) *Log {
	return &Log{r: r, owner: owner, key: key, generation: generation, output: output{margin: r.link.Secrets().longest()}}
}

// Waiting lists the logs with news: those of one owner, or with nil all.
func (r *Reporter) Waiting(owner any) []*Log {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Keys(r.waiting)), func(l *Log) bool { return owner != nil && l.owner != owner })
}

func (r *Reporter) add(l *Log) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting[l] = true
	if !r.running {
		r.running = true
		r.link.Start(r.run)
	}
}

func (r *Reporter) remove(l *Log) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, l)
}

// room returns bytes, or 0 if the board has lately said that it keeps no output. That knowledge expires, because a worker whose
// reports all go with completions would never hear that the setting has changed.
func (r *Reporter) room(bytes int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.offAt) < offInterval+2*interval {
		return 0
	}
	return bytes
}

func (r *Reporter) run(ctx context.Context) {
	for pause := interval; r.goesOn(); {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		began := time.Now()
		_, _ = r.round(ctx, nil) // what did not arrive goes with the next
		pause = max(interval-time.Since(began), interval/4)
	}
}

func (r *Reporter) goesOn() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = len(r.waiting) > 0
	return r.running
}

// Flush sends what some logs hold now, without pauses. It gives up when a report gets no answer.
func (r *Reporter) Flush(ctx context.Context, logs ...*Log) error {
	goals := map[*Log]uint64{}
	for _, l := range logs {
		l.mu.Lock()
		if l.delivered < l.changes {
			goals[l] = l.changes
		}
		l.mu.Unlock()
	}
	for len(goals) > 0 {
		if more, err := r.round(ctx, goals); err != nil || !more {
			return err
		}
	}
	return nil
}

// round sends one report, if any log is due. Flush passes goals: a log is then due until it has delivered that many changes.
func (r *Reporter) round(ctx context.Context, goals map[*Log]uint64) (anyDue bool, _ error) {
	select {
	case r.sending <- struct{}{}:
		defer func() { <-r.sending }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	due := r.due(goals)
	room := r.room(fairShare(due, r.reportBytes))
	report := &boardpb.Report{}
	bytes, printed := 0, 0 // the size of the report, and of the jobs' output in it
	var parcels []parcel   // a parcel is one log's part of the report
	for _, c := range due {
		isFull := len(parcels) == boardpb.MaxReports || printed > mostReportBytes || bytes > r.reportBytes*3/2
		if isFull { // the remaining logs are first in the next round
			break
		}
		c.log.mu.Lock()
		const withCompletion = false
		if p := c.log.pack(room, withCompletion, c.changes); p.report == nil {
			c.log.returned(p, true) // there is nothing to send, so the parcel counts as delivered
		} else {
			parcels = append(parcels, p)
			report.Attempts = append(report.Attempts, p.report)
			bytes += proto.Size(p.report)
			printed += sizeOf(p.report.Output)
		}
		c.log.mu.Unlock()
	}
	if len(parcels) == 0 {
		return len(due) > 0, nil
	}
	res, err := r.send(ctx, report, bytes)
	for _, p := range parcels {
		p.log.mu.Lock()
		p.log.refusal = refusalOf(res, p.log)
		// If the board keeps no output, settleCause may move a failure's cause into the progress. The parcel must then be sent again.
		delivered := err == nil && !p.log.settleCause(res.GetField() == boardpb.FieldLogsOff)
		p.log.returned(p, delivered)
		p.log.mu.Unlock()
	}
	return true, err
}

func refusalOf(res *boardpb.Result, l *Log) *boardpb.Result {
	if res.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		return res
	}
	for _, refused := range res.GetResults() {
		if refused.Key == l.key && refused.Generation == l.generation {
			return refused
		}
	}
	return nil
}

// send learns from one report how much the link carries, and whether the board keeps output.
func (r *Reporter) send(ctx context.Context, report *boardpb.Report, bytes int) (*boardpb.Result, error) {
	ctx, cancel := transfer.WithTimeout(ctx, patience)
	defer cancel()
	began := time.Now()
	res, err := r.link.Send(ctx, report)
	switch took := time.Since(began); {
	case bytes < r.reportBytes/4: // its time says nothing about the link
	case took > interval:
		r.reportBytes = max(r.reportBytes/2, leastReportBytes)
	case took < interval/2 && err == nil:
		r.reportBytes = min(r.reportBytes*2, mostReportBytes)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offAt = (time.Time{})
	if res.GetField() == boardpb.FieldLogsOff {
		r.offAt = time.Now()
	}
	return res, err
}

// candidate is a log that is due, with its state at the time when the secrets in its output were masked.
type candidate struct {
	log     *Log
	changes uint64
	since   time.Time
	bytes   int
	ended   bool
}

// due lists the logs for the next report, those that have waited longest first.
func (r *Reporter) due(goals map[*Log]uint64) (due []candidate) {
	r.mu.Lock()
	muted := time.Since(r.offAt) < offInterval
	r.mu.Unlock()
	list := r.link.Secrets()
	for _, l := range r.Waiting(nil) {
		l.mu.Lock()
		wanted := goals == nil && l.isWorthReport(muted) || l.delivered < goals[l]
		isEnding := l.endingCommands != 0 // a command that ends the attempt is in flight
		if wanted && !isEnding {
			l.mask(list, !l.ended)
			const withStdout = true
			bytes := sizeOf(l.unsent(withStdout))
			due = append(due, candidate{log: l, changes: l.changes, since: l.waitsSince, bytes: bytes, ended: l.ended})
		}
		l.mu.Unlock()
	}
	slices.SortFunc(due, func(a, b candidate) int { return a.since.Compare(b.since) })
	return shed(due)
}

// isWorthReport tells whether the next regular report should include this log. muted says that the board keeps no output.
// It is called with l.mu held.
func (l *Log) isWorthReport(muted bool) bool {
	switch {
	case l.ended:
		return true
	case muted && !l.newDetails:
		return false
	}
	return l.delivered > 0 || time.Since(l.waitsSince) >= firstWait
}

// shed bounds the memory that the unsent logs of ended attempts take. Running attempts need no such bound, because a worker runs
// only so many jobs at once.
func shed(due []candidate) []candidate {
	count, bytes := 0, 0
	for i, c := range slices.Backward(due) {
		if !c.ended {
			continue
		}
		l := c.log
		l.mu.Lock()
		count++
		bytes += sizeOf(l.tail)
		if count > maxEnded && len(l.counts) == 0 {
			l.returned(parcel{changes: l.changes}, true) // this drops the log, by counting all of it as delivered
			due[i].log = nil
		} else if bytes > maxEndedBytes {
			l.tail = attemptinfo.AppendLog(nil, newest(l.tail, lastWords)...)
			due[i].bytes = min(c.bytes, sizeOf(l.tail))
		}
		l.mu.Unlock()
	}
	return slices.DeleteFunc(due, func(c candidate) bool { return c.log == nil })
}

// fairShare is the most that one log may send. What the quiet ones do not need goes to the others.
func fairShare(due []candidate, reportBytes int) int {
	for i, c := range slices.SortedFunc(slices.Values(due), func(a, b candidate) int { return a.bytes - b.bytes }) {
		if share := reportBytes / (len(due) - i); c.bytes > share {
			return max(share, leastShare)
		}
		reportBytes -= c.bytes
	}
	return 2 * boardpb.LogTailBytes // all logs fit, so none is held back
}
