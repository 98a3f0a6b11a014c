package jsonform

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	wirepb "raftboard/transport/pb"
)

// Groups is a page of the groups of a rule.
func Groups(rev uint64, page *wirepb.GroupsPage) Object {
	o := Obj("rev", rev, "groups", Each(page.GetGroups(), rule))
	o.AddSet("next", page.GetNext())
	o.AddSet("total", page.GetTotal())
	return o
}

// Group is one group of a rule.
func Group(rev uint64, row *wirepb.RuleRow) Object { return append(Obj("rev", rev), rule(row)...) }

// OwnLimits names the settings in which a group does not follow the default, such as "max_running" and "budget usd/30d".
func OwnLimits(own *boardpb.OwnLimits) (names []string) {
	if own.GetMaxRunning() {
		names = append(names, "max_running")
	}
	if own.GetRate() {
		names = append(names, "rate")
	}
	for _, b := range own.GetBudgets() {
		names = append(names, "budget "+budgettext.Name(&boardpb.QueueBudget{Name: b.Name, PerMs: b.PerMs}))
	}
	for _, name := range own.GetPerJob() {
		names = append(names, "per_job "+name)
	}
	return names
}

// groupMembers are the members of a rule that are about groups.
func groupMembers(r *boardpb.QueueRule) (o Object) {
	if each := r.GetEach(); each != nil {
		o.Add("each", append(limitsOf(each.AsRule(), 0), Obj("overrides", each.Overrides)...))
	}
	if r.GetGroup() != "" {
		o = append(o, Obj("group", r.Group, "each_of", r.EachOf, "has_budget", r.HasBudgetLeft())...)
		o.AddSet("own", OwnLimits(r.Own))
	}
	return o
}
