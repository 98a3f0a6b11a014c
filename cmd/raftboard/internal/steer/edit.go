package steer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
)

// editFlags say what edit changes.
type editFlags struct {
	item          cli.ItemFlags
	value, reason string
	text          bool
	attach        transfer.Attach
	detach        []string
}

func (a *app) editCommand() *cobra.Command {
	var f editFlags
	var changes client.Changes
	var c *cobra.Command
	c = a.itemCommand(cli.Verb{Use: "edit KEY|PATTERN", Short: "Change the priority, delay, prerequisites, assignee or input of items",
		Long: `edit changes only what its flags name. --needs '', --after '' and --for '' clear, and --delay 0 ends a delay.
If a pattern has held items, edit changes the others, and exits with 4. It refuses a change that would
make an item wait for itself. A single key may also be done or cancelled, so you can correct its input
before you retry it.

--attach and --detach take a single key, and keep its other files. A file replaces one of the same name.

` + whoMay,
		Example: `raftboard post claims/build '{"pr":17}' --delay 1h
raftboard edit 'claims/*' --priority 0 --delay 0 --reason "release today"
raftboard edit claims/build --value '{"pr":18}' --for builder`},
		action{verb: "edit", past: "edited", byDefault: statuses{ready, delayed, blocked, parked}, others: statuses{cancelled, done},
			apply: func(ctx context.Context, b *client.Board, items client.Selection) (client.Steered, error) {
				if err := a.refuseOtherAssignee(ctx, b, selection{items}, changes.Assignee); err != nil {
					return client.Steered{}, err
				}
				if len(f.attach.Paths)+len(f.detach) > 0 {
					return a.editWithFiles(ctx, b, items, changes, f)
				}
				return b.Edit(ctx, items, changes)
			},
			instead: func(key string, status boardpb.ItemStatus) string {
				switch {
				case status == held:
					return a.console.Hint("wait until its attempt ends; or cancel it, edit it, and then run {retry-cancelled $key}", key)
				case changes.Delay != nil && slices.Contains(statuses{parked, cancelled, done}, status):
					return a.console.Hint("an item that has ended has no delay; first run {retry $key --status $status}", key, status.Word())
				}
				return ""
			},
			missesHeld: func() bool { return !changes.OnlyEndsDelays() },
			mayRestart: true,
			afterwards: a.mentionDone,
			remarks: func(s selection, total client.Steered) string {
				if total.Held == 0 {
					return ""
				}
				return fmt.Sprintf("; %s %s alone", s.tense("left", "would leave"), cli.CountOf(total.Held, "held item"))
			}},
		func() (err error) {
			changes, err = a.changesOf(f, c.Flags().Changed)
			return err
		})
	f.item.Declare(c, a.completer, cli.ItemUsage{
		Priority: "give the items this priority, `0..9`; 0 is claimed first",
		Delay:    "keep the items from being claimed for this long from now, such as 90s or 7d",
		Needs:    "replace the `keys` of the items that must be done first",
		After:    "replace the `keys` or patterns of the items that must have ended first",
		Assignee: "let only the worker with this `name` claim the items"})
	c.Flags().StringVar(&f.value, "value", "", "replace the input with this: JSON, @FILE, or - for standard input")
	c.Flags().BoolVar(&f.text, "text", false, "take --value as text, and store it as a JSON string")
	c.Flags().StringVar(&f.reason, "reason", "", "record this reason in the feed")
	transfer.AttachFlag(c.Flags(), &f.attach)
	c.Flags().StringArrayVar(&f.detach, "detach", nil, "remove the attached file or directory of this `name`; repeatable")
	cli.FromEnv(c.Flags(), "text")
	return c
}

// mentionDone says that an edit came too late for some items, as when a worker was quicker.
func (a *app) mentionDone(_ context.Context, _ *client.Board, s selection, total client.Steered) {
	switch {
	case total.Done == 0:
	case s.isKey():
		a.console.Suggest("note: $key is done already, and keeps its result with the input that it was made from\n"+
			"hint: to run it again: {retry-done $key}", s.Pattern)
	default:
		a.console.Suggest("note: this includes $count; each keeps its result with the input that it was made from\n"+
			"hint: to run them again: {retry-done $pattern}", cli.CountOf(total.Done, "done item"), s.Pattern)
	}
}

// changesOf turns the flags into changes. given tells whether a flag was given at all. A flag that is given as empty
// or 0 is a change, while an omitted flag is not.
func (a *app) changesOf(f editFlags, given func(flag string) bool) (changes client.Changes, err error) {
	if !slices.ContainsFunc([]string{"priority", "delay", "needs", "after", "for", "value", "attach", "detach"}, given) {
		return changes, exitcode.Usagef("give --priority, --delay, --needs, --after, --for, --value, --attach or --detach", "edit needs something to change")
	}
	if err := f.item.Check(); err != nil {
		return changes, err
	}
	changes = client.Changes{Priority: f.item.Priority, Reason: f.reason}
	if given("delay") {
		changes.Delay = new(time.Duration(f.item.Delay))
	}
	if given("needs") {
		changes.Needs = &f.item.Needs
	}
	if given("after") {
		changes.After = &f.item.After
	}
	if given("for") {
		changes.Assignee = &f.item.Assignee
	}
	if given("value") {
		value := cli.ValueFlags{Text: f.text, Field: "value", Flag: "--value"}
		changes.Value, err = value.Read(a.console.In, []string{f.value})
	}
	return changes, err
}
