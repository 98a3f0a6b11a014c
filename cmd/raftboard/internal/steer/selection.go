package steer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

const whoMay = `You may change the items that you posted, and an orchestrator or an operator may change any. A pattern
passes over the others, and the command then exits with 6. It exits with 0 if nothing matches a pattern.`

// An action is what cancel, retry, edit or accept does to the items that it selects.
type action struct {
	verb, past string   // such as "cancel" and "cancelled"
	byDefault  statuses // the statuses that the action selects without --status
	others     statuses // the further statuses that --status may name

	apply func(context.Context, *client.Board, client.Selection) (client.Steered, error)
	// remarks, if set, returns text to print after the count of changed items.
	remarks func(s selection, total client.Steered) string
	// instead says what to do with a single item that has the wrong status. It returns "" if --status is enough.
	instead func(key string, status boardpb.ItemStatus) string
	// wanted, if set, says what the action selects instead of statuses, as in "is outdated". It returns "" if it does select by status.
	wanted func() string
	// missesHeld, if set, tells whether the held items still lack the change afterwards.
	missesHeld func() bool
	// mayRestart says that the action can make a job start afresh, so that it forgets its stored steps and its children.
	mayRestart bool
	// afterwards, if set, tells what follows from the change.
	afterwards func(context.Context, *client.Board, selection, client.Steered)
}

// selection is the items that the command line names.
type selection struct{ client.Selection }

func (s selection) isKey() bool { return !strings.Contains(s.Pattern, "*") }

// tense chooses between the words for what happened and those for a dry run.
func (s selection) tense(did, would string) string {
	if s.DryRun {
		return would
	}
	return did
}

// itemCommand makes the command of an action. The function prepare checks the command's own flags.
func (a *app) itemCommand(v cli.Verb, act action, prepare func() error) *cobra.Command {
	var s selection
	var words []string
	var c *cobra.Command
	v.Args = onePattern
	v.Run = func(ctx context.Context, args []string) (err error) {
		// Elsewhere a final slash means everything below it. Here it is refused, because claims/$NAME with an empty variable must change
		// nothing.
		s.Pattern = args[0]
		if strings.HasSuffix(s.Pattern, "/") {
			return cli.Refusal(boardpb.Code_CODE_BAD_KEY, fmt.Sprintf("%q ends with a slash, so it is neither a key nor a pattern", s.Pattern),
				a.console.Hint("for everything below it, write {word $pattern}", cli.AsPattern(s.Pattern)))
		}
		if c.Flags().Changed("status") {
			if s.Statuses, err = act.parseStatuses(words); err != nil {
				return err
			}
		}
		if prepare != nil {
			if err := prepare(); err != nil {
				return err
			}
		}
		return a.steer(ctx, act, s)
	}
	c = cli.Leaf(v)
	if len(act.allowed()) > 0 {
		c.Flags().StringSliceVar(&words, "status", nil, fmt.Sprintf("%s only items with these `statuses`: %v (default: %s)",
			act.verb, act.allowed(), strings.Join(act.byDefault.words(), ", ")))
		cli.CompleteList(c, "status", cli.Words(act.allowed().words()...))
	}
	c.Flags().BoolVar(&s.DryRun, "dry-run", false, "count what would be "+act.past+", and change nothing")
	c.ValidArgsFunction = a.completer.Keys
	return a.remote.NotingNested(c)
}

func (act action) allowed() statuses { return slices.Concat(act.byDefault, act.others) }

// worthSuggesting lists the statuses that a hint may suggest for --status: all allowed ones but the one that the action produces.
func (act action) worthSuggesting() statuses {
	return slices.DeleteFunc(act.allowed(), func(s boardpb.ItemStatus) bool { return s.Word() == act.past })
}

func (act action) parseStatuses(words []string) (list statuses, err error) {
	allowed := act.allowed()
	hint := fmt.Sprintf("%s takes %v; separate several with commas", act.verb, allowed)
	if len(words) == 0 { // an empty variable must not widen the selection
		return nil, exitcode.Usagef(hint, "--status is empty")
	}
	for _, word := range words {
		plain := strings.Replace(strings.ToLower(strings.TrimSpace(word)), "canceled", "cancelled", 1)
		i := slices.Index(allowed.words(), plain)
		if i < 0 {
			hint += map[string]string{"failed": "; an item that has failed for good is parked", "running": "; an item that runs is held"}[plain]
			return nil, exitcode.Usagef(hint, "--status %q is not a status that %s takes", word, act.verb)
		}
		if !slices.Contains(list, allowed[i]) {
			list = append(list, allowed[i])
		}
	}
	return list, nil
}

// steer runs an action to its end, and reports it.
func (a *app) steer(ctx context.Context, act action, s selection) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	progress := a.console.NewProgressLine()
	items := s.Selection
	items.Progress = func(total client.Steered) { progress.Update("%s so far", act.summary(s, total)) }
	if act.mayRestart {
		// unfinishedChildren runs now, before the change. Only the note is deferred.
		defer a.noteEarlierChildren(ctx, b, s, a.unfinishedChildren(ctx, b, s))
	}
	total, err := client.AllowPartial(act.apply(ctx, b, items))
	a.console.ShowProgress("")
	if err != nil {
		if total.Changed+total.Children+total.Dependents+total.Withdrawn > 0 && !s.DryRun {
			a.console.WarnOfLoss("%s before it stopped; the board usually finishes by itself, and if not, run the command again to %s the rest", act.summary(s, total), act.verb)
			if act.verb == "retry" && slices.Contains(s.Statuses, done) {
				a.console.WarnOfLoss("a second run also retries the items that workers have completed again by then")
			}
		}
		return a.explainRefusal(act, s, cli.Refused(err))
	}
	view := render.View{Text: act.summary(s, total), Object: render.From(jsonform.Steered(total, s.DryRun))}
	if act.remarks != nil {
		view.Text += act.remarks(s, total)
	}
	if s.isKey() && total.Changed > 0 {
		view.Names = []string{s.Pattern}
	}
	if err := a.console.Out.Print(view); err != nil {
		return err
	}
	if !a.g.Quiet { // the notes need further reads, so --quiet skips them
		if total == (client.Steered{}) {
			a.explainNothing(ctx, b, act, s)
		}
		if act.afterwards != nil {
			act.afterwards(ctx, b, s, total)
		}
	}
	return a.leftOut(act, s, total)
}

// explainRefusal gives the next step for a single item that has the wrong status.
func (a *app) explainRefusal(act action, s selection, err error) error {
	refused, is := errors.AsType[*exitcode.Refused](err)
	if !is || refused.Result.GetCode() != boardpb.Code_CODE_WRONG_STATE {
		return err
	}
	i := slices.Index(everyStatus().words(), refused.Result.GetField())
	if i < 0 {
		return err
	}
	status := everyStatus()[i]
	if next := act.instead(s.Pattern, status); next != "" {
		return cli.Hinted(err, next)
	}
	return cli.Hinted(err, fmt.Sprintf("to %s it, repeat the command with --status %s", act.verb, status.Word()))
}

// summary says how many items changed: "cancelled 12 items and 3 dependents".
func (act action) summary(s selection, total client.Steered) string {
	what := cli.CountOf(total.Changed, "item")
	if s.isKey() && total.Changed > 0 {
		what = s.Pattern
	}
	if s.isKey() && total.Changed > 1 { // only retry --outdated changes more than the key
		what += " and " + cli.CountOf(total.Changed-1, "item") + " that it was made from"
	}
	if total.Children > 0 && total.Changed == 0 {
		what = countOfChildren(total.Children)
	} else if total.Children > 0 {
		what += " and " + countOfChildren(total.Children)
	}
	if total.Dependents > 0 {
		what += " and " + cli.CountOf(total.Dependents, "dependent")
	}
	if total.Withdrawn > 0 {
		what += s.tense(", and withdrew ", ", and withdraw ") + cli.CountOf(total.Withdrawn, "triggered item")
	}
	return s.tense(act.past, "would "+act.verb) + " " + what
}

// leftOut makes an error of the items that were selected and could not be changed.
func (a *app) leftOut(act action, s selection, total client.Steered) error {
	var failure exitcode.Error
	var reasons, hints []string
	if total.Held > 0 && act.missesHeld != nil && act.missesHeld() {
		failure.Status = exitcode.State
		reasons = append(reasons, cli.CountOf(total.Held, "held item"))
		hints = append(hints, "repeat the edit when those attempts have ended; if the others are enough, accept the exit status 4")
	}
	if total.Skipped > 0 {
		failure.Status = exitcode.State
		reasons = append(reasons, cli.CountOf(total.Skipped, "item")+" whose input or prerequisite is lost, or that would form a cycle or exceed max_rounds")
		hints = append(hints, a.console.Hint("{claims $pattern --all} lists the items, and a retry of one key says what is in its way", s.Pattern))
	}
	if total.Forbidden > 0 {
		failure.Status = exitcode.Forbidden
		reasons = append(reasons, cli.CountOf(total.Forbidden, "item")+" that you may not change")
		hints = append(hints, "ask whoever posted them, an orchestrator or an operator")
	}
	if len(reasons) == 0 {
		return nil
	}
	failure.Msg = act.verb + s.tense(" left out ", " would leave out ") + strings.Join(reasons, ", and ")
	failure.Hint = strings.Join(hints, "; ")
	return &failure
}

// explainNothing says what a pattern holds instead of the items that were asked for.
func (a *app) explainNothing(ctx context.Context, b *client.Board, act action, s selection) {
	queue, _, err := b.Queue(ctx, s.Pattern, client.ReadOptions{})
	if err != nil {
		a.console.Suggest("note: no item was selected; {claims $pattern --all} shows what is there", s.Pattern)
		return
	}
	wanted := statuses(s.Statuses)
	if len(wanted) == 0 {
		wanted = act.byDefault
	}
	counts := queue.GetCounts()
	switch holds := describeCounts(counts); {
	case holds == "":
		a.console.Suggest("note: no item matches {word $pattern}\nhint: {queue-list} shows where there are items", s.Pattern)
	case act.wanted != nil && act.wanted() != "":
		a.console.Suggest("note: no item of {word $pattern} $wanted; it has $holds", s.Pattern, act.wanted(), holds)
	case s.isKey() && holds == "1 "+act.past:
		a.console.Warn("note: %s is %s already", s.Pattern, act.past)
	// A retry refuses a key with the wrong status, unless it has --dependents. So this retry has looked for dependents, and found none.
	case s.isKey() && act.verb == "retry":
		a.console.Warn("note: no item keeps an earlier result of %s", s.Pattern)
		if others := act.others.present(counts); len(others) > 0 {
			a.console.Warn("hint: to retry the item itself, repeat the command with --status %v", others)
		}
	case len(wanted.present(counts)) > 0 || s.isKey():
		a.console.Suggest("note: there was nothing to $verb, although {word $pattern} has $holds", act.verb, s.Pattern, holds)
		if act.verb == "edit" {
			a.console.Warn("hint: --delay alone passes over the items that have ended")
		}
		a.console.Suggest("hint: a pattern passes over keys that were claimed without a post; {claims $pattern --all} lists the keys, "+
			"and {why KEY} shows what frees one", s.Pattern)
	default:
		a.console.Suggest("note: {word $pattern} has no $wanted item; it has $holds", s.Pattern, wanted, holds)
		if others := act.worthSuggesting().present(counts); len(others) > 0 {
			a.console.Warn("hint: to %s the %v ones, repeat the command with --status %s", act.verb, others, strings.Join(others.words(), " or --status "))
		}
	}
}
