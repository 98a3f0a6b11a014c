package steer

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) retryCommand() *cobra.Command {
	var opts client.RetryOptions
	var kept []*wirepb.WhyRow // the failed waits that a retried job will remember
	var failure string        // the id that --failure gives
	c := a.itemCommand(cli.Verb{Use: "retry KEY|PATTERN", Short: "Put parked, cancelled, done or outdated items back in the queue",
		Long: `The items get all their attempts again, and prerequisites go first. The next claimant gets the note,
and the earlier result of an item that was done. --status delayed ends the items' delays.

A retry of a done item sends its result back. The items that used it become outdated, so their results
are not handed on, and the items that triggers posted for it are withdrawn. --dependents redoes the outdated
ones at once. --outdated redoes them later, with the outdated items that they were made from, and
raftboard accept keeps them as they are. A job that is redone goes back to the wait that gave it the old result.

A key that was claimed without a post is retried only if you name it. A supervisor may retry anybody's
parked and delayed items. ` + whoMay,
		Example: `raftboard post claims/fetch 1
raftboard run --claim claims/fetch --max-attempts 1 -- false || raftboard retry 'claims/*'
raftboard run --claim claims/fetch -- true
raftboard retry claims/fetch --status done --note "use the new address"`},
		action{verb: "retry", past: "retried", byDefault: statuses{parked}, others: statuses{cancelled, done, delayed},
			apply: func(ctx context.Context, b *client.Board, items client.Selection) (client.Steered, error) {
				if pattern := items.Pattern; failure != "" {
					var err error
					// Narrow the selection to the keys of the items with that failure.
					if items, err = failedWith(ctx, b, items, failure); err != nil || len(items.Keys) == 0 {
						return client.Steered{}, cmp.Or(err, cli.Refusal(boardpb.Code_CODE_NOT_FOUND, "no item of "+pattern+" has the failure "+failure,
							a.console.Hint("{failures $pattern} shows the groups", pattern)))
					}
				}
				// This read must precede the retry, because an idle worker takes a retried item at once.
				if !opts.ForgetSteps && !a.g.Quiet {
					kept = keptFailures(ctx, b, items)
				}
				return b.Retry(ctx, items, opts)
			},
			remarks:    stoppedItems,
			mayRestart: true,
			afterwards: func(ctx context.Context, b *client.Board, s selection, total client.Steered) {
				a.noteKeptFailures(kept, total)
				a.noteCancelledChildren(ctx, b, s, total)
				a.noteOutdated(s, total)
				a.noteForgotten(ctx, b, s, total)
				a.notePausingSlots(ctx, b, s)
			},
			wanted: func() string {
				if opts.Outdated {
					return "is outdated"
				}
				return ""
			},
			instead: func(key string, status boardpb.ItemStatus) string {
				if opts.Outdated {
					return a.seeWhy(key, status)
				}
				if !slices.Contains(statuses{ready, blocked, held}, status) {
					return ""
				}
				return a.console.Hint("it has not ended, so it needs no retry; {why $key} shows what it waits for", key)
			}}, nil)
	c.Flags().StringVar(&opts.Note, "note", "", "give this note to whoever claims the items next")
	c.Flags().BoolVar(&opts.Dependents, "dependents", false, "also redo the done and running items that used a result which is or was sent back")
	c.Flags().BoolVar(&opts.ForgetSteps, "forget-steps", false, "drop the stored steps of the items; without --status, also of those that wait in the queue")
	c.Flags().BoolVar(&opts.Outdated, "outdated", false, "redo the outdated items, and the outdated ones that they were made from")
	c.Flags().Func("from", "make the job of one key forget the `step` or wait of this name, and all that came after it", func(name string) error {
		opts.FromStep = name
		if name == "" { // an empty variable must not keep the steps
			return errors.New("give the name of a step")
		}
		return nil
	})
	c.Flags().Func("failure", "retry only the group with this `id`, which raftboard failures shows", func(id string) error {
		failure = id
		if id == "" { // an empty variable must not widen the selection
			return errors.New("give the id of a group")
		}
		return nil
	})
	return c
}

// notePausingSlots adds a note to a retry of delayed items if some slots of their workers pause after failures. A slot runs one job at a
// time, and the retry does not end its pause.
func (a *app) notePausingSlots(ctx context.Context, b *client.Board, s selection) {
	if !slices.Contains(s.Statuses, delayed) {
		return
	}
	// The retry has succeeded, so a failed read costs only the note.
	workers, _, _ := b.Workers(ctx, &wirepb.WorkersQuery{Pattern: s.Pattern, WindowMs: 1000, Limit: 1000}, client.ReadOptions{})
	if text := queuetext.PausingSlots(workers); text != "" {
		a.console.Suggest("note: $text\nhint: {who} shows where they run", text)
	}
}

// noteOutdated names the items that have used the old result of a retried item, and are not redone.
func (a *app) noteOutdated(s selection, total client.Steered) {
	if total.Outdated == 0 {
		return
	}
	keys := total.OutdatedKeys()
	a.console.Warn("note: this %s %s outdated: %s, with whatever was made from that",
		s.tense("leaves", "would leave"), cli.CountOf(total.Outdated, "dependent"), board.SomeOf(keys, total.Outdated))
	switch {
	case s.DryRun:
		a.console.Warn("hint: --dependents redoes those too")
	case total.Outdated == 1 && len(keys) == 1:
		a.console.Suggest("hint: to redo it: {retry-outdated $key}; to use it as it is: {accept $key}", keys[0])
	default:
		a.console.Suggest("hint: to redo one: {retry-outdated KEY}; to use it as it is: {accept KEY}; to redo them all: {retry-dependents $key}", s.Pattern)
	}
}

// noteForgotten names the steps that the job of a single key will run again. The retry has succeeded, so a failed read costs only the note.
func (a *app) noteForgotten(ctx context.Context, b *client.Board, s selection, total client.Steered) {
	if !s.isKey() || s.DryRun || total.Changed == 0 {
		return
	}
	why, _, _ := b.Why(ctx, s.Pattern, client.ReadOptions{})
	for _, row := range why.GetRows() {
		if row.What == marktext.WhyForgot {
			a.console.Warn("note: %s", row.About)
		}
	}
}
