package steer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func (a *app) queueCommand() *cobra.Command {
	pause, resume, finish := a.pauseCommand(), a.resumeCommand(), a.finishCommand()
	pause.SuggestFor = []string{"stop"}
	resume.SuggestFor = []string{"unpause", "start"}
	finish.SuggestFor = []string{"close"}
	return cli.Noun(cli.Verb{Use: "queue", Short: "Pause or limit a queue, or keep it open for more work",
		Long: `A rule applies to all the items of a pattern, whichever worker claims them. An item starts only if
every rule that matches it allows that. Changing a rule needs the orchestrator or operator role.`,
		Example: `raftboard queue limit 'claims/*' --running 4 --rate 100/m
raftboard queue list`},
		a.listCommand(), pause, resume, a.limitCommand(), a.openCommand(), finish)
}

// ruleChange is the rule of a pattern before and after a command. Either is nil if there is none.
type ruleChange struct {
	pattern       string
	before, after *wirepb.RuleRow
	group         *wirepb.RuleRow // afterwards, if the command was about one
	changed       bool
	op            *boardpb.QueueSet
}

// ruleVerb is a command that changes a rule.
type ruleVerb struct {
	cli.Verb
	set     func(*boardpb.QueueSet) error
	summary func(ruleChange) string
	// remains, if set, says what an overlapping rule still does to the items, or returns "".
	remains func(other *boardpb.QueueRule, items string) string
}

func (a *app) ruleCommand(v ruleVerb) *cobra.Command {
	op := &boardpb.QueueSet{}
	v.Args = onePattern
	v.Run = func(ctx context.Context, args []string) error {
		op.Pattern = cli.AsPattern(args[0])
		if err := v.set(op); err != nil {
			return err
		}
		return a.setRule(ctx, op, v)
	}
	c := cli.Leaf(v.Verb)
	c.Flags().StringVar(&op.Reason, "reason", "", "record this reason, which queue list shows")
	c.Flags().Func("if-version", "change nothing unless the rule has this `version`, which queue list -o json shows; 0 for no rule", func(text string) error {
		version, err := strconv.ParseUint(text, 10, 64)
		op.IfVersion = &version
		if err != nil {
			return errors.New("write a whole number")
		}
		return nil
	})
	c.ValidArgsFunction = a.completer.Queues
	return a.remote.NotingNested(c)
}

func (a *app) setRule(ctx context.Context, op *boardpb.QueueSet, v ruleVerb) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	before, _, err := readRules(ctx, b, op.Pattern, client.ReadOptions{})
	if err != nil {
		return err
	}
	res, err := cli.Settled(b.SetQueue(ctx, op))
	if err != nil {
		return err
	}
	after, _, err := readRules(ctx, b, op.PatternOfChange(), client.ReadOptions{})
	if err != nil {
		a.console.WarnOfLoss("the rule of %s was changed, but it could not be read back", op.Pattern)
		return err
	}
	change := ruleChange{pattern: op.Pattern, before: ruleOf(before, op.Pattern), after: ruleOf(after, op.Pattern),
		changed: res.GetTally().GetChanged() > 0, op: op}
	for _, row := range after {
		if row.Rule.EachOf == op.Pattern {
			change.group = row
		}
	}
	view := render.View{Text: v.summary(change), Names: []string{op.Pattern}, Object: render.From(jsonform.QueueSet(res, after))}
	if err := a.console.Out.Print(view); err != nil {
		return err
	}
	a.adviseOnRule(op, v, change, after)
	return nil
}

// adviseOnRule prints the warnings and notes that follow the change of a rule. overlapping has the rules that now overlap the
// pattern, including the pattern's own.
func (a *app) adviseOnRule(op *boardpb.QueueSet, v ruleVerb, change ruleChange, overlapping []*wirepb.RuleRow) {
	for _, row := range overlapping {
		if stop := a.console.BudgetStopText(row.GetRule()); stop != "" && !op.GetPaused() {
			a.console.Suggest("warning: the queue {word $pattern} $stop", row.Rule.Pattern, stop)
		}
		if other := row.GetRule(); other.GetPattern() != op.Pattern && other.EachOf != op.Pattern && v.remains != nil {
			if what := v.remains(other, share(other.Pattern, op.PatternOfChange())); what != "" {
				a.console.Suggest("warning: the rule of {word $other} $what", other.Pattern, what)
			}
		}
	}
	if rule := change.after.GetRule(); rule.GetPaused() && op.Reason != "" && rule.GetReason() != op.Reason {
		a.console.Warn("note: for as long as a pause lasts, its rule keeps the reason that the pause began with")
	}
	if warning := change.after.GetWarning(); warning != "" {
		a.console.Warn("warning: %s", warning)
	}
	if len(op.Budgets)+len(op.PerJob) > 0 {
		a.noteSlowStart(change)
	}
	// A new rule that matches no item gets a note. Its items may be posted later, but the pattern may also be mistyped.
	isNewRule := change.before == nil && change.after != nil
	if isNewRule && !change.after.GetRule().GetOpen() && describeCounts(change.after.GetCounts()) == "" {
		a.console.Suggest("note: no item matches {word $pattern} yet; the rule also applies to items that are posted later", op.Pattern)
	}
}

// noteSlowStart tells of budgets that do not know yet what a job costs, since they keep most slots idle at first.
func (a *app) noteSlowStart(c ruleChange) {
	rule := c.after.GetRule()
	if c.op.Group != "" {
		rule = c.group.GetRule()
	} else if c.op.Each {
		rule = rule.GetEach().AsRule()
	}
	told := map[string]bool{}
	for _, s := range rule.GetBudgets() {
		start, estimate := budgettext.SlowStart(s), s.Budget.Name+"=AMOUNT"
		switch {
		case start == "" || told[s.Budget.Name]:
			continue
		case c.op.Group != "":
			a.console.Warn("note: %s; to start more at once, add --per-job %s", start, estimate)
		case c.op.Each: // the default never learns a price, but each group does
			a.console.Warn("note: in a group that has run no job yet, %s; to start more at once, add --per-job %s", start, estimate)
		default:
			a.console.Suggest("note: $start; to start more at once, give an estimate: {queue-per-job $pattern $estimate}", start, rule.Pattern, estimate)
		}
		told[s.Budget.Name] = true
	}
}

func covers(rule, pattern string) bool {
	outer, _ := state.ParsePattern(rule) // the board has accepted both
	inner, _ := state.ParsePattern(pattern)
	return outer.Covers(inner)
}

// share words how many of the items of pattern fall under an overlapping rule: all of them or only some.
func share(rule, pattern string) string {
	if covers(rule, pattern) {
		return "these items"
	}
	return "some of these items"
}

func (a *app) pauseCommand() *cobra.Command {
	return a.ruleCommand(ruleVerb{Verb: cli.Verb{Use: "pause PATTERN", Short: "Let no more items of a pattern start",
		Long:    `Items that run go on to their end, and you can still post new ones. Workers wait until you resume.`,
		Example: `raftboard queue pause 'claims/*' --reason "the API is down"`},
		set: func(op *boardpb.QueueSet) error { op.Paused = new(true); return nil },
		summary: func(c ruleChange) string {
			text := "paused " + c.pattern
			if c.before.GetRule().GetPaused() {
				text = c.pattern + " was paused already"
			}
			switch n := c.after.GetRunning(); n {
			case 0:
				return text + "; no item is running"
			case 1:
				return text + "; 1 item is still running"
			default:
				return fmt.Sprintf("%s; %d items are still running", text, n)
			}
		}})
}

func (a *app) resumeCommand() *cobra.Command {
	return a.ruleCommand(ruleVerb{Verb: cli.Verb{Use: "resume PATTERN", Short: "Let the items of a paused pattern start again",
		Long: `Give the pattern exactly as you paused it. Its limits stay, and so does a spent budget: raise that
with "raftboard queue limit --budget".`,
		Example: `raftboard queue pause 'claims/*'
raftboard queue resume 'claims/*'`},
		set: func(op *boardpb.QueueSet) error { op.Paused = new(false); return nil },
		summary: func(c ruleChange) string {
			if !c.before.GetRule().GetPaused() {
				return c.pattern + " had no pause of its own"
			}
			return "resumed " + c.pattern
		},
		remains: func(other *boardpb.QueueRule, items string) string {
			if !other.Paused {
				return ""
			}
			return a.console.Hint("still pauses $items; to end that: {queue-resume $pattern}", items, other.Pattern)
		}})
}

func (a *app) limitCommand() *cobra.Command {
	var running *uint32
	var rate *boardpb.Rate
	var budgets, resets []*boardpb.QueueBudget
	var perJob []*boardpb.Count
	var fair *bool
	var each, inherit bool
	var group string
	c := a.ruleCommand(ruleVerb{Verb: cli.Verb{Use: "limit PATTERN", Short: "Limit how many items run at once, how fast they start, or what they spend",
		Long: `The limits hold across all workers. A rate of 100/m lets at most 100 items start within any minute,
and they may all start at once; write 5/3s to spread them out. Every attempt counts. A limit that you
leave out stays as it is, and 0 or none removes a running limit or a rate.

With --budget usd=50, no more items start once jobs have reported that much with "raftboard progress
--add". Running jobs finish, and a job that reports nothing is not limited. A new amount keeps the
sum so far, and so does a new window, as in --budget usd=none,usd=50/d. Only --reset usd sets the sum
to 0. usd=none alone removes the budget with its sum, and usd=none/d removes the one per day.

With --per-job usd=1, the budget reserves that much for each running item, though one may always
start while any of it is left. It also charges that much for a job that crashes or reaches its time
limit without a report. Without it, one job starts at first, and more as jobs end.

With --fair, the next item comes from the group with the fewest running items. A group is the first
segment of the key after the pattern's fixed prefix.

With --each, the limits and budgets apply to each group apart, and the groups take turns. The
pattern's first star must then be a whole segment. Limits without --each apply to all groups together,
on top. --group gives one group other values for the settings that you name, until --inherit.`,
		Example: `raftboard queue limit 'claims/*' --running 4 --rate 100/m
raftboard queue limit 'claims/*' --rate none
raftboard queue limit 'claims/*' --budget usd=50 --per-job usd=1 --budget tokens=90000/m
raftboard queue limit 'claims/*' --budget usd=50 --reset usd
raftboard queue limit 'claims/*/**' --each --running 2 --rate 60/m --budget usd=50/30d
raftboard queue limit 'claims/*/**' --each --group acme --running 10`},
		set: func(op *boardpb.QueueSet) error {
			op.MaxRunning, op.Rate, op.Fair = running, rate, fair
			op.Budgets, op.PerJob, op.ResetBudgets = budgets, perJob, resets
			op.Each, op.Group, op.Inherit = each, group, inherit
			lacksEach, lacksGroup := group != "" && !each, inherit && group == ""
			if lacksEach || lacksGroup {
				return exitcode.Usagef("write it like --each --group acme --running 10, or --each --group acme --inherit", "--group needs --each, and --inherit needs both")
			}
			setsPace := running != nil || rate != nil || fair != nil
			if !setsPace && !inherit && len(budgets)+len(perJob)+len(resets) == 0 {
				return exitcode.Usagef(a.console.Hint("give --running 4 or --rate 100/m; {queue-list} shows the limits"), "queue limit needs --running, --rate, --budget, --per-job, --reset or --fair")
			}
			return nil
		},
		summary: func(c ruleChange) string {
			if each {
				return summaryOfEach(c.op, c)
			}
			limits := describeLimits(c.after.GetRule())
			if onlyFair(c.after.GetRule()) {
				return "the groups of " + c.pattern + " take fair turns"
			}
			if len(resets) > 0 {
				return "reset the sum, and limited " + c.pattern + " to " + limits + sharedLimitText(c.pattern)
			}
			if limits != "" {
				return "limited " + c.pattern + " to " + limits + sharedLimitText(c.pattern)
			}
			if limits := describeEach(c.after.GetRule().GetEach()); limits != "" {
				return c.pattern + " has no limit for all groups together, and one for " + limits
			}
			return c.pattern + " has no limit of its own"
		},
		remains: func(other *boardpb.QueueRule, items string) string {
			limits := describeLimits(other)
			if limits == "" || onlyFair(other) {
				limits = ""
			}
			if own := describeLimits(other.Each.AsRule()); own != "" {
				limits = joinSet(", and to ", limits, own+" for each group")
			}
			if limits == "" || other.Group != "" && other.Own == nil { // the rule of its pattern says the same
				return ""
			}
			return "also limits " + items + ", to " + limits
		}})
	c.Flags().Func("running", "let at most this `number` of items run at once", func(text string) error {
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil && !strings.EqualFold(text, "none") {
			return errors.New("write a whole number, or none for no limit")
		}
		running = new(uint32(n)) // for "none", n is 0, which removes the limit
		return nil
	})
	c.Flags().Func("rate", "start items at no more than this `rate`, such as 20/s, 100/m, 500/h, 9000/d or 5/10s", func(text string) error {
		count, per, err := units.ParseRate(text)
		rate = &boardpb.Rate{Count: count, PerMs: per.Milliseconds()}
		return err
	})
	c.Flags().Func("budget", "stop at this `amount` of a count, such as usd=50, tokens=90000/m or usd=200/d; repeat it for several", func(text string) error {
		more, err := budgettext.Parse(text)
		budgets = append(budgets, more...)
		return err
	})
	c.Flags().Func("per-job", "expect each item to spend this `amount` of a budget, such as usd=1; usd=none removes the estimate", func(text string) error {
		more, err := budgettext.ParsePerJob(text)
		perJob = append(perJob, more...)
		return err
	})
	c.Flags().Func("reset", "set the sum of this `budget` to 0, such as usd or usd/d; repeat it for several", func(text string) error {
		more, err := budgettext.ParseResets(text)
		resets = append(resets, more...)
		return err
	})
	cli.Repeatable(c.Flags(), "budget", "per-job", "reset")
	c.Flags().BoolVar(&each, "each", false, "apply the limits and budgets to each group apart")
	c.Flags().Func("group", "with --each, change them only for the group with this `name`", groupName(&group))
	c.Flags().BoolVar(&inherit, "inherit", false, "give the group of --group the default limits again")
	c.Flags().BoolFunc("fair", "let groups of items take turns; --fair=false ends that", func(text string) error {
		on, err := strconv.ParseBool(text)
		fair = &on
		if err != nil {
			return errors.New("write --fair or --fair=false")
		}
		return nil
	})
	return c
}

func (a *app) openCommand() *cobra.Command {
	return a.ruleCommand(ruleVerb{Verb: cli.Verb{Use: "open PATTERN", Short: "Say that more items are coming, so that workers keep waiting",
		Long: `While a queue is open, work --until-empty and results --wait do not end when it is empty, and an item
that comes --after its pattern does not start. "raftboard queue finish" ends that.`,
		Example: `raftboard queue open 'claims/*'`},
		set: func(op *boardpb.QueueSet) error { op.Open = new(true); return nil },
		summary: func(c ruleChange) string {
			if c.before.GetRule().GetOpen() {
				return c.pattern + " was open already"
			}
			return "opened " + c.pattern + "; workers wait for more items until you finish it"
		}})
}

func (a *app) finishCommand() *cobra.Command {
	return a.ruleCommand(ruleVerb{Verb: cli.Verb{Use: "finish PATTERN", Short: "Say that no more items are coming to an open queue",
		Long: `The items that are there still run. Once the last one has ended, workers with --until-empty stop. An
item that comes --after the pattern then starts, even if no item ever matched it.`,
		Example: `raftboard queue open 'claims/*'
raftboard post claims/page-1 1
raftboard queue finish 'claims/*'`},
		set: func(op *boardpb.QueueSet) error { op.Open = new(false); return nil },
		summary: func(c ruleChange) string {
			switch wasOpen := c.before.GetRule().GetOpen(); {
			case !wasOpen && c.changed:
				return c.pattern + " was not open; any unfinished posts within it are given up, and the items that come after it no longer wait for a first match"
			case !wasOpen:
				return c.pattern + " was not open"
			}
			counts := c.before.GetCounts() // a rule that only kept the queue open is gone afterwards
			left := counts.GetReady() + counts.GetHeld() + counts.GetDelayed() + counts.GetBlocked()
			return "finished " + c.pattern + ", with " + cli.CountOf(left, "item") + " left to run"
		},
		remains: func(other *boardpb.QueueRule, items string) string {
			if !other.Open {
				return ""
			}
			return a.console.Hint("still keeps the queue open for $items; to end that: {queue-finish $pattern}", items, other.Pattern)
		}})
}

// onlyFair tells whether a rule sets fair turns and no limit.
func onlyFair(r *boardpb.QueueRule) bool {
	if !r.GetFair() {
		return false
	}
	return r.MaxRunning == 0 && r.Rate == nil && len(r.Budgets) == 0
}
