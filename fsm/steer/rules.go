package steer

import (
	"fmt"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// setRule changes the rule of a queue: its pause, limits and budgets, and whether it is open, which means that more items will
// come. The queue's items stay as they are.
func setRule(x *state.Txn, op *boardpb.QueueSet) *boardpb.Result {
	if op.Group != "" {
		return setGroupRule(x, op)
	}
	p, _ := state.ParsePattern(op.Pattern) // checked before
	version := state.RuleVersion(x.Rule(op.Pattern))
	if op.IfVersion != nil && *op.IfVersion != version {
		return otherVersion(op.Pattern, version)
	}
	old, refusal := ruleToChange(x, op.Pattern)
	if refusal != nil {
		return refusal
	}
	noRoom := refuseOneMoreRule(x, op.Pattern)
	rule, change := state.CloneRule(old), changeLimits
	if op.Each {
		change = changeEach
	}
	changes, refusal := change(x, rule, op)
	if refusal != nil {
		return refusal
	}
	if len(changes) > 0 {
		if noRoom != nil {
			return noRoom
		}
		if !old.Paused || !rule.Paused { // for as long as a pause lasts, the rule says who began it and why
			rule.Author, rule.Reason, rule.WallMs = board.Caller(x), op.Reason, x.Wall()
		}
		if !rulesLackSetRev(x) {
			rule.SetRev = x.NextSetRev(version)
		}
		x.PutRule(rule)
		// An item of this queue may be a feeder: it sets off a trigger that posts items which others wait for. Those waits depend
		// on whether this queue can run.
		if old.Stops() != rule.Stops() || old.Open != rule.Open {
			x.RecheckFeeders()
		}
	}
	switch {
	// The command says nothing about being open, or it opens a queue that is open already.
	case op.Open == nil, *op.Open && old.Open && !openQueuesOpenAgain(x):
	case *op.Open:
		x.QueueOpened(p)
	default: // the command declares the queue finished
		endsPost := board.GiveUpListsWithin(x, p)
		endsWait := x.QueueFinished(p) || endsPost
		// applyChanges has listed this change if the queue was open. Otherwise it counts only if it ends the wait of an item.
		if endsWait && !old.Open {
			changes = append(changes, "finished")
		}
	}
	return ruleResult(x, op, changes)
}

func otherVersion(pattern string, version uint64) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: pattern, Field: board.FieldRuleVersion, Version: version}
}

// ruleToChange returns the rule of a pattern, or an empty one. Only a new rule needs a namespace, so that a rule which has outlived its
// namespace can still be lifted.
func ruleToChange(x *state.Txn, pattern string) (rule *boardpb.QueueRule, refusal *boardpb.Result) {
	if rule = x.Rule(pattern); rule != nil {
		return rule, nil
	}
	p, _ := state.ParsePattern(pattern) // checked before
	_, refusal = board.LeasedSpaces(x, p)
	return &boardpb.QueueRule{Pattern: pattern}, refusal
}

// refuseOneMoreRule returns a refusal if a pattern has no rule, and the board has no room for another.
func refuseOneMoreRule(x *state.Txn, pattern string) *boardpb.Result {
	if x.Rule(pattern) == nil && x.RuleCount() >= state.MaxRules {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: pattern, Field: board.FieldRules, Got: uint64(x.RuleCount()), Limit: state.MaxRules}
	}
	return nil
}

// ruleResult answers a QueueSet, and emits its event if it has changed anything.
func ruleResult(x *state.Txn, op *boardpb.QueueSet, changes []string) *boardpb.Result {
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: &boardpb.Tally{}}
	if len(changes) > 0 {
		out.Tally.Changed = 1
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_QUEUE_SET, Surface: boardpb.Surface_SURFACE_BOARD, Key: op.PatternOfChange(),
			Reason: board.Because(strings.Join(changes, ", "), op.Reason)})
	}
	return out
}

// applyChanges applies op to the copy of a rule, apart from budgets, and returns a phrase for each change.
func applyChanges(rule *boardpb.QueueRule, op *boardpb.QueueSet) (changes []string) {
	say := func(set bool, ifSet, otherwise string) {
		if set {
			changes = append(changes, ifSet)
		} else {
			changes = append(changes, otherwise)
		}
	}
	if op.Paused != nil && *op.Paused != rule.Paused {
		rule.Paused = *op.Paused
		say(rule.Paused, "paused", "resumed")
	}
	if op.MaxRunning != nil && *op.MaxRunning != rule.MaxRunning {
		rule.MaxRunning = *op.MaxRunning
		say(rule.MaxRunning > 0, fmt.Sprintf("running limit %d", rule.MaxRunning), "no running limit")
	}
	if rate := op.Rate; rate != nil && !isSameRate(rate, rule.Rate) {
		rule.Rate = rate
		if rate.Count == 0 {
			rule.Rate, rule.Grants = nil, nil
		}
		say(rate.Count > 0, "rate "+board.RateText(rate), "no rate limit")
	}
	if op.Fair != nil && *op.Fair != rule.Fair {
		rule.Fair = *op.Fair
		say(rule.Fair, "fair turns", "no fair turns")
	}
	if op.Open != nil && *op.Open != rule.Open {
		rule.Open, rule.Finishing = *op.Open, !*op.Open
		say(rule.Open, "opened", "finished")
	}
	return changes
}

// isSameRate compares a new rate limit with the old one, which may be nil. A count of 0 is no limit, whatever its window.
func isSameRate(rate, old *boardpb.Rate) bool {
	return rate.Count == old.GetCount() && (rate.Count == 0 || rate.PerMs == old.PerMs)
}

// Aftermath is what a commit leaves to do for waiting claims: the patterns whose rules now allow more grants (eased),
// and those of the queues whose last item has ended (finished).
type Aftermath struct{ eased, finished []state.Pattern }

// AftermathOf looks at a Txn that is about to commit.
func AftermathOf(x *state.Txn) Aftermath {
	// An unsettled board has work left for later log entries. It looks at all waiting claims afterwards, so eased can stay empty.
	if x.Unsettled() {
		return Aftermath{finished: x.FinishedRules()}
	}
	return Aftermath{x.EasedRules(), x.FinishedRules()}
}

// Settle serves or wakes the waiting claims of the board name. It commits after each grant, because the queues show only what is
// committed. It returns the granted keys, because other claims of their new holders may be waiting for the same keys.
func (a Aftermath) Settle(s *state.State, name string, commit func(*state.Txn)) (granted []string) {
	if len(a.eased) > 0 {
		granted = serveInOrder(s, name, a.eased, commit)
	}
	for _, p := range a.finished {
		x := s.BeginTxn(name, nil)
		endFinished(x, p)
		commit(x)
	}
	return granted
}

// serveInOrder offers the waiting claims their turn, the oldest first, until the rules that eased allow no more.
func serveInOrder(s *state.State, name string, eased []state.Pattern, commit func(*state.Txn)) (granted []string) {
	x := s.BeginTxn(name, nil)
	for w := x.NextWait(0); w != nil && x.MayGrantUnder(eased); w = x.NextWait(w.Number) {
		if board.ServeWait(x, w) {
			granted = append(granted, x.ChangedLeases()...)
			commit(x)
			x = s.BeginTxn(name, nil)
		}
	}
	return granted
}

// endFinished wakes the claims that wait for more items of a queue whose last item has ended.
func endFinished(x *state.Txn, queue state.Pattern) {
	rule := state.CloneRule(x.Rule(queue.String()))
	rule.Finishing = false
	x.PutRule(rule)
	for _, w := range x.WaitsOf("") { // "" stands for all loops
		if w.Next == nil { // w is no claim for the next item of a queue
			continue
		}
		if p, _ := state.ParsePattern(w.Next.Pattern); queue.Covers(p) && !x.IsOpen(p) {
			board.Conclude(x, w, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: w.Next.Pattern, Field: boardpb.FieldFinished})
		}
	}
}
