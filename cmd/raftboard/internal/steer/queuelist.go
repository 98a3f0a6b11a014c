package steer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func (a *app) listCommand() *cobra.Command {
	var each bool
	groups := &wirepb.GroupsQuery{}
	c := cli.Leaf(cli.Verb{Use: "list [PATTERN]", Short: "List the queues with their rules, and count their items",
		Long: `There is a row for each leased namespace and each rule, so an item can count in several rows. With a
pattern, there is a row for it and for each rule that overlaps it. -o wide adds who changed a rule and
when. -o name and -o jsonl print only the rules. The note of a namespace, or of the pattern, adds up
what its jobs have counted, in failed attempts too.

With --each, there is a row for each group of the pattern's rule that has ready or running items,
limits of its own, or spending. --group shows any one group, also to a token for its keys alone.`,
		Example: `raftboard queue list
raftboard queue list 'claims/eval-*'
raftboard queue limit 'claims/*/**' --each --budget usd=50/30d
raftboard queue list 'claims/*/**' --each --group acme`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return onePattern(cmd, args)
		},
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			pattern := cli.AsPattern(cli.First(args))
			switch ofGroups := each || proto.Size(groups) > 0; {
			case ofGroups && pattern == "":
				return exitcode.Usagef(a.console.Hint("give the pattern of a rule; {queue-list} shows them"), "a list of groups needs a PATTERN")
			case ofGroups:
				return a.listGroups(ctx, b, pattern, groups)
			}
			return a.remote.WithinKeys(ctx, "{queue-list $pattern}", args, a.list(ctx, b, pattern))
		})})
	c.Flags().BoolVar(&each, "each", false, "list the groups of the pattern's rule, with what each has spent")
	c.Flags().Func("group", "show only the group with this `name`", groupName(&groups.Group))
	c.Flags().BoolVar(&groups.Spent, "spent", false, "list only the groups that have spent a budget")
	c.Flags().StringVar(&groups.After, "after", "", "list the groups after the one with this `name`")
	c.Flags().Uint32Var(&groups.Limit, "limit", 0, "list at most this `number` of groups, up to 1000 (default 100)")
	c.ValidArgsFunction = a.completer.Queues
	return a.remote.NotingNested(c)
}

func (a *app) list(ctx context.Context, b *client.Board, pattern string) error {
	rules, rev, err := readRules(ctx, b, pattern, a.remote.Reading())
	if err != nil {
		return err
	}
	patterns := []string{pattern}
	if pattern == "" {
		if patterns, err = a.remote.LeasedPatterns(ctx); err != nil {
			return err
		}
	}
	view := render.View{Table: queueTable("PATTERN", "the board has no leased namespace")}
	queues := []jsonform.Object{}
	sums := map[string]string{} // for each pattern, the text that adds up what its jobs have counted
	for _, p := range patterns {
		queue, read, err := b.QueueWithSums(ctx, p, a.remote.Reading())
		if err != nil {
			return cli.Refused(err)
		}
		o := jsonform.Obj("pattern", p, "counts", jsonform.Counts(queue.GetCounts()))
		o.AddSet("sums", jsonform.Sums(queue.GetSums()))
		queues = append(queues, o)
		rev = max(rev, read.Rev)
		sums[p] = queuetext.Counts(queue.GetSums())
		hasRule := slices.ContainsFunc(rules, func(row *wirepb.RuleRow) bool { return row.Rule.Pattern == p })
		if !hasRule { // a pattern with a rule gets its row in the next loop
			view.Table.Rows = append(view.Table.Rows, queueRow(p, &wirepb.RuleRow{Counts: queue.GetCounts()}, sums[p]))
		}
	}
	for _, row := range rules {
		view.Names = append(view.Names, row.GetRule().GetPattern())
		view.Table.Rows = append(view.Table.Rows, queueRow(row.GetRule().GetPattern(), row, sums[row.GetRule().GetPattern()]))
	}
	slices.SortStableFunc(view.Table.Rows, func(x, y []render.Cell) int { return strings.Compare(x[0].Text, y[0].Text) })
	view.SetList(append(jsonform.Rules(rev, rules), jsonform.Obj("queues", queues)...), "rules")
	defer a.noteWaitingGroups(ctx, b, rules) // deferred, so that it comes after the table
	return a.console.Out.Print(view)
}

// noteWaitingGroups mentions the spent budgets of groups that have no row. Other commands send the user here to see those.
func (a *app) noteWaitingGroups(ctx context.Context, b *client.Board, rules []*wirepb.RuleRow) {
	for _, row := range rules {
		pattern := row.Rule.Pattern
		if row.Rule.Each == nil || slices.ContainsFunc(rules, func(other *wirepb.RuleRow) bool { return other.Rule.EachOf == pattern }) {
			continue
		}
		page, _, _ := b.GroupsPage(ctx, pattern, &wirepb.GroupsQuery{Waiting: true, Spent: true, Limit: 1}, a.remote.Reading()) // without an answer there is no note
		if page.GetTotal() > 0 {
			a.console.NoteWaitingGroups(pattern, page.Total)
		}
	}
}

func queueTable(first, empty string) *render.Table {
	heads := []string{first, "RULE"}
	for _, word := range everyStatus().words() {
		heads = append(heads, strings.ToUpper(word))
	}
	return &render.Table{Columns: render.Cols(append(heads, "+BY", "+CHANGED", "NOTE")...), Empty: empty}
}

// readRules reads the rules that overlap a pattern.
func readRules(ctx context.Context, b *client.Board, pattern string, opts client.ReadOptions) (rules []*wirepb.RuleRow, rev uint64, err error) {
	answer, read, err := b.Rules(ctx, pattern, opts)
	return answer.GetRules(), read.Rev, cli.Refused(err)
}

// ruleOf returns the rule with exactly this pattern, or nil. That is never the rule of a group.
func ruleOf(rows []*wirepb.RuleRow, pattern string) *wirepb.RuleRow {
	if i := slices.IndexFunc(rows, func(row *wirepb.RuleRow) bool { return row.Rule.Pattern == pattern && row.Rule.Group == "" }); i >= 0 {
		return rows[i]
	}
	return nil
}

// queueRow is the row of a pattern or a group with this name.
func queueRow(name string, row *wirepb.RuleRow, sums string) []render.Cell {
	rule := row.GetRule()
	says := render.Cell{Text: describeRule(rule)}
	if rule.Stops() {
		says.Style = render.Warn
	}
	cells := []render.Cell{{Text: name}, says}
	for _, status := range everyStatus() {
		cells = append(cells, render.Cell{Text: cli.Num(countOf(row.GetCounts(), status))})
	}
	note := map[string]string{"running_limit": "at its running limit", "rate_limit": "at its rate limit",
		boardpb.FieldBudget: "stopped by its budget", boardpb.FieldBudgetReserved: "running items may need the rest of its budget"}[row.GetHoldsBack()]
	for _, s := range rule.GetBudgets() {
		note = joinSet("; ", note, budgettext.Spent(s), budgettext.Unreported(s), budgettext.LowEstimate(s))
	}
	for _, s := range rule.GetEach().GetBudgets() {
		note = joinSet("; ", note, budgettext.Unreported(s))
	}
	if rule.GetGroup() != "" && name != rule.Group {
		note = joinSet("; ", "the group "+rule.Group+" of "+rule.EachOf, note)
	}
	return append(cells, render.Cell{Text: rule.GetAuthor()}, render.Cell{Text: render.Time(rule.GetWallMs())},
		render.Cell{Text: joinSet("; ", note, describeOverrides(rule), rule.GetReason(), sums)})
}

// describeRule lists all that a rule says: "paused, open, 4 at once".
func describeRule(rule *boardpb.QueueRule) string {
	var words []string
	if rule.GetPaused() {
		words = append(words, "paused")
	}
	if rule.GetOpen() {
		words = append(words, "open")
	}
	if rule.GetFinishing() {
		words = append(words, "finishing")
	}
	return joinSet(", ", append(words, describeLimits(rule), describeEach(rule.GetEach()))...)
}

// describeLimits is "4 at once and 100/m", or "" for a rule without limits.
func describeLimits(rule *boardpb.QueueRule) string {
	var limits []string
	if n := rule.GetMaxRunning(); n > 0 {
		limits = append(limits, fmt.Sprintf("%d at once", n))
	}
	if rate := rule.GetRate(); rate.GetCount() > 0 {
		limits = append(limits, units.FormatRate(rate.Count, time.Duration(rate.PerMs)*time.Millisecond))
	}
	for _, s := range rule.GetBudgets() {
		limits = append(limits, budgettext.Format(s.Budget)+budgettext.PerJob(s))
	}
	if rule.GetFair() {
		limits = append(limits, "fair turns")
	}
	return strings.Join(limits, " and ")
}

// joinSet joins the parts that are not empty.
func joinSet(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
