package steer

import (
	"context"
	"errors"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// groupName reads the flag --group. An empty name, as from an unset variable, must not stand for all groups.
func groupName(name *string) func(string) error {
	return func(text string) error {
		*name = text
		if text == "" {
			return errors.New("give the name of a group, such as acme")
		}
		return nil
	}
}

// listGroups prints one page of the groups of a rule.
func (a *app) listGroups(ctx context.Context, b *client.Board, pattern string, q *wirepb.GroupsQuery) error {
	page, read, err := b.GroupsPage(ctx, pattern, q, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	view := render.View{Table: queueTable("GROUP", "no group has ready or running items, limits of its own, or spending")}
	if q.Spent {
		view.Table.Empty = "no group has spent its budget"
	}
	for _, row := range page.Groups {
		view.Names = append(view.Names, row.Rule.Group)
		view.Table.Rows = append(view.Table.Rows, queueRow(row.Rule.Group, row, ""))
	}
	view.SetList(jsonform.Groups(read.Rev, page), "groups")
	if err := a.console.Out.Print(view); err != nil {
		return err
	}
	if page.Next != "" {
		a.console.Warn("note: there are more groups; for the next page, add --after %s", page.Next)
	}
	return nil
}

// summaryOfEach says what queue limit --each has done.
func summaryOfEach(op *boardpb.QueueSet, c ruleChange) string {
	who, limits := "each group of "+c.pattern, describeLimits(c.after.GetRule().GetEach().AsRule())
	if op.Group != "" {
		who, limits = "the group "+op.Group+" of "+c.pattern, describeLimits(c.group.GetRule())
	}
	switch {
	case limits == "":
		return who + " has no limit of its own"
	case op.Inherit && c.group.GetRule().GetOwn() == nil:
		return who + " has the default limits: " + limits
	case len(op.ResetBudgets) > 0:
		return "reset the sum, and limited " + who + " to " + limits
	}
	return "limited " + who + " to " + limits
}

// sharedLimitText follows the limits that a command has set without --each. It is "" if the pattern has no whole star.
func sharedLimitText(pattern string) string {
	p, _ := state.ParsePattern(pattern) // the board has accepted it
	switch {
	case p.MayLimitEach() && strings.Contains(pattern, "*/"): // under a last star, each item would be a group
		return ", as one limit for all; --each limits each group apart"
	case strings.Contains("/"+pattern+"/", "/*/"):
		return ", as one limit for all"
	}
	return ""
}

// describeEach is "each group: 2 at once", or "" for a rule without limits for each group.
func describeEach(each *boardpb.EachLimits) string {
	limits := describeLimits(each.AsRule())
	if limits == "" {
		return ""
	}
	return "each group: " + limits
}

// describeOverrides says which limits differ from the default, for the rule of a pattern or of a group.
func describeOverrides(rule *boardpb.QueueRule) string {
	if n := rule.GetEach().GetOverrides(); n > 0 {
		return cli.CountOf(n, "group") + " with own limits"
	}
	if names := jsonform.OwnLimits(rule.GetOwn()); len(names) > 0 {
		return "its own: " + strings.Join(names, ", ")
	}
	return ""
}
