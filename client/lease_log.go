package client

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/transfer"
)

// Stderr returns a writer to the attempt's log, which [Board.Logs] and `raftboard logs` read. A write never fails and never
// waits for the board, which gets the last 32 KiB about once a second and when the attempt ends. The client masks its
// token, and the values of environment variables that are named like keys, tokens, secrets or passwords.
//
// In WorkBatch, what is written to the first lease's log is the log of the whole batch.
func (l *Lease) Stderr() io.Writer { return logWriter{l, false} }

// Stdout is Stderr for the other stream of the log. See also Done.FromStdout.
func (l *Lease) Stdout() io.Writer { return logWriter{l, true} }

// Logger returns a logger that writes lines of text to [Lease.Stderr], from the level Info up.
func (l *Lease) Logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l.Stderr(), nil))
}

type logWriter struct {
	lease  *Lease
	stdout bool
}

func (w logWriter) Write(p []byte) (int, error) {
	if len(p) > 0 && w.lease.sendsOutput() {
		w.lease.batchLog().Print(w.stdout, p)
	}
	return len(p), nil
}

// Log implements joblog.Writer.
func (w logWriter) Log() *joblog.Log { return w.lease.batchLog() }

func (l *Lease) sendsOutput() bool { return l.loop.worker == nil || !l.loop.worker.opts.NoLogs }

// IsLogged tells whether the board takes this attempt's output. If not, an error should not quote that output either.
// It asks the board, and is false if no answer comes within a few seconds.
func (l *Lease) IsLogged(ctx context.Context) bool {
	if !l.sendsOutput() {
		return false
	}
	ctx, cancel := transfer.WithTimeout(ctx, partingTime)
	defer cancel()
	board, _, _ := l.loop.b.Describe(ctx, ReadOptions{})
	return board.GetHead().GetSettings().GetKeepLogs()
}

// Progress says how far the attempt is, without waiting for the board. Secrets in the text are masked, and it is cut to 512 bytes.
// An empty text leaves the previous one in place. Counts are totals of this attempt, so a repeat adds nothing; for costs, use
// [Lease.Add]. The counts are sent until the board has them, however the attempt ends. In a batch, each lease has its own counts.
//
// It returns ErrBadRequest for counts that no board takes, and otherwise the board's refusal of the previous
// report, if any. Inside a step or after a skipped one, a count that has a budget is added, and returns ErrBadRequest. To know
// that, the first such call asks the board. In an outage, it waits only if its total would replace another.
func (l *Lease) Progress(text string, counts map[string]float64) error {
	for name, n := range counts {
		if err := checkCount(name, n); err != nil {
			return l.refuseCount(err)
		}
	}
	if err := l.refuseBudgetedTotals(counts); err != nil {
		return l.refuseCount(err)
	}
	log := l.batchLog()
	for name, n := range counts {
		// Doubt returns a warning if n looks like the cost of one call and not like a total.
		if doubt := log.Doubt(name, n, l.stepsInPlay.Load() > 0); doubt != "" {
			l.warn(fmt.Sprintf("%s; to add the cost of one call, use Lease.Add(%q, amount)", doubt, name))
		}
	}
	if !log.Progress(cutText(l.loop.c.safeText(text), boardpb.MaxProgressBytes), counts) {
		return l.refuseCount(badCounts("use fewer names", "an item has at most %d names", boardpb.MaxCountNames))
	}
	return refusalOfReport(log)
}

// openLog makes the log at its first use, so that a silent job pays nothing for it.
func (l *Lease) openLog() *joblog.Log {
	if l.log.Load() == nil {
		var owner any = l.loop
		if l.loop.worker != nil {
			owner = l.loop.worker
		}
		l.log.CompareAndSwap(nil, l.loop.b.reporter().Open(owner, l.id.key, l.id.generation))
	}
	return l.log.Load()
}

// batchLog is openLog for what the job itself writes. If the lease is the first of a batch, that concerns the whole batch, so the
// first call shares the log with the other leases.
func (l *Lease) batchLog() *joblog.Log {
	log := l.openLog()
	if rest := l.restOfBatch.Load(); rest != nil && l.restOfBatch.CompareAndSwap(rest, nil) {
		for _, other := range *rest {
			other.openLog().Share(log)
		}
	}
	return log
}
