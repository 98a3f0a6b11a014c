package check

import (
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// attemptName is one grant of a key.
type attemptName struct {
	key        string
	generation uint64
}

// storedStep is a step that the board has accepted. A forgotten one has no value.
type storedStep struct {
	value string
	by    attemptName
}

// stepCheck is a plain model of the steps on a board.
type stepCheck struct {
	steps     map[string]map[string]storedStep      // by key and name
	inherited map[attemptName]map[string]storedStep // what each attempt found when it began
	accepted  map[storedStep]bool                   // every step that was ever stored
	expired   map[attemptName]bool                  // whether the attempt's lease expired
	met       map[State]int                         // how often the run reached each situation of interest
	found     []Finding
}

// judgeSteps checks the saved steps of jobs. It compares what jobs got from their steps with what the board accepted
// (rules J1, J3 and J4). Leases checks J2, because it knows who holds an item. The model assumes that an attempt calls
// each step at most once, and never after it has forgotten that step.
func judgeSteps(h *history.History, a *Order) (map[State]int, []Finding) {
	c := followSteps(a)
	for i := range h.Ops {
		if op := &h.Ops[i]; op.Kind == terms.Step {
			c.judgeCall(op)
		}
	}
	return c.met, c.found
}

// followSteps runs the model over all commands in the agreed order.
func followSteps(a *Order) *stepCheck {
	c := &stepCheck{steps: map[string]map[string]storedStep{}, inherited: map[attemptName]map[string]storedStep{},
		accepted: map[storedStep]bool{}, expired: map[attemptName]bool{}, met: map[State]int{}}
	windows, _ := Leases(a)
	grants := map[place][]attemptName{}
	for _, w := range windows {
		attempt := attemptName{w.Key, w.Generation}
		grants[w.granted] = append(grants[w.granted], attempt)
		c.expired[attempt] = w.Cause == causeExpired
	}
	for i := range a.Records {
		r := &a.Records[i]
		if r.OK() {
			c.follow(r, a.leases.selected[placeOf(r)].keys)
		} else if r.Command.GetStoreSteps() != nil && r.Result.Code == boardpb.Code_CODE_STALE_LEASE {
			c.met[terms.StepFenced]++
		}
		// A retry may serve several waiting claims, after it has forgotten the steps of their items.
		for _, attempt := range grants[placeOf(r)] {
			c.inherited[attempt] = maps.Clone(c.steps[attempt.key])
		}
	}
	return c
}

// follow applies an accepted command to the model. selectedKeys are the items that a retry has taken.
func (c *stepCheck) follow(r *history.Applied, selectedKeys []string) {
	switch {
	case r.Command.GetStoreSteps() != nil:
		c.store(r.Command.GetStoreSteps())
	case r.Command.GetComplete() != nil:
		c.judgeResult(r)
		delete(c.steps, r.Command.GetComplete().Key)
	case r.Command.GetRetryItems().GetForgetSteps():
		for _, key := range selectedKeys {
			for name := range c.steps[key] {
				c.steps[key][name] = storedStep{}
			}
		}
	}
}

func (c *stepCheck) store(o *boardpb.StoreSteps) {
	if c.steps[o.Key] == nil {
		c.steps[o.Key] = map[string]storedStep{}
	}
	for _, sent := range o.Steps {
		step := storedStep{string(sent.Value), attemptName{o.Key, o.Generation}}
		c.steps[o.Key][sent.Name] = step
		c.accepted[step] = true
	}
}

// judgeResult checks J3 for a completion. The workload's result is the list of the steps' values, in the order of their
// names, so it must equal the list of the stored steps.
func (c *stepCheck) judgeResult(r *history.Applied) {
	o := r.Command.GetComplete()
	var values []string
	attempts := map[attemptName]bool{}
	for _, name := range slices.Sorted(maps.Keys(c.steps[o.Key])) {
		if step := c.steps[o.Key][name]; step.value != "" {
			values = append(values, step.value)
			attempts[step.by] = true
		}
	}
	if want := "[" + strings.Join(values, ",") + "]"; string(o.Result) != want {
		c.found = append(c.found, violation("J3", "%s is done with %s, and its stored steps are %s", o.Key, o.Result, want).causedBy(r))
	} else if len(attempts) > 1 {
		c.met[terms.ResumedResult]++
	}
}

// judgeCall checks J1 and J4 for one call of a step. The step must run exactly if the attempt did not inherit its value.
func (c *stepCheck) judgeCall(op *history.Op) {
	attempt := attemptName{op.Key, op.Args.Generation}
	before, known := c.inherited[attempt][op.Args.Place] // Place is the step's name; a forgotten step is known too
	ran := op.Args.Value != ""
	wasStored := before.value != ""
	say := func(checker, what string) {
		f := violation(checker, "in generation %d of %s, the step %s %s", attempt.generation, op.Key, op.Args.Place, what)
		c.found = append(c.found, f.of(op.ID))
	}
	switch {
	case ran && wasStored:
		say("J1", "ran again, although the board had accepted "+before.value)
	// A call that failed returned nothing to judge.
	case op.Outcome != history.OK:
	case ran && !c.accepted[storedStep{op.Result.Value, attempt}]:
		say("J1", "returned "+op.Result.Value+", which the board never accepted")
	case !ran && !wasStored:
		say("J4", "returned "+op.Result.Value+" without running, although it was forgotten or never stored")
	case !ran && op.Result.Value != before.value:
		say("J1", "returned "+op.Result.Value+" instead of the stored "+before.value)
	case !ran && c.expired[before.by]:
		c.met[terms.ResumedAfterExpiry]++
	case ran && known:
		c.met[terms.RanAfterForgetting]++
	}
}
