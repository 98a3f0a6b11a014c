package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// FieldHook is the case of a `forbidden` that an operator's hooks decided, and of the conflict of a
// file that changed whenever they had looked at what it would hold (SPEC SM-49).
const FieldHook = "hook"

// Says tells the operations that store or delete what their author says. Hooks are asked about
// these: none of the others puts an agent's text before another one.
func Says(c *boardpb.Command) bool { return hasFlag(c, says) || c.GetRelease().GetReason() != "" }

// Outdated answers a write of a file whose hooks saw what would become of an earlier text than the
// one it has. It is nil if they saw the right one, and for what changes no text.
func Outdated(x *state.Txn) *boardpb.Result {
	c := x.Command()
	if !c.Hooked.GetEdits() {
		return nil
	}
	op := FileOp(c)
	if op == nil {
		return nil
	}
	f := x.FileAt(op.GetPath())
	if number := WrittenFileID(c); number > 0 {
		if f = x.File(number); f.GetDeleted() {
			return nil // the write is refused as not found
		}
	}
	if f.GetRev() == c.Hooked.FileRev && (f == nil || c.Hooked.Incarnation == x.Incarnation()) {
		return nil
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: op.GetPath(), Field: FieldHook}
}

// Hooked is what becomes of a command that would be answered r. That hooks reject it comes behind
// every other reason to refuse it.
func Hooked(c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if c.Hooked.GetRejected() == "" || !Took(c, r) {
		return r
	}
	return rejected(c)
}

// rejected tells the author in the hook's own words. They are not kept: a command that is sent again
// brings them again, or it is told without.
func rejected(c *boardpb.Command) *boardpb.Result {
	r := &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: FieldHook}
	if r.Message = c.Hooked.GetRejected(); r.Message != "" {
		r.Hint = hintHook
	}
	return r
}

const hintHook = "write it otherwise, or ask whoever operates this node and sets its rules"
