package jsonform

import (
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
	wirepb "raftboard/transport/pb"
)

// Steered counts what a cancel, retry or edit did, or would do.
func Steered(s client.Steered, dryRun bool) Object {
	o := Obj("outcome", "ok", "changed", s.Changed)
	o.AddSet("dependents", s.Dependents)
	o.AddSet("held", s.Held)
	o.AddSet("forbidden", s.Forbidden)
	o.AddSet("skipped", s.Skipped)
	o.AddSet("stale", s.Stale)
	o.AddSet("done", s.Done)
	o.AddSet("outdated", s.Outdated)
	o.AddSet("outdated_keys", s.OutdatedKeys())
	o.AddSet("withdrawn", s.Withdrawn)
	o.AddSet("children", s.Children)
	o.AddSet("children_left", s.ChildrenLeft)
	o.AddSet("children_left_keys", s.ChildrenLeftKeys())
	o.AddSet("children_unknown", s.ChildrenUnknown)
	o.AddSet("dry_run", dryRun)
	return o
}

// retried says why an item came back. It is nil for nil.
func retried(r *boardpb.Retried) Object {
	if r == nil {
		return nil
	}
	o := Obj("by", r.By)
	o.AddSet("note", r.Note)
	o.AddSet("result_ref", r.ResultRef)
	o.AddSet("input_ref", r.InputRef)
	o.AddSet("worker", r.Worker)
	return o
}

// limitsOf returns the members with the limits and budgets of a rule, under which so many items run.
func limitsOf(r *boardpb.QueueRule, running int) (o Object) {
	o.AddSet("max_running", r.GetMaxRunning())
	if rate := r.GetRate(); rate.GetCount() > 0 {
		o.Add("rate", Obj("count", rate.Count, "per_ms", rate.PerMs))
	}
	o.AddSet("budgets", Each(r.GetBudgets(), func(s *boardpb.Spending) Object {
		b := Obj("text", budgettext.Format(s.Budget), "name", s.Budget.Name, "limit", s.Budget.GetLimit())
		b.AddSet("per_ms", s.Budget.PerMs)
		if s.PerJob > 0 {
			b.Add("per_job", s.PerJob)
		}
		if s.Estimated() > 0 {
			b.Add("reported", s.Reported())
			b.Add("estimated", s.Estimated())
		}
		b.AddSet("unreported_lost", s.UnreportedLost)
		return append(b, Obj("spent", s.Sum(), "left", s.Left(), "reserved", s.Reserved(running), "stops", s.Stops(), "unreported", s.Unreported,
			"by_operator", s.ByOperator, "since", Time(s.SinceWallMs))...)
	}))
	return o
}

// rule is the rule of one pattern, or of one group.
func rule(row *wirepb.RuleRow) Object {
	r := row.GetRule()
	o := slices.Concat(Obj("pattern", r.GetPattern(), "paused", r.GetPaused()), limitsOf(r, int(row.GetRunning())), groupMembers(r))
	o.AddSet("fair", r.GetFair())
	o.AddSet("shared_budgets", Each(row.GetSharedBudgets(), func(s *boardpb.Spending) Object { return Obj("name", s.Budget.Name) }))
	o.Add("open", r.GetOpen())
	o.Add("running", row.GetRunning())
	o.AddSet("recent_grants", row.GetRecentGrants())
	o.AddSet("holds_back", row.GetHoldsBack())
	o.Add("author", r.GetAuthor())
	o.AddSet("reason", r.GetReason())
	o.AddSet("version", row.GetVersion())
	o.AddSet("changed_at", Time(r.GetWallMs()))
	o.AddSet("warning", row.GetWarning())
	o.AddSet("counts", Counts(row.GetCounts()))
	return o
}

// Rules is a list of rules.
func Rules(rev uint64, rows []*wirepb.RuleRow) Object {
	return Obj("rev", rev, "rules", Each(rows, rule))
}

// QueueSet is the answer to changing a rule, with the rules that overlap its pattern afterwards.
func QueueSet(res *boardpb.Result, rows []*wirepb.RuleRow) Object {
	o := Obj("outcome", "ok", "changed", res.GetTally().GetChanged())
	o.AddSet("replayed", res.GetReplayed())
	o.Add("rules", Each(rows, rule))
	return o
}

// QueueSteering returns the JSON members that say what holds back or will add to a queue, such as its rules and triggers. Members with
// nothing to say are absent.
func QueueSteering(q *wirepb.QueueAnswer) (o Object) {
	o.AddSet("open", q.GetOpen())
	o.AddSet("for_others", q.GetForOthers())
	o = append(o, Stranded(q)...)
	o = append(o, Withdrawn(q)...)
	o.AddSet("rules", Each(q.GetRules(), rule))
	return append(o, StillToPost(q)...)
}
