package trigger

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
	"raftboard/internal/budgettext"
)

// A trigger on stalls posts a notice when the items of its pattern have made no progress for a set time. Package
// fsm/triggerinfo keeps that clock. This file finds the cause of a stall, and posts the notice.

const (
	defaultStalledForMs = 15 * 60_000
	recheckMs           = 60_000 // how often the cause of a stall is brought up to date
)

// These constants and stallAdvice are all the sentences that a stall stores. They go into triggers and their notices, and so
// into the digest (the checksum of the state). They must therefore never change: an old log must replay to the same bytes. For
// the same reason they cannot come from the table of hints for error messages. New code should store a cause and its
// arguments, and leave the wording to the reader.
const (
	stalledAfterName = " is stalled: " // between a pattern or key and the rest of a reason
	roundsFormat     = "its result was sent back %d times, last by the job of %s"
)

// constant: what a notice says of each cause. Like the texts above, these are part of the digest and must never change.
var stallAdvice = map[string]string{
	"no_worker":  "no worker takes its items. Start one: raftboard work $on -- COMMAND",
	"unanswered": "a job waits for an answer from a person, or from a worker that is not running. See from whom: raftboard answer$board",
	"outage":     "its attempts fail. See why: raftboard failures $on",
	"postponed":  "its jobs keep postponing, or its workers rest. See the workers and the items: raftboard who$board; raftboard claims $on",
	"budget":     "a budget is spent. Raise it: raftboard queue limit $rule --budget $budget",
	"paused":     "it is paused. Resume it: raftboard queue resume $rule",
	"rate_limit": "a rate limit is used up. Raise it: raftboard queue limit $rule --rate RATE",
	"running":    "its jobs are still running, and may hang. See them: raftboard claims $on",
	"busy":       "its workers or its running limit are taken up by other items. See by which: raftboard who$board",
	"full":       "its attempts fail, and the board or the cluster is full. See which: raftboard status; raftboard stats$board",
	"parked":     "items were parked, and none has been completed since. See why: raftboard failures $on",
	"blocked":    "other items need some that are parked or cancelled. See which: raftboard claims $on --all",
}

// NoticeStalls names the cause of each stall, and posts the notices that are due. Fire must have run before.
func NoticeStalls(x *state.Txn) {
	x.Stalled(func(name string, on state.Pattern, items triggerinfo.StallItems) bool {
		x.Budget().Spend(4 * limits.ChangeWork)
		t := x.EditTrigger(name)
		onBoard := ""
		if x.BoardName() != state.DefaultBoard {
			onBoard = " -b " + x.BoardName()
		}
		cause, hold := causeOfStall(x, t, on, items)
		rule := "'" + hold.Rule.GetPattern() + "'"
		if group := hold.Rule.GetGroup(); group != "" {
			rule = "'" + hold.Rule.EachOf + "' --each --group '" + group + "'"
		}
		// The suggested command must repeat the budget's time window. Otherwise it would add a second budget.
		blankBudget := ""
		if hold.Budget != nil {
			blankBudget = budgettext.Blank(hold.Budget.Budget)
		}
		words := strings.NewReplacer("$on", "'"+t.On+"'"+onBoard, "$rule", rule+onBoard, "$board", onBoard, "$budget", blankBudget)
		s := t.Stall
		if !stallsGetOneNotice(x) {
			s.Notices = triggerinfo.NoticesOf(s, x.T())
		}
		causeBefore := s.Cause
		s.Cause = cause
		s.Reason = t.On + stalledAfterName + words.Replace(stallAdvice[cause])
		s.CheckTMs = x.T() + min(t.StalledForMs, recheckMs)
		post := func() bool { return postNotice(x, t, s.Cause, s.Reason) }
		if stallsGetOneNotice(x) {
			s.Notified = s.Notified || post()
		} else {
			triggerinfo.NotifyStall(t, causeBefore, x.T(), post)
		}
		return !x.Budget().Spent()
	})
}

// causeOfStall returns the first cause that applies, as a key of stallAdvice. If the cause is a pause, a budget or a rate
// limit, it also returns the Hold, which says which queue rule holds the items back.
func causeOfStall(x *state.Txn, t *boardpb.Trigger, on state.Pattern, items triggerinfo.StallItems) (cause string, by state.Hold) {
	crew := attempts.Crew{Board: x}
	// These count workers: all that serve the pattern, those that fail all their jobs, and those that rest (take no items for
	// a while).
	serving, failing, resting := crew.Condition(on)
	next, hold := nextItem(x, on)
	// Attempts that ended early in a stall do not explain the rest of it.
	endedLately := t.Stall.EndedTMs > max(0, x.T()-t.StalledForMs/2)
	allAreDelayed := items.Delayed > 0 && items.Held+items.Ready == 0
	tried := endedLately || allAreDelayed // workers seem to have tried the items lately
	// A rule may stop only some of the items. If others run and the queue still stalls, the rule is not all that is wrong.
	othersRun := items.Held > 0 || items.Delayed > 0 && tried
	ruleStops := hold.Why == boardpb.FieldPaused || hold.Why == boardpb.FieldBudget
	readyButIdle := items.Held == 0 && items.Ready > 0
	hasFailedAttempts := failing > 0 || tried || items.Retrying > 0
	// A worker with retry_for_ms pauses between failed attempts, perhaps for longer than StalledForMs. Such a pause counts as
	// failing, although no attempt has ended lately.
	fails := hasFailedAttempts || items.Held == 0 && hasPausingSlot(x, &crew, next)
	// This searches the workers, so it runs only if no earlier case applies.
	nobodyTakesNext := func() bool { return hold.Why == "" && (next == "" || !crew.Serves(next)) }
	// A worker that succeeds in another queue does not count in failing, although it fails these items. So if some workers do
	// not rest, and more items have failed than were postponed, the failures are the better explanation.
	othersFail := resting < serving && items.Failed > items.Postponed
	failuresExplainMore := othersFail && !restsHideFailures(x) && fails
	workersRest := resting > failing && items.Held == 0 && !failuresExplainMore
	switch {
	// Due counts the items that run, or could run without a person's help.
	case items.Due() == 0 && t.Stall.Parked:
		return "parked", state.Hold{}
	case !items.HasWork() && items.AwaitsAnswer():
		return "unanswered", state.Hold{}
	case items.Due() == 0:
		return "blocked", state.Hold{}
	case ruleStops && !othersRun, hold.Why == boardpb.FieldRateLimit && !tried:
		return hold.Why, hold
	case readyButIdle && (serving == 0 || nobodyTakesNext()):
		if next == "" && items.AskingWaits > 0 {
			return "unanswered", state.Hold{}
		}
		return "no_worker", state.Hold{}
	case workersRest, failing == 0 && tried && items.Postponed > items.Failed:
		return "postponed", state.Hold{}
	case fails && !x.HasRoom(0): // the board or the cluster is over its limit even without one more byte
		return "full", state.Hold{}
	case fails:
		return "outage", state.Hold{}
	// The stall has been timed from when an item was parked. The jobs that run now may have just begun, so do not blame them.
	case t.Stall.Parked:
		return "parked", state.Hold{}
	case items.Held > 0:
		return "running", state.Hold{}
	// The next item's workers have been failing. They put off its last attempt while they wait for an outage to pass.
	case next != "" && crew.HasFailures(next):
		return "outage", state.Hold{}
	}
	return "busy", state.Hold{}
}

// hasPausingSlot tells whether a worker with retry_for_ms would take the ready item with this key, but has slowed down after
// failures. Failures are tracked by slot (each runs one job at a time) and by group (a key prefix). For the key "", the
// answer is false.
func hasPausingSlot(x *state.Txn, crew *attempts.Crew, key string) (found bool) {
	x.Workers(func(w *boardpb.Loop) {
		if found || key == "" || w.Process.Policy.GetRetryForMs() == 0 {
			return
		}
		if served, _ := state.ParsePattern(w.Process.Pattern); served.Match(key) {
			h := crew.HealthOf(w)
			inGroup := slices.ContainsFunc(h.FailingGroups, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
			found = inGroup || len(h.FailingSlots) > 0 && len(h.FailingGroups) == 0
		}
	})
	return found
}

// nextItem returns the key of a claimable item that is open to all or assigned to one of the workers. If there is none, it
// returns the Hold of the rule that keeps such items back, if any.
func nextItem(x *state.Txn, on state.Pattern) (key string, hold state.Hold) {
	spaces := x.ClaimedSpaces(on)
	look := func(principal string) {
		x.Budget().Spend(limits.ReadWork)
		const takesAttachments, afterPosition = true, 0
		claimant := x.Claimant(principal, takesAttachments)
		key = cmp.Or(key, x.FirstClaimable(on, spaces, claimant, afterPosition))
		hold = cmp.Or(hold, x.PatternHold(on, spaces, claimant))
	}
	look("") // the items that are open to all
	x.Workers(func(w *boardpb.Loop) { look(w.Principal) })
	if key != "" {
		return key, state.Hold{}
	}
	return "", hold
}

// noticeRounds runs when an item has just been sent back to be done again. If that keeps happening, it posts a notice.
func noticeRounds(x *state.Txn, l *boardpb.Lease) {
	if !leaseinfo.HasManyRounds(l) {
		return
	}
	for _, committed := range x.TriggersOn(onStalled, l.Key) {
		if t := x.Trigger(committed.Name); t == nil || !triggerinfo.ReportsRounds(t, l.Rounds, x.Wall()) {
			continue
		}
		x.Budget().Spend(4 * limits.ChangeWork)
		t := x.EditTrigger(committed.Name)
		reason := l.Key + stalledAfterName + fmt.Sprintf(roundsFormat, l.Rounds.Count, l.Rounds.Reviewer)
		if postNotice(x, t, "looping", reason, [2]string{"item", l.Key}, [2]string{"reviewer", l.Rounds.Reviewer}) {
			t.RoundsNoticeWallMs = x.Wall()
		}
	}
}

// postNotice posts a notice even beyond the board's limit on its size, because a full board may be the cause. It fails if
// the cluster has used up its reserve of memory, or if the board lacks the namespace for the notice.
func postNotice(x *state.Txn, t *boardpb.Trigger, cause, reason string, more ...[2]string) bool {
	value := appendFields([]byte{'{'}, [][2]string{{"key", t.On}, {"board", x.BoardName()}, {"trigger", t.Name}, {"event", t.Event.Word()},
		{"cause", cause}, {"reason", reason}})
	value = appendFields(value, more)
	e := &boardpb.Entry{Key: (&poster{x: x}).nextKey(t.Post), Author: t.Author, Summary: summaryOf(t, cause), Depth: 1, Chain: t.Name,
		Value: fmt.Appendf(value, `"stalled_for_ms":%d,"depth":1}`, t.StalledForMs)}
	if board.SpaceOfItems(x.Schema(), t) == nil || !x.FitsBudgetReserve(itemBytes(x, e)) {
		return false
	}
	x.As(&boardpb.Command{Board: x.BoardName(), Actor: &boardpb.Actor{Principal: t.Author}}, func() { board.PostTriggered(x, e, "") })
	x.TakeNewEvents()
	t.Posted++
	return true
}
