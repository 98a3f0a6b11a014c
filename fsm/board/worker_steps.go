package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/internal/testing/planted"
)

// A step is a saved part of a job. The job stores each step's value under a name while it holds its item, and a later
// attempt reads the value instead of doing that part again.

// constant: the operation store_steps. Like a heartbeat, it renews the lease, takes no rev (commit number) and leaves no event.
var storeStepsOp = keyOp(operation[*boardpb.StoreSteps]{level: state.Level5, role: writers, surface: leaseSurface, flags: says | needsLoop,
	usesLevel6: func(o *boardpb.StoreSteps) bool { return o.GetRepeated() != "" },
	check:      checkSteps, apply: storeSteps})

func checkStepName(field, name string) *boardpb.Result {
	if name == "" || strings.ContainsFunc(name, unicode.IsControl) {
		return bad(field, "a step needs a name of one line, without control characters")
	}
	return checkText(field, name, boardpb.MaxStepNameBytes)
}

// checkSteps checks the form of a store_steps. o.Repeated reports a name that the job has used for two steps, and may come without steps.
func checkSteps(o *boardpb.StoreSteps) *boardpb.Result {
	if o.Repeated != "" {
		if r := checkStepName("repeated", o.Repeated); r != nil {
			return r
		}
	}
	isEmpty := len(o.Steps) == 0 && o.Repeated == ""
	if n := len(o.Steps); isEmpty || n > boardpb.MaxStepsAtOnce {
		return bad("steps", "give 1 to %d steps at a time, not %d", boardpb.MaxStepsAtOnce, n)
	}
	named, size := make(map[string]bool, len(o.Steps)), 0
	for _, step := range o.Steps {
		if r := checkStepName("name", step.GetName()); r != nil {
			return r
		}
		if named[step.Name] {
			return bad("steps", "%q stands twice", step.Name)
		}
		named[step.Name] = true
		size += len(step.Value)
		if len(step.Value) > 0 { // a step without a value tells the board to forget that step
			if r := checkValue("value", step.Value); r != nil {
				return r
			}
		}
	}
	if size > state.MaxValueBytes {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "steps", Got: uint64(size), Limit: state.MaxValueBytes,
			Message: fmt.Sprintf("steps: %d bytes together, at most %d", size, state.MaxValueBytes), Hint: "store fewer at a time"}
	}
	return nil
}

func storeSteps(x *state.Txn, o *boardpb.StoreSteps) *boardpb.Result {
	if r := OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}); r != nil {
		// The caller does not hold the lease. Tests can plant a bug that lets such a former holder store steps.
		allowedByBug := planted.Bug("M67") && x.Lease(o.Key).GetState() == held
		if !allowedByBug {
			return r
		}
	}
	for _, step := range o.Steps {
		if r := checkSize(x, x.Space(o.Key).MaxValueBytes, o.Key, len(step.Value)); r != nil {
			return r
		}
	}
	if need := x.StepGrowth(o); need > 0 {
		if r := RoomFor(x, o.Key, need); r != nil {
			return r
		}
	}
	l := renew(x, x.Lease(o.Key), nil) // nil extends the lease by its own duration
	for _, step := range o.Steps {
		x.PutStep(l, step)
	}
	leaveGapsOfKept(x, l, o.Steps)
	noteRepeatedStep(x, l, o.Repeated, o.Steps)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
}

// noteRepeatedStep records in an item that its job has used one name for two steps, so that the result carries a warning. It
// does not check for room: a full board still accepts the result, so it must accept the warning too.
func noteRepeatedStep(x *state.Txn, l *boardpb.Lease, repeated string, steps []*boardpb.StepValue) {
	name := cmp.Or(l.RepeatedStep, repeated)
	if name == "" || ignoresRepeatedSteps(x) {
		return
	}
	stores := slices.ContainsFunc(steps, func(step *boardpb.StepValue) bool { return len(step.Value) > 0 })
	next := x.CloneLease(l)
	next.RepeatedStep = name
	next.StoredAfterRepeat = l.StoredAfterRepeat || stores
	x.PutLease(next)
}

// whyDoubtfulResult warns of the result of a done item.
func whyDoubtfulResult(l *boardpb.Lease) (rows []WhyRow) {
	if l.State != done {
		return nil
	}
	for _, warning := range marktext.ResultWarnings(l) {
		rows = append(rows, WhyRow{What: "warning", About: warning})
	}
	return rows
}

// CheckStepsRead checks a read of saved steps. It gives the refusals that storing those steps would get, so that a job does not
// run them in vain. If generation is 0, the item need not be held.
func CheckStepsRead(b *state.Board, key string, generation uint64, names []string) *boardpb.Result {
	if !b.AtLevel(state.Level5) {
		return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Key: key,
			Message: fmt.Sprintf("steps need feature level 5, and the cluster is at level %d", b.Cluster().Level)}, hint.RaiseLevel())
	}
	if len(names) > boardpb.MaxStepsAtOnce {
		return bad("name", "give at most %d names at a time, not %d", boardpb.MaxStepsAtOnce, len(names))
	}
	for _, name := range names {
		if r := checkStepName("name", name); r != nil {
			return r
		}
	}
	l := b.Lease(key)
	isKnownItem := l.GetPosted() || len(l.GetPrevious()) > 0 || l.GetState() == held
	if generation == 0 && !isKnownItem {
		// Refuse the read as Get would, for example because the key does not exist.
		_, _, _, _, r := Get(b, key)
		return r
	}
	if generation == 0 || l.GetState() == held && l.Generation == generation {
		return nil
	}
	r := &boardpb.Result{Code: boardpb.Code_CODE_STALE_LEASE, Key: key, YourGeneration: generation, Generation: l.GetGeneration(), Holder: l.GetOwner()}
	if r.Generation <= generation { // nobody has claimed the item after the caller
		r.Code = boardpb.Code_CODE_NO_LEASE
	}
	describeEnding(l, r)
	return r
}
