package work

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/hint"
)

func (a *app) progressCommand() *cobra.Command {
	var count, add []string
	var claim string
	c := cli.Leaf(cli.Verb{Use: "progress [TEXT]", Short: "Say how far a job is, from inside a command of work or run",
		Long: `claims, why and the dashboard show the newest TEXT. --add adds what one call has used, such as its
tokens or dollars, from any process or step of the job. --count sets the total of this attempt
instead, but never lowers one that was added to. In a batch, both go to its first item; to count
for each item, give --claim KEY, or put "counts" into its answer.

It prints nothing on stdout, which is the job's result. If the board does not store the progress, as
during an outage, it warns and still exits with 0. The worker then delivers the counts. Where no
worker can, as in a container, --add waits for the board, and the command fails if a count is not stored.`,
		Example: `raftboard run --claim claims/train -- raftboard progress 'epoch 3 of 10' --add usd=0.02`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			if len(args)+len(count)+len(add) == 0 {
				return exitcode.Usagef(hint.Local.Reword("give a text such as 'step 2 of 5'"), "progress needs a TEXT, --add NAME=N or --count NAME=N")
			}
			news := progressNews{text: args}
			if news.reports, err = a.attemptsToReport(ctx, claim); err != nil {
				return err
			}
			if news.totals, news.amounts, err = parseCountFlags(count, add); err != nil {
				// With these flags, the job's cost would go uncounted on every try. Note that for the worker, so that
				// the job gets no extra tries if it now fails.
				countFileOf(news.held()).NoteRefusal()
				return err
			}
			if budgeted := a.budgetedAmidSteps(ctx, news.held(), news.totals); len(budgeted) > 0 {
				return a.chargeAndRefuse(ctx, news, budgeted)
			}
			return a.progress(ctx, news)
		}})
	c.Flags().StringArrayVar(&add, "add", nil, "add what one call has used as `NAME=N`; repeat it for several names")
	c.Flags().StringArrayVar(&count, "count", nil, "report a total of this attempt as `NAME=N`; repeat it for several names")
	c.Flags().StringVar(&claim, "claim", "", "report on this `KEY`, which --loop or the job's batch holds (default: the job's item)")
	return c
}

// progressNews is what one call of progress has to tell.
type progressNews struct {
	text            []string                 // the argument TEXT, if it was given
	totals, amounts []*boardpb.Count         // of --count and of --add
	reports         []*boardpb.AttemptReport // one for each attempt, so several in a batch; the first gets the counts
}

// held is the attempt that gets the counts.
func (n progressNews) held() *boardpb.LeaseRef {
	return &boardpb.LeaseRef{Key: n.reports[0].Key, Generation: n.reports[0].Generation}
}

func (a *app) progress(ctx context.Context, news progressNews) error {
	first, held := news.reports[0], news.held()
	file := countFileOf(held)
	a.warnOfTotals(held, news.totals)
	// The job shares a file of counts with its worker, which delivers whatever the board lacks. Write the totals there
	// first, because the job may be stopped while this call waits for the board.
	const notYetStored, storedOnBoard = false, true
	noted := len(news.totals) > 0 && file.NoteTotals(news.totals, notYetStored) == nil
	if err := a.add(ctx, held, news.amounts); err != nil {
		return err
	}
	// Report the sums of all that the job has added so far. Such a sum takes precedence over a total of the same name.
	sums := file.Read().Added()
	first.Counts = slices.Clone(sums)
	for _, total := range news.totals {
		if !hasCount(sums, total.Name) {
			first.Counts = append(first.Counts, total)
		}
	}
	// Without a text or counts, there is nothing to report. A batch reports all the same, to say which items share the cost.
	if inBatch := len(news.reports) > 1; !inBatch && len(news.text)+len(first.Counts) == 0 {
		return nil
	}
	workerHasCounts := noted || len(sums) > 0
	switch err := a.report(ctx, news.text, news.reports); {
	case workerHasCounts && exitcode.From(err) == exitcode.Unavailable:
		a.console.Warn("warning: the progress was not stored, so the worker will deliver its counts: %s", cli.Plain(a.console.ErrorText(err)))
	case err != nil && len(news.totals) > 0 && !noted: // nobody else has these counts
		return err
	case err != nil && ctx.Err() == nil:
		a.console.WarnOfLoss("warning: the progress was not stored: %s", cli.Plain(a.console.ErrorText(err)))
	case noted && err == nil:
		// Mark the totals as stored. If that fails, the worker sends them again, which does no harm.
		_ = file.NoteTotals(news.totals, storedOnBoard)
	}
	return ctx.Err()
}

// attemptsToReport returns a report for the attempt at key, which comes from --claim, or else for each of the job's own attempts.
func (a *app) attemptsToReport(ctx context.Context, key string) ([]*boardpb.AttemptReport, error) {
	own := ownAttempts()
	if key == "" && len(own) == 0 {
		return nil, exitcode.Usagef(a.console.Hint("{run --claim KEY -- CMD}; after a claim, give --claim KEY --loop LOOP"),
			"progress works only inside a command of work or run")
	}
	if key == "" {
		return own, nil
	}
	for _, attempt := range own {
		if attempt.Key == key && a.g.Loop == cli.Getenv("RAFTBOARD_LOOP") {
			return []*boardpb.AttemptReport{{Key: key, Generation: attempt.Generation}}, nil
		}
	}
	if a.g.Loop == "" {
		return nil, exitcode.Usagef("give --loop with the id that claim has printed", "--claim needs the loop that holds %s", key)
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	generation, _, err := b.AttachLoop(a.g.Loop).Generation(ctx, key)
	if err != nil {
		return nil, cli.Refused(err)
	}
	if generation == 0 {
		return nil, exitcode.Usagef(a.console.Hint("{claims} shows who holds what"), "the loop %s has no attempt at %s", a.g.Loop, key)
	}
	return []*boardpb.AttemptReport{{Key: key, Generation: generation}}, nil
}

// report sends the reports to the board. If there is a text, it goes into the first report.
func (a *app) report(ctx context.Context, text []string, reports []*boardpb.AttemptReport) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	if len(text) > 0 {
		masked := strings.ToValidUTF8(a.g.Mask(text[0]), "\ufffd")
		if len(masked) > boardpb.MaxProgressBytes {
			masked = strings.ToValidUTF8(masked[:boardpb.MaxProgressBytes-len("…")], "") + "…"
		}
		reports[0].Progress = &masked
	}
	r, err := cli.Settled(b.Report(ctx, reports...))
	for _, refusal := range r.GetResults() {
		if refusal.GetKey() == reports[0].Key {
			return cli.RefusedByNode(refusal)
		}
	}
	return err
}

// batchVariable lists the attempts of a batch as KEY:GENERATION, with spaces between them.
const batchVariable = "RAFTBOARD_BATCH_ATTEMPTS"

// listAttempts makes the value of batchVariable, and leaves out the attempts that do not fit. Their items show the batch's
// progress only once the batch has printed something.
func listAttempts(leases []*client.Lease) string {
	const room = 30_000 // Windows allows a variable 32,767 characters
	var list []byte
	for i := 0; i < len(leases) && len(list) < room; i++ {
		list = fmt.Appendf(list, "%s:%d ", leases[i].Key(), leases[i].Generation())
	}
	return string(list)
}

// ownAttempts returns a report for each attempt that this process works on. In a batch, the later reports refer to the
// first, whose progress they share.
func ownAttempts() (reports []*boardpb.AttemptReport) {
	if handle, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE")); err == nil {
		return []*boardpb.AttemptReport{{Key: handle.Key, Generation: handle.Generation}}
	}
	for entry := range strings.FieldsSeq(cli.Getenv(batchVariable)) {
		key, number, _ := strings.Cut(entry, ":")
		generation, _ := strconv.ParseUint(number, 10, 64) // a bad number gives 0, which the board refuses
		report := &boardpb.AttemptReport{Key: key, Generation: generation}
		if len(reports) > 0 {
			report.SharesKey, report.SharesGeneration = reports[0].Key, reports[0].Generation
		}
		reports = append(reports, report)
	}
	return reports
}
