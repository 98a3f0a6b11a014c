package steer

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

const addExample = `raftboard trigger add verify --on 'findings/**' --post claims/verify/`

func (a *app) triggerCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "trigger", Short: "Post an item on a schedule, or for each finding, result or stall",
		Long: `The board posts exactly one item for each matching event, and "raftboard work" runs your program on it.
Adding or removing a trigger needs the orchestrator or operator role.`,
		Example: addExample + `
raftboard append findings/db 'the pool deadlocks under load' --text
raftboard work 'claims/verify/*' --until-empty -- cat`},
		a.addTriggerCommand(), a.listTriggersCommand(), a.pauseScheduleCommand(), a.resumeScheduleCommand(), a.removeTriggerCommand())
}

func (a *app) addTriggerCommand() *cobra.Command {
	op := &boardpb.TriggerAdd{}
	var event string
	var schedule scheduleFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "add NAME --on PATTERN --post PREFIX", Short: "Add a trigger or a schedule",
		Long: `Each item's input is a JSON object with the ref, key, author and value of its cause, and its result
cites that ref. For the event question, PATTERN matches the name of the agent that asks a person, and
you can leave it out. Adding the same trigger again changes only its --max-depth and --stalled-for.
The command warns if the items would fire their own trigger, directly or through others.

The event stalled posts one item when PATTERN has had work that could be due, but no completion, for
--stalled-for. Its input has a cause, and a reason with the next command. It fires again after progress.

With --cron or --every in place of --on, the trigger is a schedule, and posts one item for each due
time. After downtime, or while its last item still waits or runs, the missed times become one item.
Adding a schedule again replaces its times. Its --tz and its --value stay unless you give them.`,
		Example: addExample + ` --existing
raftboard trigger add notify --on 'claims/*' --event parked --post claims/notify/
raftboard trigger add night --on 'claims/jobs/**' --event stalled --post claims/notify/
` + scheduleExample + `
raftboard trigger add poll --every 10m --post claims/poll/`,
		Args: oneTriggerName,
		Run: func(ctx context.Context, args []string) error {
			op.Name = args[0]
			op.On = cli.AsPattern(op.On)
			op.Event = jsonform.TriggerEvent(event)
			if op.MaxDepth == 0 {
				return exitcode.Usagef(fmt.Sprintf("give 1 to %d", boardpb.MaxTriggerDepth), "--max-depth 0 would park every item")
			}
			if !c.Flags().Changed("max-depth") && op.MaxDepth == boardpb.DefaultTriggerDepth {
				op.MaxDepth = 0 // 0 lets an existing trigger keep its maximum depth
			}
			if hasScheduleFlags(c.Flags()) || op.Event == boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE {
				return a.addSchedule(ctx, op, &schedule, c.Flags().Changed)
			}
			return a.addTrigger(ctx, op)
		}})
	schedule.declare(c.Flags())
	c.Flags().StringVar(&op.On, "on", "", "react to the keys of this `pattern`")
	c.Flags().StringVar(&op.Post, "post", "", "begin the key of each item with this `prefix`, such as claims/verify/ or claims/verify-")
	c.Flags().StringVar(&event, "event", "write", "react to this event: write, done, parked, invalidated, question or stalled")
	c.Flags().BoolVar(&op.Existing, "existing", false, "also post an item for what is there already")
	c.Flags().Uint32Var(&op.MaxDepth, "max-depth", boardpb.DefaultTriggerDepth, "park an item that more than this many triggers in a row have led to")
	c.Flags().Func("stalled-for", "with --event stalled, post after this `duration` without a completion (default 15m)", func(text string) error {
		d, err := units.ParseDuration(text)
		op.StalledForMs = max(1, d.Milliseconds()) // 0 would mean the default, while the board refuses 1 ms as too short
		return err
	})
	cli.CompleteFlag(c, "event", cobra.FixedCompletions([]string{"write", "done", "parked", "invalidated", "question", "stalled"}, cobra.ShellCompDirectiveNoFileComp))
	return c
}

func oneTriggerName(cmd *cobra.Command, args []string) error {
	advice := "put the pattern in quotes after --on, so that your shell does not expand it"
	switch {
	case len(args) <= 1:
		return cobra.ExactArgs(1)(cmd, args)
	case cmd.Flags().Changed("cron"):
		advice = "put the expression in quotes, as in --cron '0 22 * * *', and give any input with --value"
	case cmd.Flags().Changed("every"):
		advice = "write the interval as one word, as in --every 10m, and give any input with --value"
	}
	return exitcode.Usagef(advice, "%s takes one name, and got %d arguments", cmd.CommandPath(), len(args))
}

func (a *app) addTrigger(ctx context.Context, op *boardpb.TriggerAdd) error {
	if op.Event == boardpb.TriggerEvent_TRIGGER_EVENT_QUESTION {
		op.On = cmp.Or(op.On, "*")
	}
	switch {
	case op.Event == boardpb.TriggerEvent_TRIGGER_EVENT_UNSPECIFIED:
		return exitcode.Usagef("give write, done, parked, invalidated or question; for a queue that stands still, give stalled", "--event names no event")
	case op.On == "" || op.Post == "":
		return exitcode.Usagef(a.console.Hint("{trigger-add $name}", op.Name), "a trigger needs --on and --post; a schedule has --cron or --every in place of --on")
	}
	r, rows, err := a.sendTrigger(ctx, op)
	if err != nil {
		return err
	}
	stored := queuetext.TriggerNamed(rows, op.Name).GetTrigger()
	existedBefore := stored != nil && stored.Rev < r.GetRev()
	text := "added the trigger " + op.Name
	if r.GetTally().GetChanged() == 0 {
		text = "the trigger " + op.Name + " exists already"
	} else if op.StalledForMs > 0 && existedBefore {
		text = fmt.Sprintf("the trigger %s now fires after %v", op.Name, time.Duration(op.StalledForMs)*time.Millisecond)
	} else if op.MaxDepth > 0 && existedBefore {
		text = fmt.Sprintf("the trigger %s now has the maximum depth %d", op.Name, op.MaxDepth)
	}
	if op.Existing && stored.GetCatchingUp() {
		defer a.console.Suggest("it has not yet posted an item for all that exists, and a full board must be purged first; {trigger-list} shows how far it is")
	}
	return a.printTriggerChange(op.Name, r, text+"; its items are "+r.GetKey(), queuetext.TriggerWarning(rows, op.Name))
}

// sendTrigger adds or changes a trigger. It also returns the board's triggers as they are afterwards.
func (a *app) sendTrigger(ctx context.Context, op *boardpb.TriggerAdd) (*boardpb.Result, []*wirepb.TriggerRow, error) {
	r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: op}})
	if err != nil {
		return nil, nil, err
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, nil, err
	}
	got, _, _ := b.Triggers(ctx, client.ReadOptions{}) // the change is made, so an error would mislead
	return r, got.GetTriggers(), nil
}

func (a *app) printTriggerChange(name string, r *boardpb.Result, text, warning string) error {
	o := jsonform.TriggerChanged(name, r)
	o.AddSet("warning", warning)
	if warning != "" {
		defer a.console.Warn("warning: %s", warning)
	}
	return a.console.Out.Print(render.View{Text: text, Names: []string{name}, Object: render.From(o)})
}

func (a *app) removeTriggerCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "remove NAME", Short: "Remove a trigger, and keep its items",
		Example: addExample + "\nraftboard trigger remove verify",
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_TriggerRemove{TriggerRemove: &boardpb.TriggerRemove{Name: args[0]}}})
			if err != nil {
				return err
			}
			return a.printTriggerChange(args[0], r, "removed the trigger "+args[0]+"; its items stay in "+r.GetKey(), "")
		}})
	c.SuggestFor = []string{"rm", "delete"}
	return c
}

func (a *app) listTriggersCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the triggers, and count the items that they have posted",
		Example: "raftboard trigger list",
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			got, read, err := b.Triggers(ctx, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Object: render.From(jsonform.Triggers(read.Rev, got.GetTriggers())), Lines: []render.Object{}, Names: []string{},
				Table: &render.Table{Columns: render.Cols("NAME", "EVENT", "ON", "ITEMS", "POSTED", "+MAX DEPTH", "+BY", "+ADDED", "NOTE"), Empty: "the board has no triggers"}}
			for _, row := range got.GetTriggers() {
				t := row.GetTrigger()
				view.Lines = append(view.Lines, render.From(jsonform.Trigger(row)))
				view.Names = append(view.Names, t.GetName())
				view.Table.Row(t.GetName(), t.GetEvent().Word(), firesOn(t), t.GetPost()+"*", fmt.Sprint(t.GetPosted()), fmt.Sprint(t.GetMaxDepth()),
					t.GetAuthor(), render.Time(t.GetWallMs()), triggerNote(row))
				// The notes and warnings are deferred, so that they follow the table.
				if s := t.GetStall(); s.GetCause() != "" {
					defer a.console.Warn("note: %s", s.Reason)
				}
				defer a.explainHeldUp(row)
				if row.GetWarning() != "" {
					defer a.console.Warn("warning: %s", row.Warning)
				}
			}
			return a.console.Out.Print(view)
		})})
}

func triggerNote(row *wirepb.TriggerRow) string {
	switch t := row.GetTrigger(); {
	case t.GetSchedule() != nil:
		return scheduleNote(row)
	case row.GetRemoved():
		return fmt.Sprintf("removed, with %d more to post when the board has room", row.GetWaiting())
	case row.GetWaiting() > 0:
		return fmt.Sprintf("%d more to post, as far as the board has room", row.GetWaiting())
	case t.GetStall().GetCause() != "":
		return fmt.Sprintf("stalled since %s (%s)", render.Time(t.Stall.SinceWallMs), t.Stall.Cause)
	case t.GetStalledForMs() > 0:
		return fmt.Sprintf("fires after %v without a completion", time.Duration(t.StalledForMs)*time.Millisecond)
	case t.GetCatchingUp():
		return "still posting for what existed, as far as the board has room"
	}
	return "-"
}
