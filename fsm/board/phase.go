package board

import (
	"bytes"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The cases of `not_ready` of a phase, and of what its data may be, in Result.Field.
const (
	FieldDependencies = "dependencies"
	FieldExpected     = "expected"
	FieldPhases       = state.FieldPhases
	FieldInputs       = "inputs"
	FieldVersionRead  = "version_read"
	FieldNoConflict   = "no_conflict"
	FieldConflicts    = "conflicts"
	FieldDecided      = "decided"
	FieldErasedBase   = "erased_base"
)

// constant: the operations that package phase applies.
var (
	phaseDefineOp = newOp(operation[*boardpb.PhaseDefine]{role: orchestrators, surface: phaseSurface, flags: says, check: checkPhaseDefine,
		audit: func(_ *state.Txn, o *boardpb.PhaseDefine) *boardpb.AuditRecord {
			return &boardpb.AuditRecord{Operation: boardpb.AuditOperation_AUDIT_OPERATION_DEFINE, Phase: strings.Join(namesOf(o.Phases, (*boardpb.PhaseSpec).GetId), ",")}
		}})
	phaseLockOp = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_LOCK, operation[*boardpb.PhaseLock]{flags: needsLoop, recall: recallDuration,
		check: func(o *boardpb.PhaseLock) *boardpb.Result { return checkDuration("duration_ms", o.DurationMs) }})
	phaseRenewOp = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_RENEW, operation[*boardpb.PhaseRenew]{flags: needsLoop, recall: recallDuration,
		check: func(o *boardpb.PhaseRenew) *boardpb.Result { return checkDuration("duration_ms", o.DurationMs) }})
	phaseUnlockOp = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_UNLOCK, operation[*boardpb.PhaseUnlock]{flags: needsLoop})
	phaseWriteOp  = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_WRITE, operation[*boardpb.PhaseWrite]{flags: says, check: checkPhaseWrite,
		keys: func(o *boardpb.PhaseWrite) []string { return refKeys(state.PhaseKey(o.Phase), o.Fence) }})
	phaseCompleteOp = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_COMPLETE, operation[*boardpb.PhaseComplete]{
		usesLevel2: func(o *boardpb.PhaseComplete) bool { return o != nil && o.VersionRead != nil },
		check:      func(o *boardpb.PhaseComplete) *boardpb.Result { return checkInputs(o.Inputs) }})
	phaseReopenOp  = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_REOPEN, operation[*boardpb.PhaseReopen]{})
	phaseResolveOp = phaseOp(boardpb.AuditOperation_AUDIT_OPERATION_RESOLVE, operation[*boardpb.PhaseResolve]{flags: says, check: checkPhaseResolve,
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			switch o := x.Command().GetPhaseResolve(); {
			case k.Outcome == boardpb.Outcome_OUTCOME_OK && o.Strategy == boardpb.PhaseStrategy_PHASE_STRATEGY_REMOTE:
				recallValue(x, r)
			case k.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && o.Strategy != boardpb.PhaseStrategy_PHASE_STRATEGY_MERGE:
				r.YourVersion = o.VersionSeen
			}
		}})
	phaseSettleOp = newOp(operation[*boardpb.PhaseSettle]{role: anyOf(boardpb.Role_ROLE_SUPERVISOR), surface: phaseSurface, flags: says, check: checkPhaseSettle,
		usesLevel2: func(o *boardpb.PhaseSettle) bool { return o.GetIfVersion() != 0 },
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if k.Outcome == boardpb.Outcome_OUTCOME_CONFLICT {
				r.YourVersion = x.Command().GetPhaseSettle().IfVersion
			}
		},
		storedKey: func(x *state.Txn, o *boardpb.PhaseSettle) string {
			return state.PhaseKey(x.PhaseConflict(o.Conflict).GetPhase())
		},
		audit: func(x *state.Txn, o *boardpb.PhaseSettle) *boardpb.AuditRecord {
			a := &boardpb.AuditRecord{Operation: boardpb.AuditOperation_AUDIT_OPERATION_RESOLVE, Phase: x.PhaseConflict(o.Conflict).GetPhase(), Strategy: "data"}
			if o.KeepCurrent {
				a.Strategy = "keep_current"
			}
			return a
		}})
	executionBeginOp = newOp(operation[*boardpb.ExecutionBegin]{role: orchestrators,
		check: func(o *boardpb.ExecutionBegin) *boardpb.Result {
			if why := state.CheckPhaseID(o.Id); why != "" {
				return bad("id", "execution %+q: the id %s", clip(o.Id), why)
			}
			return nil
		}})
)

// phaseOp describes an operation on the phase that the message names, which the audit records as action.
func phaseOp[O interface {
	proto.Message
	GetPhase() string
}](action boardpb.AuditOperation, op operation[O]) *descriptor {
	op.role, op.surface = writers, phaseSurface
	op.check = checkFirst(func(o O) *boardpb.Result { return checkPhaseID("phase", o.GetPhase()) }, op.check)
	op.key = func(o O) string { return state.PhaseKey(o.GetPhase()) }
	if op.keys == nil {
		op.keys = func(o O) []string { return []string{op.key(o)} }
	}
	op.audit = func(_ *state.Txn, o O) *boardpb.AuditRecord {
		a := &boardpb.AuditRecord{Operation: action, Phase: o.GetPhase()}
		if o, has := any(o).(interface{ GetStrategy() boardpb.PhaseStrategy }); has {
			a.Strategy = strings.ToLower(strings.TrimPrefix(o.GetStrategy().String(), "PHASE_STRATEGY_"))
		}
		return a
	}
	return newOp(op)
}

// Audited starts a record of the audit for each operation on phases in a command.
func Audited(x *state.Txn, c *boardpb.Command, each func(*boardpb.AuditRecord)) {
	eachOperation(c, func(op *descriptor, o any) {
		if a := op.audit(x, o); a != nil {
			each(a)
		}
	})
}

func checkPhaseID(field, id string) *boardpb.Result {
	if why := state.CheckPhaseID(id); why != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: field, Message: fmt.Sprintf("phase %+q: the id %s", clip(id), why),
			Hint: "an id is one segment of a key: 1 to 64 of A-Z a-z 0-9 . _ -"}
	}
	return nil
}

func checkPhaseDefine(o *boardpb.PhaseDefine) *boardpb.Result {
	if n := len(o.Phases); n == 0 || n > state.MaxPhaseList {
		return bad(FieldPhases, "%d phases; 1 to %d", n, state.MaxPhaseList)
	}
	seen := map[string]bool{}
	for i, p := range o.Phases {
		at := fmt.Sprintf("phases/%d", i)
		if r := firstBad(checkPhaseID(at+"/id", p.Id), checkText(at+"/name", p.Name, state.MaxText)); r != nil {
			return r
		}
		if seen[p.Id] {
			return bad(at+"/id", "phase %s stands twice", p.Id)
		}
		seen[p.Id] = true
		if r := firstBad(checkDependencies(at, p), checkExpected(at, p.Expected)); r != nil {
			return r
		}
	}
	return nil
}

func checkDependencies(at string, p *boardpb.PhaseSpec) *boardpb.Result {
	if n := len(p.Dependencies); n > state.MaxPhaseList {
		return bad(at+"/dependencies", "%d, at most %d", n, state.MaxPhaseList)
	}
	seen := map[string]bool{}
	for _, id := range p.Dependencies {
		switch {
		case id == p.Id:
			return bad(at+"/dependencies", "phase %s depends on itself", id)
		case seen[id]:
			return bad(at+"/dependencies", "phase %s stands twice", clip(id))
		}
		seen[id] = true
		if r := checkPhaseID(at+"/dependencies", id); r != nil {
			return r
		}
	}
	return nil
}

func checkExpected(at string, expected []*boardpb.ExpectedKey) *boardpb.Result {
	if n := len(expected); n > state.MaxPhaseList {
		return bad(at+"/expected", "%d keys, at most %d", n, state.MaxPhaseList)
	}
	seen := map[string]bool{}
	for _, x := range expected {
		if r := checkText(at+"/expected", x.Key, state.MaxKeyBytes); r != nil {
			return r
		}
		if seen[x.Key] {
			return bad(at+"/expected", "key %+q stands twice", clip(x.Key))
		}
		seen[x.Key] = true
		switch x.Type {
		case "array", "string", "number", "integer", "boolean", "object", "null":
		default:
			return bad(at+"/expected", "type %+q; array, string, number, integer, boolean, object or null", clip(x.Type))
		}
	}
	return nil
}

func checkPhaseWrite(o *boardpb.PhaseWrite) *boardpb.Result {
	switch {
	case o.VersionRead == nil:
		return bad(FieldVersionRead, "a write names the version it read; 0 is a phase without data")
	case len(o.DeleteKeys) > state.MaxPhaseDeletes:
		return bad("delete_keys", "%d, at most %d", len(o.DeleteKeys), state.MaxPhaseDeletes)
	}
	if r := firstBad(checkValue("patch", o.Patch), checkInputs(o.Inputs), checkRef("fence", o.Fence)); r != nil {
		return r
	}
	if TypeOf(bytes.TrimLeft(o.Patch, " \t\r\n")) != "object" {
		return bad("patch", "a patch is a JSON object")
	}
	if len(o.DeleteKeys) == 0 {
		return nil
	}
	members, _ := Members(o.Patch)
	values := make(map[string]string, len(members))
	for _, m := range members {
		values[m.Name] = string(m.Value)
	}
	for _, key := range o.DeleteKeys {
		if v, given := values[key]; given && v != "null" {
			return bad("delete_keys", "key %+q is deleted, and the patch gives it a value", clip(key))
		}
	}
	return nil
}

func checkPhaseResolve(o *boardpb.PhaseResolve) *boardpb.Result {
	if _, known := boardpb.PhaseStrategy_name[int32(o.Strategy)]; !known || o.Strategy == 0 {
		return bad("strategy", "it is one of merge, local, remote, escalate")
	}
	return checkPhaseWrite(&boardpb.PhaseWrite{Phase: o.Phase, Patch: o.Local, VersionRead: o.VersionRead})
}

func checkPhaseSettle(o *boardpb.PhaseSettle) *boardpb.Result {
	switch {
	case o.Conflict == "" || len(o.Conflict) > state.MaxOpaque:
		return hint.Set(bad("conflict", "name one"), hint.New("{phase-conflicts} shows the open conflicts and their ids"))
	case o.KeepCurrent == (len(o.Data) > 0):
		return bad("data", "say what the keys shall be, or keep_current")
	case o.KeepCurrent:
		return nil
	}
	zero := uint64(0)
	return checkPhaseWrite(&boardpb.PhaseWrite{Patch: o.Data, VersionRead: &zero})
}

func explainPhaseState(r *boardpb.Result) (message, hint string) {
	switch r.Field {
	case FieldNoConflict:
		return fmt.Sprintf("nothing of it overlaps with what others changed in %s", r.Key), "resolve it with the strategy merge, or write it"
	case FieldDecided:
		return fmt.Sprintf("the conflict of %s was decided already, by %s", r.Key, r.Holder), "see how: {phase-conflicts-decided}"
	case FieldConflicts:
		return fmt.Sprintf("%d conflicts of phases of this board wait for a supervisor", r.Limit), "a supervisor decides them: {phase-conflicts}"
	}
	return fmt.Sprintf("%s is %s, which does not allow this", r.Key, r.Field), "look at it first: {phase-list}"
}

// Took tells whether a command was done: with the outcome ok or pending, or with escalated or cancelled
// where that is what it asked for.
func Took(c *boardpb.Command, r *boardpb.Result) bool {
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_OK, boardpb.Outcome_OUTCOME_PENDING:
		return true
	case boardpb.Outcome_OUTCOME_ESCALATED:
		return c.GetPhaseResolve().GetStrategy() == boardpb.PhaseStrategy_PHASE_STRATEGY_ESCALATE
	case boardpb.Outcome_OUTCOME_CANCELLED:
		return c.GetWaitCancel() != nil
	}
	return false
}

// explainEscalated is about keys that wait for a supervisor.
func explainEscalated(r *boardpb.Result) (message, hint string) {
	keys := "some keys"
	if len(r.Overlap) > 0 { // given again: the list of then is not kept
		keys = someKeys(r.Overlap)
	}
	return fmt.Sprintf("%s of %s wait for a supervisor, in conflict %s; the data is as it was", keys, r.Key, r.Field),
		"work on the other keys; the phase can be completed once a supervisor decides with: {phase-settle $field}"
}

func checkInputs(inputs []*boardpb.PhaseInput) *boardpb.Result {
	if n := len(inputs); n > state.MaxPhaseList {
		return bad(FieldInputs, "%d, at most %d", n, state.MaxPhaseList)
	}
	for _, in := range inputs {
		if r := checkPhaseID(FieldInputs, in.Phase); r != nil {
			return r
		}
	}
	return nil
}

func explainMissing(r *boardpb.Result) (message, hint string) {
	list := strings.Join(r.Missing, ", ")
	if list == "" { // given again: the list of then is not kept
		list = "some"
	}
	if r.Field == FieldExpected {
		return fmt.Sprintf("%s lacks expected keys: %s", r.Key, clip(list)), "write them, and complete it then"
	}
	return fmt.Sprintf("%s waits for phases that are not completed: %s", r.Key, clip(list)), "read one of them with a wait, and lock this one then"
}

// someKeys quotes the first keys of a list, and says so if there are more.
func someKeys(keys []string) string {
	text := clip(fmt.Sprintf("%+q", keys[:min(len(keys), namedInText)]))
	if len(keys) > namedInText {
		text += " and more"
	}
	return text
}

func explainOverlap(r *boardpb.Result) (message, hint string) {
	if r.Field == FieldErasedBase {
		return fmt.Sprintf("%s was erased after you read version %d, and is at version %d", r.Key, r.YourVersion, r.Version),
			fmt.Sprintf("discard what you read; to begin anew, write with version_read %d", r.Version)
	}
	both := "keys that you changed"
	if len(r.Overlap) > 0 { // given again: the list of then is not kept
		both = someKeys(r.Overlap)
	}
	return fmt.Sprintf("%s is at version %d (by %s), you read %d, and others changed since: %s. Re-read and reconcile", r.Key, r.Version, r.Author, r.YourVersion, both),
		fmt.Sprintf("the answer has the data as it is: merge, and write again with version_read %d", r.Version)
}

func explainSchema(r *boardpb.Result) (message, hint string) {
	if r.Field == FieldPhases {
		return fmt.Sprintf("%d phases, at most %d on a board", r.Got, r.Limit), "reuse the phases with {execution-afresh}, or use another board"
	}
	return fmt.Sprintf("key %q is not what %s expects there", clip(r.Field), r.Key), "see what it expects: {phase-definitions}"
}

// DescribePhase puts the current data of a phase into an answer.
func DescribePhase(r *boardpb.Result, d *boardpb.PhaseData) {
	r.Version, r.Author, r.AuthorWallMs, r.Value = d.Version, d.Author, d.WallMs, d.Data
}
