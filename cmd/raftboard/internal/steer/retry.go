package steer

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/attempttext"
	wirepb "raftboard/transport/pb"
)

func (a *app) retryCommand() *cobra.Command {
	var opts client.RetryOptions
	var kept []*wirepb.WhyRow // the failed waits that a retried job will remember
	var failure string        // the id that --failure gives
	c := a.itemCommand(cli.Verb{Use: "retry KEY|PATTERN", Short: "Put parked, cancelled or done items back in the queue",
		Long: `The items get all their attempts again, and prerequisites go first. The next claimant gets the note,
and the earlier result of an item that was done. --status delayed ends the items' delays.

Done and running items that used a result which is sent back keep it, and retry names them.
--dependents redoes them, and what used theirs in turn. It withdraws the items that triggers posted for
that result, which are otherwise only marked as outdated. To do that later, leave out --status done.
A job that has waited for the result is named until it is done. Only --forget-steps redoes it.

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
				a.noteOutdated(ctx, b, s, total, opts.Dependents)
				a.notePausingSlots(ctx, b, s)
			},
			instead: func(key string, status boardpb.ItemStatus) string {
				if !slices.Contains(statuses{ready, blocked, held}, status) {
					return ""
				}
				return a.console.Hint("it has not ended, so it needs no retry; {why $key} shows what it waits for", key)
			}}, nil)
	c.Flags().StringVar(&opts.Note, "note", "", "give this note to whoever claims the items next")
	c.Flags().BoolVar(&opts.Dependents, "dependents", false, "also redo the done and running items that used a result which is or was sent back")
	c.Flags().BoolVar(&opts.ForgetSteps, "forget-steps", false, "drop the stored steps of the items; without --status, also of those that wait in the queue")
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
	if text := attempttext.PausingSlots(workers); text != "" {
		a.console.Suggest("note: $text\nhint: {who} shows where they run", text)
	}
}

// noteOutdated names the items that have used the old result of a retried item, and are not redone.
func (a *app) noteOutdated(ctx context.Context, b *client.Board, s selection, total client.Steered, withDependents bool) {
	if total.Outdated == 0 {
		return
	}
	a.console.Warn("note: the old result %s in %s: %s", s.tense("stays", "would stay"), cli.CountOf(total.Outdated, "dependent"),
		board.SomeOf(total.OutdatedKeys(), total.Outdated))
	jobs := withWaits(ctx, b, total.OutdatedKeys())
	switch {
	// A hint at --dependents is useless if the flag was given, or if all these items are jobs that have waited, which it does not redo.
	case withDependents, uint64(len(jobs)) == total.Outdated:
	case s.DryRun:
		a.console.Warn("hint: --dependents redoes those too, or withdraws them if a trigger posted them")
	default:
		a.console.Suggest("hint: to redo those too: {retry-dependents $key}", s.Pattern)
		a.console.Warn("hint: if a trigger posted any of them, that command withdraws those instead, and the trigger posts new ones for the new result")
	}
	if len(jobs) > 0 {
		a.console.Suggest("hint: a job keeps the results that it has waited for; to start it afresh, and run its children again: {retry-afresh $key}", jobs[0])
	}
}

// withWaits returns those of the keys whose jobs have waited for other items. The retry has succeeded, so a failed read costs only a hint.
func withWaits(ctx context.Context, b *client.Board, keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool {
		found, _, _ := b.Waits(ctx, &wirepb.WaitsQuery{Key: key, Limit: 1}, client.ReadOptions{})
		return len(found.GetWaits()) == 0
	})
}
