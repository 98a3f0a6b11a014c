package steer

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
)

func (a *app) cancelCommand() *cobra.Command {
	var opts client.CancelOptions
	c := a.itemCommand(cli.Verb{Use: "cancel KEY|PATTERN", Short: "Withdraw unfinished items, and stop those that run",
		Long: `A worker that holds a cancelled item loses its lease at once, and can hand in no result. Items that
need a cancelled one are stuck until you retry it, or cancel them too with --dependents.
"raftboard retry PATTERN --status cancelled" brings cancelled items back.
The children that its job has posted with --child go on, unless you add --children.
That stops every unfinished descendant, even if the item itself is done or cancelled already.

` + whoMay + "\nYou may also cancel the items that the jobs of your items have posted.",
		Example: `raftboard post claims/old-1 1 && raftboard post claims/old-2 2
raftboard cancel 'claims/old-*' --dry-run
raftboard cancel 'claims/old-*' --reason "wrong model" --dependents`},
		action{verb: "cancel", past: "cancelled", byDefault: statuses{ready, delayed, blocked, held, parked}, others: statuses{cancelled},
			apply: func(ctx context.Context, b *client.Board, items client.Selection) (client.Steered, error) {
				return b.Cancel(ctx, items, opts)
			},
			remarks: stoppedItems,
			instead: func(key string, status boardpb.ItemStatus) string {
				if status != done {
					return ""
				}
				return a.console.Hint("it is too late to cancel it; to stop the children that it has left: {cancel $key --children}; an orchestrator can remove it with its result: {purge-done $key}", key)
			},
			afterwards: func(ctx context.Context, b *client.Board, s selection, total client.Steered) {
				a.noteChildren(ctx, b, s, total, opts.Children)
				if !opts.Dependents {
					a.noteStuck(ctx, b, s, total)
				}
			}}, nil)
	c.Flags().StringVar(&opts.Reason, "reason", "", "record this reason on the items, and tell it to their workers")
	c.Flags().BoolVar(&opts.Dependents, "dependents", false, "also cancel the items that need them, directly or through others")
	c.Flags().BoolVar(&opts.Children, "children", false, "also cancel the items that their jobs have posted as children, and the children of those")
	return c
}

func stoppedItems(s selection, total client.Steered) string {
	if total.Held == 0 {
		return ""
	}
	return fmt.Sprintf("; that %s %s", s.tense("stopped", "would stop"), cli.CountOf(total.Held, "running item"))
}

// maxCounted bounds the items that noteStuck may make the board walk through. A dry run with dependents is a single
// command of the state machine, and other writes wait for it.
const maxCounted = 10_000

// noteStuck tells of the items that a cancel leaves waiting in vain. A dry run with dependents counts them.
func (a *app) noteStuck(ctx context.Context, b *client.Board, s selection, total client.Steered) {
	counts, mayBeStuck := countsIfStuck(ctx, b, s)
	if !mayBeStuck {
		return
	}
	stuck := "the dependents of those items, if they have any," // the wording if they cannot be counted
	itemsToWalk := max(total.Changed, counts.GetCancelled()) + counts.GetBlocked()
	if itemsToWalk <= maxCounted {
		trial := s.Selection
		trial.DryRun = true
		// After a real cancel, the selected items have the status cancelled, so the trial must select that status.
		if !s.DryRun {
			trial.Statuses = statuses{cancelled}
		}
		if found, err := b.Cancel(ctx, trial, client.CancelOptions{Dependents: true}); err == nil {
			n := found.Dependents + found.Forbidden // dependents that others posted are stuck too
			if s.DryRun {
				n -= min(n, total.Forbidden) // these were selected themselves, and are not dependents
			}
			if n == 0 {
				return
			}
			stuck = cli.CountOf(n, "dependent")
		}
	}
	switch {
	case s.DryRun:
		a.console.Warn("note: that would leave %s stuck; --dependents cancels those too", stuck)
	case s.isKey():
		a.console.Suggest("note: that leaves $stuck stuck; to cancel those too: {cancel-dependents $key}", stuck, s.Pattern)
	default:
		a.console.Suggest("note: that leaves $stuck stuck; to cancel those too: {cancel $pattern --status cancelled --dependents}", stuck, s.Pattern)
	}
}

// countsIfStuck tells whether a cancel may leave items stuck, and if so counts the items of the board. A token that is limited to
// some keys may not read those counts, which are then zero.
func countsIfStuck(ctx context.Context, b *client.Board, s selection) (_ *boardpb.NamespaceCounts, mayBeStuck bool) {
	if !s.isKey() {
		all, _, err := b.Queue(ctx, "**", client.ReadOptions{})
		nothingIsStuck := all.GetCounts().GetBlocked() == 0 || !s.DryRun && all.GetStuck() == 0
		return all.GetCounts(), err != nil || !nothingIsStuck
	}
	// To count the stuck items of the queue, the node would look at every blocked one. A single item knows its dependents.
	if got, _, err := b.Get(ctx, s.Pattern, client.ReadOptions{}); err == nil && !hasStuckItems(got.GetLease()) {
		return nil, false
	}
	sum := &boardpb.NamespaceCounts{}
	described, _, _ := b.Describe(ctx, client.ReadOptions{})
	for _, counts := range described.GetCounts() {
		sum.Blocked += counts.Blocked
		sum.Cancelled += counts.Cancelled
	}
	return sum, true
}

func hasStuckItems(l *boardpb.Lease) bool { return l.GetDependents() > 0 && l.Status() != done }
