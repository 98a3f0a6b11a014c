package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// Add adds what one call has used, such as 0.02 to "usd", to a count of this attempt. It does not wait for the board, and any
// goroutine may call it. The amount counts once, however the attempt ends. Inside a step, call Add as soon as the cost is known: the
// commit that stores the step, or that ends the attempt, carries the amounts that the board still lacks. Without such a commit, the
// amount is sent about a second later, and is lost if the process is killed before that.
//
// Once Add has raised a total, that total never falls, even if [Lease.Progress] sets a lower one. The errors are those of Progress.
// If a work function fails after Add or Progress has returned ErrBadRequest, the failure counts as a crash.
func (l *Lease) Add(name string, amount float64) error {
	if err := checkCount(name, amount); err != nil {
		return l.refuseCount(err)
	}
	log := l.batchLog()
	if err := log.Add(name, amount); err != nil {
		return l.refuseCount(badCounts("use fewer names, or a larger unit", "%v", err))
	}
	return refusalOfReport(log)
}

// Add is [Lease.Add] for an attached loop, whose lease another process renews. In such a loop, Add makes a commit of its own and
// waits for it.
func (l *Loop) Add(ctx context.Context, lease *boardpb.LeaseRef, name string, amount float64) error {
	if held := l.Held(lease.GetKey(), lease.GetGeneration()); held != nil {
		return held.Add(name, amount)
	}
	if err := checkCount(name, amount); err != nil {
		return err
	}
	op := &boardpb.AddCounts{Key: lease.GetKey(), Generation: lease.GetGeneration(), Counts: []*boardpb.Count{{Name: name, Value: amount}}}
	// The command is sent outside the loop, because the loop may have ended.
	_, err := l.b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_AddCounts{AddCounts: op}})
	return err
}

// refuseBudgetedTotals refuses the totals that a budget needs right, if the job is among steps. There each total would replace the
// cost of the step before it. The money is spent, so it is added.
func (l *Lease) refuseBudgetedTotals(totals map[string]float64) (refusal error) {
	if len(totals) == 0 || l.stepsInPlay.Load() == 0 {
		return nil
	}
	budgeted := l.budgetedCounts(totals)
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		if total := totals[name]; boardpb.HasCount(budgeted, name) {
			refusal = cmp.Or(l.Add(name, total), badCounts(fmt.Sprintf("use Lease.Add(%q, amount)", name),
				"%s has a budget, so a job cannot set its total inside a step or after a skipped one; %v was added to it instead", name, total))
		}
	}
	return refusal
}

// budgetedCounts asks the board once for each attempt. An outage holds the job up only if one of the totals would replace another,
// because the first is charged the same whether it is set or added.
func (l *Lease) budgetedCounts(totals map[string]float64) []string {
	const briefly, wholeOutage = 2 * time.Second, 30 * time.Minute
	if known := l.budgeted.Load(); known != nil {
		return *known
	}
	ask := func(ctx context.Context, patience time.Duration) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		return l.loop.b.BudgetedCounts(ctx, l.Key())
	}
	names, err := ask(context.Background(), briefly)
	if err != nil && slices.ContainsFunc(slices.Collect(maps.Keys(totals)), l.batchLog().HasTotal) {
		l.warn("Progress waits for the board, to learn which counts have a budget")
		names, err = ask(l.ownContext(), wholeOutage)
	}
	if err == nil {
		l.budgeted.Store(&names)
	}
	return names
}

// refuseCount returns the refusal of a count, and remembers it so that failureKind reports a later failure as a crash.
func (l *Lease) refuseCount(refusal error) error {
	l.openLog().NoteRefusedCount()
	return refusal
}

func (l *Lease) hasRefusedCount() bool {
	log := l.log.Load()
	return log != nil && log.HasRefusedCount()
}

// shareRefusedCount marks every lease of a batch as having a refused count if one of them has, because the refused amount may have
// been the cost of all the items.
func shareRefusedCount(batch []*Lease) {
	if slices.ContainsFunc(batch, (*Lease).hasRefusedCount) {
		for _, l := range batch {
			l.openLog().NoteRefusedCount()
		}
	}
}

func checkCount(name string, n float64) error {
	if name == "" || len(name) > 32 || plainWord(name) != name {
		return badCounts("use 1 to 32 letters, digits, dots, dashes and underscores", "%.40q is not a name", name)
	}
	if math.IsNaN(n) || n < 0 || n > joblog.MaxTotal {
		return badCounts("use a number from 0 to 1e15, such as 0.02", "%s is %v", name, n)
	}
	return nil
}

func badCounts(hint, format string, args ...any) error {
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "counts", Message: "counts: " + fmt.Sprintf(format, args...), Hint: hint}}
}

func refusalOfReport(log *joblog.Log) error {
	if refused := log.Refusal(); refused != nil {
		return &Error{Result: refused}
	}
	return nil
}

// unsentCounts returns the totals of the attempt's counts that the board may not have yet. A step's commit must carry them. Call
// answered after that commit.
func (s jobStep) unsentCounts() (totals []*boardpb.Count, answered func()) {
	// Tests can switch on this deliberate bug, in which the cost waits for the next report.
	if planted.Bug("M68") {
		return nil, func() {}
	}
	if s.lease != nil && s.lease.log.Load() != nil {
		return s.lease.log.Load().Carry()
	}
	if s.Unsent != nil {
		totals = s.Unsent()
	}
	return totals, func() {}
}
