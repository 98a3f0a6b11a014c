package check

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// syncCall is a request of the route sync, or a copy of one.
type syncCall struct {
	*history.Op
	parts    []terms.SyncPart
	outcomes []terms.SyncOutcome // none unless it was answered
}

// syncCallOf reads what a worker has recorded. A call that cannot be read has no outcomes, and judgeSync reports that.
func syncCallOf(op *history.Op) syncCall {
	call := syncCall{Op: op}
	if json.Unmarshal([]byte(op.Args.Value), &call.parts) != nil || op.Outcome != history.OK {
		return call
	}
	if json.Unmarshal([]byte(op.Result.Value), &call.outcomes) != nil || len(call.outcomes) != len(call.parts) {
		call.outcomes = nil
	}
	return call
}

// syncCheck judges what only the route sync promises (rules O1 to O5).
type syncCheck struct {
	order    *Order
	steps    *stepCheck
	requests map[string]syncCall // by idempotency key
	granted  map[attemptName]bool
	told     map[attemptName]bool // the grants that workers have got
	met      map[State]int
	found    []Finding
}

// judgeSync checks the requests of the workload "work-sync", and its results (J3).
func judgeSync(h *history.History, a *Order) (map[State]int, []Finding) {
	steps := followSteps(a)
	c := &syncCheck{order: a, steps: steps, requests: map[string]syncCall{}, granted: map[attemptName]bool{}, told: map[attemptName]bool{},
		met: steps.met, found: steps.found}
	windows, _ := Leases(a)
	for _, w := range windows {
		c.granted[attemptName{w.Key, w.Generation}] = true
	}
	calls := map[uint64]syncCall{}
	for i := range h.Ops {
		op := &h.Ops[i]
		if !terms.IsSync(op.Kind) {
			continue
		}
		call := syncCallOf(op)
		calls[op.ID] = call
		switch {
		case op.Outcome == history.OK && call.outcomes == nil:
			c.say(call, "O2", "an answer lacks an outcome for each part: %s", op.Result.Value)
		case op.Kind == terms.Sync:
			c.requests[op.Args.Identity] = call
			c.judgeRequest(call)
		default:
			c.judgeCopy(call, c.requests[op.Args.Identity])
		}
	}
	for _, w := range windows {
		if call, found := calls[w.Op]; found && !c.told[attemptName{w.Key, w.Generation}] {
			c.judgeUntold(w, call)
		}
	}
	return c.met, c.found
}

func (c *syncCheck) say(call syncCall, checker, format string, args ...any) {
	c.found = append(c.found, violation(checker, format, args...).of(call.ID))
}

// judgeRequest compares each outcome with what the board has applied.
func (c *syncCheck) judgeRequest(call syncCall) {
	if call.Outcome == history.Failed && call.Result.Answer != "unavailable" {
		c.say(call, "O1", "a request was refused as a whole: %s", call.Result.Error)
	}
	records := c.order.ByCall(call.CallID())
	for i, outcome := range call.outcomes {
		for _, g := range outcome.Grants {
			c.judgeGrant(call, g)
		}
		part := call.parts[i]
		if part.Do == "" || part.Do == terms.DoReport { // a report may run twice, and Q18 judges its counts
			continue
		}
		done := slices.DeleteFunc(slices.Clone(records), func(r *history.Applied) bool { return !r.OK() || !carriesOut(r.Command, part) })
		if acknowledged := outcome.Answer == "ok"; len(done) > 1 || acknowledged != (len(done) == 1) {
			c.say(call, "O2", "%s of generation %d of %s was answered %s, and took effect %d times",
				part.Do, part.Generation, part.Key, outcome.Answer, len(done))
		}
		if len(done) == 1 && part.Do == terms.DoSteps {
			c.judgeCost(call, part, done[0])
		}
	}
}

// carriesOut tells whether a command is the ending or the step that a part asks for.
func carriesOut(c *boardpb.Command, p terms.SyncPart) bool {
	var op interface {
		GetKey() string
		GetGeneration() uint64
	}
	switch p.Do {
	case terms.DoComplete:
		op = c.GetComplete()
	case terms.DoFail:
		op = c.GetFail()
	case terms.DoRelease:
		op = c.GetRelease()
	case terms.DoSteps:
		op = c.GetStoreSteps()
	default:
		return false
	}
	return op.GetKey() == p.Key && op.GetGeneration() == p.Generation
}

// judgeCost checks O5: the command that has stored a step also carried its counts. Q18 checks that the board then stores them.
func (c *syncCheck) judgeCost(call syncCall, part terms.SyncPart, stored *history.Applied) {
	if stored.Batch != nil {
		c.met[terms.StepInBatch]++
	}
	hasCost := func(a *boardpb.AttemptReport) bool {
		isOfAttempt := a.Key == part.Key && a.Generation == part.Generation
		return isOfAttempt && len(a.Counts) > 0 && a.Counts[0].Value == float64(part.Total)
	}
	if riding := cmp.Or(stored.Batch, stored).Command.GetWithReport(); part.Total > 0 && !slices.ContainsFunc(riding.GetAttempts(), hasCost) {
		c.say(call, "O5", "the step %s of generation %d of %s was stored without its counts", part.Step, part.Generation, part.Key)
	}
}

// judgeGrant checks that the board has made a grant, and O4.
func (c *syncCheck) judgeGrant(call syncCall, g terms.SyncGrant) {
	attempt := attemptName{g.Key, g.Generation}
	if !c.granted[attempt] || c.told[attempt] {
		c.say(call, "O2", "a part got generation %d of %s, which the board has not granted to it", g.Generation, g.Key)
		return
	}
	c.told[attempt] = true
	stored := map[string]string{}
	for name, step := range c.steps.inherited[attempt] {
		if step.value != "" {
			stored[name] = step.value
		}
	}
	if g.Steps != nil && !maps.Equal(g.Steps, stored) {
		c.say(call, "O4", "generation %d of %s came with the steps %v, and the board had %v", g.Generation, g.Key, g.Steps, stored)
	} else if len(g.Steps) > 0 {
		c.met[terms.GrantWithSteps]++
	}
}

// judgeCopy checks O1 and O2 for a copy of a request that had been answered.
func (c *syncCheck) judgeCopy(call, first syncCall) {
	for _, r := range c.order.ByCall(call.CallID()) {
		isPart := r.Command.GetClaimNext() != nil || slices.ContainsFunc(call.parts, func(p terms.SyncPart) bool { return carriesOut(r.Command, p) })
		if isPart && !r.Result.Replayed && !neverRan(r.Result) {
			c.found = append(c.found, violation("O2", "a copy of an answered request ran a part again: %s", name(r.Result)).causedBy(r))
		}
	}
	switch {
	case call.Outcome == history.Info, call.Result.Answer == "unavailable":
	case call.Kind == terms.SyncLateCopy && call.Result.Answer == "expired_request":
		c.met[terms.LateCopyRefused]++
	case call.Outcome != history.OK:
		c.say(call, "O1", "a copy of an answered request was refused: %s", call.Result.Error)
	case !slices.EqualFunc(first.outcomes, call.outcomes, repeatsOutcome):
		c.say(call, "O1", "a copy of a request got %s, and the request itself %s", call.Result.Value, first.Result.Value)
	default:
		c.met[terms.RepeatAnswered]++
	}
}

// repeatsOutcome allows that a refusal has changed its code, and that one takes the place of grants that have ended since.
func repeatsOutcome(first, again terms.SyncOutcome) bool {
	isNew := func(g terms.SyncGrant) bool {
		return !slices.ContainsFunc(first.Grants, func(was terms.SyncGrant) bool { return was.Key == g.Key && was.Generation == g.Generation })
	}
	dropsGrants := len(again.Grants) < len(first.Grants) && again.Refusal == ""
	return (first.Answer == "ok") == (again.Answer == "ok") && !slices.ContainsFunc(again.Grants, isNew) && !dropsGrants
}

// judgeUntold checks O3 for a grant that no answer to a request has. That is right only if it had ended by the call's last command,
// which is then the renewal that found this out, or the release with which the node gave it back.
func (c *syncCheck) judgeUntold(w *Window, call syncCall) {
	if call.Kind == terms.Sync && call.outcomes == nil {
		return // the worker has ended
	}
	endedMeanwhile := slices.ContainsFunc(c.order.ByCall(call.CallID()), func(r *history.Applied) bool {
		return w.Cause != "" && w.ended.compare(placeOf(r)) <= 0
	})
	if !endedMeanwhile {
		c.say(call, "O3", "generation %d of %s was granted to %s, which was never told of it", w.Generation, w.Key, w.Owner)
		return
	}
	c.met[terms.GrantLost]++
}

// payments lists the counts in the parts of a request, for Q18.
func (call syncCall) payments() (bill []payment) {
	for i, p := range call.parts {
		if p.Total > 0 {
			confirmed := call.outcomes != nil && call.outcomes[i].Answer == "ok"
			bill = append(bill, payment{call.Op, leaseName{p.Key, p.Generation}, float64(p.Total), confirmed})
		}
	}
	return bill
}
