package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// HeldBackText says why a queue's rule, such as a pause, lets no item be claimed. rule is the queue's pattern. The text is "" if there
// is no cause.
func HeldBackText(cause, rule string) string {
	if cause == "" {
		return ""
	}
	return "the queue " + rule + " " + budgettext.HeldBack(cause)
}

// BudgetStopText says which budget has stopped a queue and how to go on, or is "". The caller puts the queue's name
// before it.
func (c *Console) BudgetStopText(rule *boardpb.QueueRule) string {
	s := rule.StoppingBudget()
	if s == nil {
		return ""
	}
	if rule.Group != "" {
		return c.Hint("has $spent, so its items do not start; to raise it: {queue-group-budget $pattern $group $budget}", budgettext.Spent(s), rule.EachOf, rule.Group,
			budgettext.Blank(s.Budget))
	}
	return c.Hint("has $spent, so its items do not start; to raise it: {queue-budget $pattern $budget}", budgettext.Spent(s), rule.Pattern, budgettext.Blank(s.Budget))
}

// NoteWaitingGroups says that the items of so many groups of a rule wait for a budget.
func (c *Console) NoteWaitingGroups(pattern string, groups uint64) {
	c.Suggest("note: in $groups of {word $pattern}, the items wait for a budget; to list them: {queue-spent-groups $pattern}",
		CountOf(groups, "group"), pattern)
}

// StuckReason says why an item keeps its queue from finishing.
func StuckReason(item *boardpb.Lease) string {
	if marktext.Standing(item) != "" {
		return marktext.Cause(item)
	}
	if item.Lineage.GetHeldUpBy() != "" {
		return "it was posted from outdated work of an item that is cancelled or gone"
	}
	if item.Status() == boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		return "it comes after a pattern that no item has matched"
	}
	return item.GetReason()
}

// RateText picks a unit in which slow jobs do not show as 0.0.
func RateText(rate float64) string {
	switch {
	case rate == 0 || rate >= 1:
		return fmt.Sprintf("%.1f/s", rate)
	case rate*60 >= 1:
		return fmt.Sprintf("%.1f/min", rate*60)
	default:
		return fmt.Sprintf("%.1f/h", rate*3600)
	}
}

// KeyOrOwnItem checks that the arguments are one key. Inside a job of work or run, that may be left out.
func KeyOrOwnItem(c *cobra.Command, args []string) error {
	if len(args) == 0 && KeyOf(args) == "" {
		return exitcode.Usagef("name the item, such as claims/a", "%s takes a KEY outside a command of work or run, and in a batch", c.Name())
	}
	return cobra.MaximumNArgs(1)(c, args)
}

// KeyOf returns the key of a command whose arguments KeyOrOwnItem has checked.
func KeyOf(args []string) string {
	if len(args) == 0 {
		return Getenv("RAFTBOARD_KEY")
	}
	return args[0]
}

// OpenText explains that a command which would end once the queue is empty still waits, because the queue is open.
func (con *Console) OpenText(queue *wirepb.QueueAnswer) string {
	if post := advice.UnfinishedPost(queue); post != nil {
		return con.Hint("waiting: $cause: {queue-finish $pattern}", post.Rule.Reason, post.Rule.Pattern)
	}
	pattern := ""
	for _, row := range queue.GetRules() {
		if row.GetRule().GetOpen() {
			pattern = cmp.Or(pattern, row.GetRule().GetPattern())
		}
	}
	return con.Hint("waiting: the queue is open, so more items are coming; to end that: {queue-finish $pattern}", cmp.Or(pattern, "PATTERN"))
}

// OwedText says what to do about the items that triggers have yet to post.
func (con *Console) OwedText(queue *wirepb.QueueAnswer) string {
	return advice.Owed(queue) + con.Hint("; to make room: {purge-done PATTERN}, or {board-settings max_board_bytes=SIZE}")
}

// NoteStillToPost says what triggers will add to a queue after the command has ended.
func (con *Console) NoteStillToPost(queue *wirepb.QueueAnswer) {
	if queue.GetOwed() > 0 {
		con.Warn("note: %s", con.OwedText(queue))
	}
	if feeders := advice.Feeders(queue); feeders != "" {
		con.Warn("note: %s", feeders)
	}
}
