package work

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/worker/joblog"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
)

// A job reports counts, such as tokens or dollars, as totals (--count) or as amounts to add (--add). This file parses
// them, and sees to it that none is lost. As a rule they go into a file that the worker reads (see job.CountFile).

// addPatience is how long a job waits to store an addition itself. It is well within the hour for which the board
// recognizes a repeated request, so a retry cannot add twice.
const addPatience = 30 * time.Minute

func countFileOf(held *boardpb.LeaseRef) job.CountFile {
	return job.CountFileOf(cli.Getenv("RAFTBOARD_IN"), held)
}

// add records amounts in the worker's file. If no worker reads that file, it sends them to the board.
func (a *app) add(ctx context.Context, held *boardpb.LeaseRef, amounts []*boardpb.Count) error {
	if len(amounts) == 0 {
		return nil
	}
	file := countFileOf(held)
	// Check that the counts stay within their limits once the amounts are added.
	known := file.Read()
	for _, c := range amounts {
		known.Totals.Add(c.Name, c.Value)
	}
	if err := known.Totals.Check(); err != nil {
		file.NoteRefusal()
		return exitcode.Usagef("use fewer names, or a larger unit", "nothing was added, because %v", err)
	}
	// Followed says that a worker reads this file. Even then the write can fail, as in a container that may only read it.
	if !known.Followed || file.NoteAmounts(amounts) != nil {
		op := &boardpb.AddCounts{Key: held.Key, Generation: held.Generation, Counts: amounts}
		return a.deliver(ctx, &boardpb.Command{Op: &boardpb.Command_AddCounts{AddCounts: op}})
	}
	now := file.Read()
	if now.Followed {
		return nil
	}
	// The job has just ended, so the worker may or may not have seen the amounts. Sending them could add them twice, so send
	// the sums, which are right either way.
	if len(now.Added()) == 0 { // the job's directory is gone too
		now = known
	}
	return a.deliver(ctx, &boardpb.Command{Op: &boardpb.Command_Report{Report: attemptinfo.CountsReport(held, now.Added())}})
}

// deliver sends additions that no worker knows of to the board. Inside a job it waits out an outage, because the job's next
// step must not be stored without them.
func (a *app) deliver(ctx context.Context, cmd *boardpb.Command) error {
	if inJob := len(ownAttempts()) > 0; inJob {
		if err := a.dialForJob(); err != nil {
			return err
		}
		patient, cancel := context.WithTimeout(ctx, addPatience)
		defer cancel()
		ctx = patient
	}
	b, err := a.remote.Board(ctx)
	if err == nil {
		_, err = cli.Settled(b.Do(ctx, cmd)) // not in the job's loop (its session on the board), which may have ended
	}
	return err
}

// budgetedAmidSteps returns the totals that cannot stand, because a budget needs them right. Each step would replace the cost of the
// one before it, and a total after a skipped step may include what an earlier attempt has reported.
func (a *app) budgetedAmidSteps(ctx context.Context, held *boardpb.LeaseRef, totals []*boardpb.Count) []*boardpb.Count {
	if len(totals) == 0 || !countFileOf(held).AmidSteps() {
		return nil
	}
	names, err := a.budgetedCounts(ctx, held.Key)
	// An outage holds the job up only if a total would replace another, because the first is charged the same whether it is set or added.
	earlier := countFileOf(held).Read().Totals
	replacing := slices.IndexFunc(totals, func(total *boardpb.Count) bool { return earlier[total.Name] != nil })
	if exitcode.From(err) == exitcode.Unavailable && replacing >= 0 && a.dialForJob() == nil {
		a.console.Warn("waiting for the board, to learn whether %s has a budget", totals[replacing].Name)
		patient, cancel := context.WithTimeout(ctx, addPatience)
		defer cancel()
		names, _ = a.budgetedCounts(patient, held.Key) // a job that is stopped meanwhile must still note its total
	}
	return slices.DeleteFunc(slices.Clone(totals), func(total *boardpb.Count) bool { return !boardpb.HasCount(names, total.Name) })
}

func (a *app) budgetedCounts(ctx context.Context, key string) ([]string, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	return b.BudgetedCounts(ctx, key)
}

// chargeAndRefuse stores a call's news with the budgeted totals as amounts, since that money has been spent, and then fails the call.
func (a *app) chargeAndRefuse(ctx context.Context, news progressNews, budgeted []*boardpb.Count) error {
	news.totals = slices.DeleteFunc(news.totals, func(total *boardpb.Count) bool { return hasCount(budgeted, total.Name) })
	news.amounts = append(news.amounts, budgeted...)
	if err := a.progress(ctx, news); err != nil {
		return err
	}
	countFileOf(news.held()).NoteRefusal()
	first := budgeted[0]
	return exitcode.Usagef(fmt.Sprintf("report the cost of each call with --add %s=N", first.Name),
		"%s has a budget, so a job cannot set its total inside a step or after a skipped one; %v was added to it instead", first.Name, first.Value)
}

// warnOfTotals speaks up about totals that were probably meant as additions.
func (a *app) warnOfTotals(held *boardpb.LeaseRef, totals []*boardpb.Count) {
	for _, total := range totals {
		if doubt := countFileOf(held).Doubt(total); doubt != "" {
			text := fmt.Sprintf("%s; to add the cost of one call, use --add %s=N", doubt, total.Name)
			a.console.WarnOfLoss("warning: %s", text)
			// Let the worker show the warning too. If that fails, the attempt's log still has it.
			_ = job.StepDirOf(cli.Getenv("RAFTBOARD_IN")).Warn(held.Key + ": " + text)
		}
	}
}

// confirmCounts sends the counts that the job of "raftboard run" has left unsent. It waits a minute for the board, as a
// stopping worker does.
func confirmCounts(ctx context.Context, held *client.Lease, totals []*boardpb.Count) error {
	if len(totals) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if _, err := held.Loop().Board().Report(ctx, attemptinfo.CountsReport(held.For(), totals).Attempts...); err != nil {
		return fmt.Errorf("sums and budgets may lack the counts of %s: %w", held.Key(), err)
	}
	return nil
}

func parseCountFlags(count, add []string) (totals, amounts []*boardpb.Count, _ error) {
	for _, text := range count {
		c, err := parseCount("--count", "tokens=5200", text)
		if err != nil {
			return nil, nil, err
		}
		if hasCount(totals, c.Name) {
			return nil, nil, exitcode.Usagef("give its total once", "--count names %s twice", c.Name)
		}
		totals = append(totals, c)
	}
	sums := joblog.Tally{}
	for _, text := range add {
		c, err := parseCount("--add", "usd=0.02", text)
		if err != nil {
			return nil, nil, err
		}
		if hasCount(totals, c.Name) {
			return nil, nil, exitcode.Usagef("leave out its --count", "--add and --count both name %s", c.Name)
		}
		sums.Add(c.Name, c.Value)
	}
	if len(totals)+len(sums) > boardpb.MaxCountNames {
		return nil, nil, exitcode.Usagef("leave some out", "an item has at most %d counts", boardpb.MaxCountNames)
	}
	return totals, sums.Counts(), nil
}

func parseCount(flag, example, text string) (*boardpb.Count, error) {
	name, number, _ := strings.Cut(text, "=")
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64) // wc pads its numbers on macOS
	switch inRange := value >= 0 && value <= joblog.MaxTotal; {
	case !regexp.MustCompile(`^[\w.-]{1,32}$`).MatchString(name):
		return nil, exitcode.Usagef(flag+" "+example, "%s %q needs a name of 1 to 32 of A-Z a-z 0-9 . _ -", flag, text)
	case err != nil || !inRange:
		return nil, exitcode.Usagef(flag+" "+example, "%s %q needs a number from 0 to 1e15", flag, text)
	}
	return &boardpb.Count{Name: name, Value: value}, nil
}

func hasCount(list []*boardpb.Count, name string) bool {
	return slices.ContainsFunc(list, func(c *boardpb.Count) bool { return c.Name == name })
}
