package steer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

const scheduleExample = `raftboard trigger add nightly --cron '0 22 * * *' --tz Europe/Oslo --post claims/nightly/`

// scheduleFlags are the flags of trigger add that make it a schedule.
type scheduleFlags struct {
	cron, tz, value string
	everyMs         int64
	text, paused    bool
}

func (f *scheduleFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.cron, "cron", "", "post at the times of this `expression`: minute, hour, day, month and weekday")
	fs.StringVar(&f.tz, "tz", "", "read --cron in this time `zone`, such as Europe/Oslo (default: as before, or else UTC)")
	fs.Func("every", "post at each multiple of this `duration`, such as 10m", func(text string) error {
		d, err := units.ParseDuration(text)
		f.everyMs = max(1, d.Milliseconds()) // 0 would mean "not set", while the board refuses 1 ms as too short
		return err
	})
	fs.StringVar(&f.value, "value", "", "put this into each item of a schedule: JSON, @FILE, or - for standard input")
	fs.BoolVar(&f.text, "text", false, "take --value as text, and store it as a JSON string")
	fs.BoolVar(&f.paused, "paused", false, "add the schedule, but post nothing until trigger resume")
}

func hasScheduleFlags(fs *pflag.FlagSet) bool {
	return slices.ContainsFunc([]string{"cron", "tz", "every", "value", "text", "paused"}, fs.Changed)
}

func (a *app) addSchedule(ctx context.Context, op *boardpb.TriggerAdd, f *scheduleFlags, given func(flag string) bool) (err error) {
	example := a.console.Hint("{schedule-add $name}", op.Name)
	switch {
	case !given("cron") && !given("every"):
		return exitcode.Usagef(example, "a schedule needs --cron or --every, and only a schedule takes --tz, --value, --text and --paused")
	case op.Post == "":
		return exitcode.Usagef(example, "a schedule needs --post, the queue of its items")
	case given("event") && op.Event != boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE:
		return exitcode.Usagef(example, "a schedule takes no --event, because only the clock fires it")
	}
	op.Event = boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE
	op.Schedule = &boardpb.Schedule{Cron: f.cron, Tz: f.tz, EveryMs: f.everyMs}
	if given("paused") {
		op.Schedule.Paused = &f.paused
	}
	if given("value") {
		value := cli.ValueFlags{Text: f.text, Field: "value", Flag: "--value"}
		if op.Schedule.Value, err = value.Read(a.console.In, []string{f.value}); err != nil {
			return err
		}
	}
	r, rows, err := a.sendTrigger(ctx, op)
	if err != nil {
		return err
	}
	row := queuetext.TriggerNamed(rows, op.Name)
	text := "added the schedule " + op.Name
	if r.GetTally().GetChanged() == 0 {
		text = "the schedule " + op.Name + " exists already"
	} else if row != nil && row.Trigger.Rev < r.GetRev() { // the schedule is older than this command
		text = "changed the schedule " + op.Name
	}
	defer a.noteOmitted(f, row.GetTrigger().GetSchedule(), given("value"))
	return a.printSchedule(op.Name, r, rows, text+"; its items are "+r.GetKey())
}

// noteOmitted says what a schedule has in place of the flags that were left out.
func (a *app) noteOmitted(f *scheduleFlags, stored *boardpb.Schedule, hasValue bool) {
	_, localOffset := time.Now().Zone()
	switch zone := stored.GetTz(); {
	case stored.GetCron() == "" || f.tz != "":
	case zone != "UTC":
		a.console.Warn("note: the schedule keeps its time zone %s; to change that, give --tz", zone)
	case localOffset != 0:
		a.console.Warn("note: these times are in UTC; for your own time zone, repeat the command with --tz, such as --tz Europe/Oslo")
	}
	if !hasValue && len(stored.GetValue()) > 0 {
		a.console.Warn("note: the schedule keeps its value; to change that, give --value")
	}
}

func (a *app) printSchedule(name string, r *boardpb.Result, rows []*wirepb.TriggerRow, text string) error {
	row := queuetext.TriggerNamed(rows, name)
	if len(row.GetNext()) > 0 {
		text += "\nits next times are:"
	}
	for _, next := range row.GetNext() {
		text += "\n  " + readableTime(next)
	}
	if row.GetTrigger().GetProgress().GetPausedBy() != "" {
		defer a.console.Suggest("it posts nothing until you resume it: {trigger-resume $name}", name)
	}
	defer a.explainHeldUp(row)
	return a.console.Out.Print(render.View{Text: text, Names: []string{name}, Object: render.From(jsonform.TriggerAdded(name, r, rows))})
}

// readableTime adds the weekday, which shows the commonest mistakes in an expression.
func readableTime(text string) string {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return text
	}
	return strings.Replace(t.Format("Mon 2006-01-02 15:04:05 Z07:00"), "Z", "UTC", 1)
}

func (a *app) pauseScheduleCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "pause NAME", Short: "Stop a schedule from posting, and keep its items",
		Example: scheduleExample + "\nraftboard trigger pause nightly",
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.switchSchedule(ctx, args[0], true, "is paused")
		}})
}

func (a *app) resumeScheduleCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "resume NAME", Short: "Let a paused schedule post again, from its next time on",
		Long:    `The schedules of a board that was forked, imported or restored are paused until you resume them.`,
		Example: scheduleExample + "\nraftboard trigger pause nightly\nraftboard trigger resume nightly",
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.switchSchedule(ctx, args[0], false, "is running")
		}})
}

func (a *app) switchSchedule(ctx context.Context, name string, paused bool, outcome string) error {
	r, rows, err := a.sendTrigger(ctx, &boardpb.TriggerAdd{Name: name, Schedule: &boardpb.Schedule{Paused: &paused}})
	if err != nil {
		return err
	}
	return a.printSchedule(name, r, rows, "the schedule "+name+" "+outcome)
}

func (a *app) explainHeldUp(row *wirepb.TriggerRow) {
	var next string
	switch t := row.GetTrigger(); row.GetHeldUp() {
	case triggerinfo.HeldUpByLastItem:
		next = a.console.Hint("see why: {why $key}", t.GetProgress().GetLastItem())
	case triggerinfo.HeldUpByFullBoard:
		next = a.console.Hint("see what takes the room: {stats-room}")
	case triggerinfo.HeldUpUnreadable:
		next = a.console.Hint("add it again: {schedule-add $name}", t.GetName())
	default:
		return
	}
	a.console.Warn("note: %s; %s", queuetext.TriggerHeldUp(row), next)
}

// firesOn is the pattern of a trigger, or the times of a schedule.
func firesOn(t *boardpb.Trigger) string {
	switch s := t.GetSchedule(); {
	case s == nil:
		return t.GetOn()
	case s.Cron != "":
		return s.Cron + " " + s.Tz
	default:
		return "every " + strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace((time.Duration(s.EveryMs) * time.Millisecond).String())
	}
}

func scheduleNote(row *wirepb.TriggerRow) string {
	switch by := row.Trigger.GetProgress().GetPausedBy(); {
	case by == triggerinfo.PausedByRequest:
		return "paused"
	case by != "":
		return "paused by the " + by
	case row.HeldUp != "":
		return fmt.Sprintf("held up since %s (%s)", render.Time(row.HeldUpSinceMs), row.HeldUp)
	case len(row.Next) > 0:
		return "next " + readableTime(row.Next[0])
	}
	return "-"
}
