package work

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/gateway/lease"
)

func (a *app) progressCommand() *cobra.Command {
	var counts []string
	c := cli.Leaf(cli.Verb{Use: "progress [TEXT]", Short: "Say how far a job is, from inside a command of work or run",
		Long: `claims, why and the dashboard show the newest TEXT. A count, such as of tokens, is the total of this
attempt so far, so a repeat adds nothing. In a batch, the counts go to its first item; to count
for each item, put "counts" into its answer.

It prints nothing on stdout, which is the job's result. If the board does not store the progress, as
during an outage, it warns and still exits with 0. The worker then delivers the counts.`,
		Example: `raftboard run --claim claims/train -- raftboard progress 'epoch 3 of 10' --count tokens=5200`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) (err error) {
			reports := ownAttempts()
			switch {
			case len(args)+len(counts) == 0:
				return exitcode.Usagef("give a text such as 'step 2 of 5'", "progress needs a TEXT or --count NAME=N")
			case len(reports) == 0:
				return exitcode.Usagef(a.console.Hint("{run --claim KEY -- CMD}"), "progress works only inside a command of work or run")
			}
			if reports[0].Counts, err = parseCounts(counts); err != nil {
				return err
			}
			// The note comes first, because the job may be stopped while this waits.
			in := cli.Getenv("RAFTBOARD_IN")
			noted := len(counts) > 0 && job.NoteCounts(in, reports[0], false) == nil
			switch err := a.report(ctx, args, reports); {
			case noted && exitcode.From(err) == exitcode.Unavailable:
				a.console.Warn("warning: the progress was not stored, so the worker will deliver its counts: %s", cli.Plain(a.console.ErrorText(err)))
			case err != nil && ctx.Err() == nil:
				a.console.WarnOfLoss("warning: the progress was not stored: %s", cli.Plain(a.console.ErrorText(err)))
			case noted && err == nil:
				_ = job.NoteCounts(in, reports[0], true) // otherwise the worker repeats them, which adds nothing
			}
			return ctx.Err()
		}})
	c.Flags().StringArrayVar(&counts, "count", nil, "report a total of this attempt as `NAME=N`; repeat it for several names")
	return c
}

// report sends the reports, and the text with the first if there is one.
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

// confirmCounts gives the counts that run has taken over as much time as a worker that stops does.
func (a *app) confirmCounts(ctx context.Context, held *client.Lease, counts map[string]float64) {
	if len(counts) == 0 {
		return
	}
	report := &boardpb.AttemptReport{Key: held.Key(), Generation: held.Generation()}
	for name, total := range counts {
		report.Counts = append(report.Counts, &boardpb.Count{Name: name, Value: total})
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if _, err := held.Loop().Board().Report(ctx, report); err != nil {
		a.console.WarnOfLoss("warning: sums and budgets may lack the counts of %s: %v", held.Key(), err)
	}
}

func parseCounts(flags []string) (counts []*boardpb.Count, err error) {
	const example = "--count tokens=5200"
	if len(flags) > boardpb.MaxCountNames {
		return nil, exitcode.Usagef("leave some out", "an item has at most %d counts", boardpb.MaxCountNames)
	}
	for _, flag := range flags {
		name, number, _ := strings.Cut(flag, "=")
		value, err := strconv.ParseFloat(strings.TrimSpace(number), 64) // wc pads its numbers on macOS
		switch inRange := value >= 0 && value <= 1e15; {
		case !regexp.MustCompile(`^[\w.-]{1,32}$`).MatchString(name):
			return nil, exitcode.Usagef(example, "--count %q needs a name of 1 to 32 of A-Z a-z 0-9 . _ -", flag)
		case err != nil || !inRange:
			return nil, exitcode.Usagef(example, "--count %q needs a number from 0 to 1e15", flag)
		case slices.ContainsFunc(counts, func(c *boardpb.Count) bool { return c.Name == name }):
			return nil, exitcode.Usagef("give its total once", "--count names %s twice", name)
		}
		counts = append(counts, &boardpb.Count{Name: name, Value: value})
	}
	return counts, nil
}

// batchVariable lists the attempts of a batch as KEY:GENERATION, with spaces between them.
const batchVariable = "RAFTBOARD_BATCH_ATTEMPTS"

// listAttempts makes the value of batchVariable. The items that do not fit show the progress once the batch has printed something.
func listAttempts(leases []*client.Lease) string {
	const room = 30_000 // Windows allows a variable 32,767 characters
	var list []byte
	for i := 0; i < len(leases) && len(list) < room; i++ {
		list = fmt.Appendf(list, "%s:%d ", leases[i].Key(), leases[i].Generation())
	}
	return string(list)
}

// ownAttempts returns a report for each attempt that this process works on. The others share the progress of the first.
func ownAttempts() (reports []*boardpb.AttemptReport) {
	if handle, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE")); err == nil {
		return []*boardpb.AttemptReport{{Key: handle.Key, Generation: handle.Generation}}
	}
	for entry := range strings.FieldsSeq(cli.Getenv(batchVariable)) {
		key, number, _ := strings.Cut(entry, ":")
		generation, _ := strconv.ParseUint(number, 10, 64) // the board refuses 0
		report := &boardpb.AttemptReport{Key: key, Generation: generation}
		if len(reports) > 0 {
			report.SharesKey, report.SharesGeneration = reports[0].Key, reports[0].Generation
		}
		reports = append(reports, report)
	}
	return reports
}
