package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/worker/joblog"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
)

// A report has the new output, progress and counts of attempts. Package joblog collects them, and this file sends them.
// Where it can, it attaches a report to the command that ends the lease, which saves a commit.

func (b *Board) reporter() *joblog.Reporter {
	if b.reports.Load() == nil {
		b.reports.CompareAndSwap(nil, joblog.NewReporter(b.reportLink()))
	}
	return b.reports.Load()
}

func (b *Board) reportLink() joblog.Link {
	return joblog.Link{Send: b.sendReport, Secrets: b.c.secrets, Start: func(task func(context.Context)) { b.c.start(func() { task(b.c.ctx) }) }}
}

// secrets lists the texts to mask. It does not call Config.TokenFunc, which may be slow. It takes the token that the last
// session used instead.
func (c *Client) secrets() joblog.Secrets {
	// If the token file cannot be read, knownSecrets still remembers the tokens that the file held before.
	token, _ := tokens{text: c.cfg.Token, file: c.cfg.TokenFile}.current()
	used, _ := c.usedToken.Load().(string)
	return c.knownSecrets.Find(os.Environ(), append(c.jobs.secrets(), token, used)...)
}

// sendReport sends a report in a command of its own. It returns a lasting refusal as a result, and not as an error.
// An error thus means that a later try may succeed.
func (b *Board) sendReport(ctx context.Context, report *boardpb.Report) (*boardpb.Result, error) {
	ans, err := b.submit(ctx, &boardpb.Command{Op: &boardpb.Command_Report{Report: report}})
	if err == nil {
		_, err = refusal(ans.result)
	}
	if refused, ok := errors.AsType[*Error](err); ok && !survivable(err) && !errors.Is(err, ErrUnauthenticated) {
		return refused.Result, nil
	}
	return ans.result, err
}

// submitLast sends a command that ends the lease, together with the unsent part of the attempt's log.
// The attempt's counts never arrive later than its result, and nor do its pieces.
func (l *Lease) submitLast(ctx, work context.Context, cmd *boardpb.Command) (answer, error) {
	if cmd.GetComplete() != nil {
		l.outbox.Load().resetLosers(work)
	}
	if err := l.outbox.Load().flush(ctx); err != nil {
		return answer{}, err
	}
	log := l.log.Load()
	if log == nil {
		return l.submit(ctx, work, cmd)
	}
	// Ride returns the report that can go along with the command. The log must then be told, through answered, what became of both.
	completes := cmd.GetComplete() != nil
	report, answered := log.Ride(completes)
	var whole *boardpb.Report
	if report != nil {
		whole = &boardpb.Report{Attempts: []*boardpb.AttemptReport{report}}
	}
	if err := l.loop.b.attachReport(ctx, cmd, whole); err != nil {
		answered(false, false) // neither the command nor the report was sent
		return answer{}, err
	}
	ans, err := l.submit(ctx, work, cmd)
	accepted := ans.result.GetOutcome() == boardpb.Outcome_OUTCOME_OK
	reportWentAlong := cmd.WithReport == whole
	answered(accepted, reportWentAlong)
	return ans, err
}

// attachReport puts a report on a command if the two are small enough together.
// Otherwise it sends only the report's counts now, so that they arrive before the command.
func (b *Board) attachReport(ctx context.Context, cmd *boardpb.Command, report *boardpb.Report) error {
	if report == nil {
		return nil
	}
	if proto.Size(cmd)+proto.Size(report) <= maxBatchBytes {
		cmd.WithReport = report
		return nil
	}
	spent := attemptinfo.OnlyCounts(report)
	if spent == nil {
		return nil
	}
	_, err := b.sendReport(ctx, spent)
	return err
}

// fitWithCounts returns how many of the tickets fit into one command, and at least one. A ticket has the step that ends one
// item of a batch, and that item's report. Of a report only the counts must fit, because its output can follow later.
func fitWithCounts(tickets []*ticket) int {
	if !slices.ContainsFunc(tickets, func(t *ticket) bool { return t.report != nil }) {
		return len(tickets)
	}
	used := 0
	for i, t := range tickets {
		used += t.leastBytes()
		if used > maxBatchBytes {
			return max(i, 1)
		}
	}
	return len(tickets)
}

// leastBytes is the room that a ticket needs in a command if its report is reduced to the counts.
func (t *ticket) leastBytes() int {
	return proto.Size(t.step) + packedExtra + proto.Size(attemptinfo.OnlyCounts(t.report))
}

// reportOf joins the reports of a batch's tickets into one. If a ticket's report does not fit, reportOf includes only its counts,
// and sets the ticket's report to nil to show that the rest was not sent.
func reportOf(tickets []*ticket) *boardpb.Report {
	var attempts []*boardpb.AttemptReport
	// room is what the steps and their counts leave for whole reports. It is computed only if some ticket has a report.
	room := sync.OnceValue(func() int {
		left := maxBatchBytes
		for _, t := range tickets {
			left -= t.leastBytes()
		}
		return min(left, boardpb.MaxReportBytes)
	})
	used := 0
	for _, t := range tickets {
		if t.report == nil {
			continue
		}
		if size := proto.Size(t.report); used+size <= room() {
			attempts = append(attempts, t.report.Attempts...)
			used += size
		} else {
			attempts = append(attempts, attemptinfo.OnlyCounts(t.report).GetAttempts()...)
			t.report = nil
		}
	}
	if attempts == nil {
		return nil
	}
	return &boardpb.Report{Attempts: attempts}
}

func (l *Lease) noteResult(done Done) {
	if log := l.log.Load(); log != nil {
		log.ResultIsStdout(done.FromStdout)
	}
}

func (l *Lease) endLog() {
	if log := l.log.Load(); log != nil {
		log.End()
	}
}

// flushLogs sends what is left of the logs of ended leases, because the process may exit next. It skips the leases of a worker,
// which sends the rest with its next regular report. It also skips a lease for which Finish or FinishBatch will flush the log.
// If the board does not answer, the attempts have ended all the same, and the client keeps trying in the background.
func (l *Loop) flushLogs(ctx context.Context, leases ...*Lease) {
	var logs []*joblog.Log
	for _, lease := range leases {
		if log := lease.log.Load(); log != nil && l.worker == nil && !lease.finishing.Load() {
			logs = append(logs, log)
		}
	}
	if len(logs) == 0 {
		return
	}
	// The caller may have passed the context of the lease that has just ended. Its end must not prevent the flush.
	if errors.Is(context.Cause(ctx), ErrWorkEnded) {
		ctx = context.WithoutCancel(ctx)
	}
	_ = l.b.flush(ctx, logs)
}

// closeLogs is flushLogs for all attempts of a loop that closes.
func (l *Loop) closeLogs(ctx context.Context) {
	r := l.b.reports.Load()
	if r == nil {
		return
	}
	for _, lease := range l.Leases() {
		lease.endLog()
	}
	logs := r.Waiting(l)
	for _, log := range logs {
		log.End()
	}
	_ = l.b.flush(ctx, logs)
}

func (w *worker) flushLogs() {
	r := w.b.reports.Load()
	if r == nil {
		return
	}
	ctx, cancel := w.callContext(closingTime)
	defer cancel()
	if err := w.b.flush(ctx, r.Waiting(w)); err != nil {
		w.report(fmt.Errorf("the last output of some attempts has not reached the board: %w", err))
	}
}

// flush sends the unsent part of the logs. If only output is unsent, it gives up after one report that gets no answer.
// If counts are unsent, it keeps trying for closingTime, because budgets depend on them.
func (b *Board) flush(ctx context.Context, logs []*joblog.Log) error {
	for began := time.Now(); ; {
		err := b.reporter().Flush(ctx, logs...)
		if err == nil || !slices.ContainsFunc(logs, (*joblog.Log).HasUnsentCounts) {
			return err
		}
		if !survivable(err) || time.Since(began) > closingTime || b.c.rest(ctx, time.Second/4) != nil {
			return fmt.Errorf("their counts may be missing from sums and budgets: %w", err)
		}
	}
}
