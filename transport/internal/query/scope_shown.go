package query

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// A credential may be limited to some keys, which are its scope. MayRead refuses its queries about other keys. This file takes out of
// the remaining answers what they would still tell of those keys. SECURITY.md lists what such a reader may learn.

// describe leaves out the counts of each namespace that the scope does not cover. It does not count a part of a namespace instead,
// because that takes a walk over its keys, and clients ask for a description before many other calls.
func describe(b *state.Board, actor *boardpb.Actor) *wirepb.DescribeAnswer {
	out := &wirepb.DescribeAnswer{Head: b.Head(), Counts: b.Counts(), Room: room(b), Backlogs: board.BacklogsOf(b, state.Requester(actor))}
	if b.Scope() == nil {
		out.Digest = digestOf(b)
		return out
	}
	h := out.Head
	out.Head = &boardpb.BoardHead{Name: h.Name, Incarnation: h.Incarnation, Rev: h.Rev, SettingsVersion: h.SettingsVersion, Settings: h.Settings,
		LiveBytes: h.LiveBytes, CompactedRev: h.CompactedRev, CreatedWallMs: h.CreatedWallMs, ClosedRev: h.ClosedRev,
		Execution: h.Execution, ExecutionRev: h.ExecutionRev}
	if out.Job = actor.GetJob(); out.Job != nil { // sizes would tell how much others store
		out.Head.LiveBytes, out.Room, out.Head.Settings = 0, nil, settingsOfJob(b)
	}
	out.Counts = slices.DeleteFunc(slices.Clone(out.Counts), func(c *boardpb.NamespaceCounts) bool { return !b.Scope().Covers(c.Pattern) })
	return out
}

// shownLease leaves out which item of another scope will make a trigger post what this item waits for, or has made it outdated.
// It counts only the dependents within the scope. l may be nil.
func shownLease(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	l = board.WithinScope(b, l)
	if reached, _ := b.DependentsInScope(l); reached != l.GetDependents() {
		l = proto.CloneOf(l)
		l.Dependents = reached
	}
	if feeder := l.GetLineage().GetFeeder(); feeder != "" && !b.Scope().Covers(feeder) {
		l = proto.CloneOf(l)
		l.Lineage.Feeder = ""
	}
	if isHidden := func(pattern string) bool { return !b.Scope().Covers(pattern) }; slices.ContainsFunc(l.GetLineage().GetFeeds(), isHidden) {
		l = proto.CloneOf(l)
		l.Lineage.Feeds = slices.DeleteFunc(l.Lineage.Feeds, isHidden)
	}
	if job := l.GetLineage().GetOutdatedJob(); job != "" && !b.Scope().Covers(job) {
		const anyItem = "**"
		l = proto.CloneOf(l)
		l.Lineage.OutdatedJob = anyItem
		if l.Lineage.HeldUpBy == job {
			l.Lineage.HeldUpBy = anyItem
		}
	}
	return l
}

// narrowRule is for a rule that governs other keys too, whose items would show in its figures. Only the reader's items count as
// running. A budget's sum shows only once it is spent, because it then holds those items back, and not by how much it is overdrawn.
// Until then the reader learns what its jobs need to keep the budget right.
func narrowRule(b *state.Board, r state.RuleState, row *wirepb.RuleRow) {
	row.Running, row.RecentGrants = 0, 0
	prefix := r.Matcher.Prefix()
	b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, prefix, func(key string, _ *boardpb.Lease) bool {
		if r.Matcher.Match(key) && b.Scope().Reaches(key) {
			row.Running++
		}
		return strings.HasPrefix(key, prefix)
	})
	row.Rule.Budgets = nil
	for _, s := range r.Budgets {
		if !s.IsSpent() {
			lenders := slices.DeleteFunc(slices.Clone(s.Lenders), func(key string) bool { return !b.Scope().Reaches(key) })
			row.SharedBudgets = append(row.SharedBudgets,
				&boardpb.Spending{Budget: &boardpb.QueueBudget{Name: s.Budget.Name}, PerJob: s.PerJob, Lenders: lenders})
			continue
		}
		units, fraction := math.Modf(s.Budget.GetLimit())
		limit := &boardpb.Spent{Units: uint64(units), Nanos: uint32(math.Ceil(fraction * 1e9))}
		row.Rule.Budgets = append(row.Rule.Budgets, &boardpb.Spending{Budget: s.Budget, ByOperator: s.ByOperator, SinceWallMs: s.SinceWallMs,
			Spent: []*boardpb.Spent{limit}})
	}
}

// showsTrigger tells whether the scope has some of the keys that a trigger watches, or some that it posts.
func showsTrigger(b *state.Board, t *boardpb.Trigger) bool {
	on, _ := state.ParsePattern(t.On) // both were checked when the trigger was added
	items, _ := state.ParsePattern(t.Post + "*")
	return b.Scope().Overlaps(on) || b.Scope().Overlaps(items)
}

// narrowTrigger leaves a trigger's definition, and of its state what concerns the reader's keys. It may change row.Trigger.
func narrowTrigger(scope *state.KeyScope, row *wirepb.TriggerRow) {
	t := row.Trigger
	if !scope.Covers(t.On) {
		t.Stall, t.CatchingUp, t.RoundsNoticeWallMs = nil, false, 0
	}
	// These two reasons may tell of a prerequisite or of a shared budget.
	if cause := t.Stall.GetCause(); scope != nil && (cause == "blocked" || cause == "budget") {
		t.Stall.Reason = "ask why about one of its items"
	}
	if scope.Covers(t.Post + "*") {
		return
	}
	t.Posted, row.Waiting, row.HeldUp, row.HeldUpSinceMs, row.Version = 0, 0, "", 0, 0
	if t.Schedule != nil {
		t.Schedule.Value = nil // it is the input of the items
		t.Progress = &boardpb.ScheduleProgress{PausedBy: t.Progress.GetPausedBy()}
	}
}

// mayReadLog tells whether the output and progress in a log are only about items of the scope. owner is who ran the attempt.
func mayReadLog(b *state.Board, actor *boardpb.Actor, owner string, log *boardpb.AttemptLog) bool {
	scope := b.Scope()
	isOwn := owner == state.Principal(actor)
	if job := actor.GetJob(); job != nil { // it shares its name with the jobs of all groups
		isOwn = log.GetKey() == job.Key && log.GetGeneration() == job.Generation
	}
	if scope == nil || isOwn {
		return true
	}
	// A log from before feature level 7 does not say what it covers, so it may be about any item that its worker takes.
	return scope.Covers(log.GetCovers()) || scope.Covers(log.GetProcess().GetPattern())
}
