package board

import (
	"cmp"
	"crypto/subtle"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A command enters the log even if the board then refuses it. So the late result of an erased job, or the retry of an erased
// write, would put the text back on every disk. The leader therefore strips such a command: it puts placeholders in place of
// the texts that the board is certain not to store. The state machine answers the rest as it would have answered the whole.
//
// The leader's view may be behind its log. That is safe, because a lease that has ended never lives again. If the board has
// changed in a way that the leader could not foresee, the command does nothing and is sent again.

// Strip returns a well-formed command without the texts that the board of a view will never store. If there are none, it returns
// c itself. It never changes c.
func Strip(v *state.View, c *boardpb.Command) *boardpb.Command {
	if c.Board == state.ClusterBoard || v.Cluster().Level < state.Level7 {
		return c
	}
	late := lateness{view: v, c: c}
	isRepeat := late.repeatsErased()
	isLate := isRepeat || late.refusesWhole()
	hasLateStep := slices.ContainsFunc(c.GetWorkBatch().GetSteps(), late.refusesStep)
	hasLateReport := slices.ContainsFunc(c.GetReport().GetAttempts(), late.refusesReport) ||
		slices.ContainsFunc(c.WithReport.GetAttempts(), late.refusesReport)
	if !isLate && !hasLateStep && !hasLateReport {
		return c
	}
	out := proto.CloneOf(c)
	for _, a := range slices.Concat(out.GetReport().GetAttempts(), out.WithReport.GetAttempts()) {
		if late.refusesReport(a) {
			a.Output, a.Progress = nil, nil // its counts may still go to a budget
		}
	}
	var orphans []*boardpb.Attachment
	for _, step := range out.GetWorkBatch().GetSteps() {
		if late.refusesStep(step) {
			orphans = append(orphans, late.stripOperation(step)...)
		}
	}
	if isLate {
		_, o := operationOf(out.Op)
		orphans = late.stripOperation(o.(proto.Message))
		if out.Hooked.GetRejected() != "" { // a hook may quote what it rejects
			out.Hooked.Rejected = placeholder
		}
	}
	// A report is no part of a command's identity, and needs no mark. A command that is stripped once more keeps its first one.
	if out.Stripped == nil && (isLate || hasLateStep) {
		out.Stripped = &boardpb.Stripped{Incarnation: late.incarnation(), Repeat: isRepeat, OtherBody: late.reusesIdentity()}
	}
	if len(orphans) > 0 {
		out.Stripped.Files = append(out.Stripped.Files, orphans...)
	}
	return out
}

// lateness finds out what of one command comes too late. It looks at the board only if the command names a lease.
type lateness struct {
	view   *state.View
	c      *boardpb.Command
	looked bool
	b      *state.Board

	endedKey        string // with the next field, the last lease that was found to have ended
	endedGeneration uint64
}

// stripOperation replaces the texts of an operation or of a step. An upload names no lease, so a job whose item was erased
// may have put files into the store. Those are returned, without their names.
func (l *lateness) stripOperation(o proto.Message) (orphans []*boardpb.Attachment) {
	mayBeErased := l.view.Cluster().ScrubIndex > 0 && l.refuses(o) && l.isForgotten(l.endedKey, l.endedGeneration)
	files := replaceTexts(o.ProtoReflect())
	if !mayBeErased || l.remembered() != nil { // the first try of a retry has attached its files, or has named them
		return nil
	}
	for _, a := range files {
		// The ticket proves that the caller has uploaded this content.
		if f := l.view.StoredFile(a.GetSha256()); f != nil && subtle.ConstantTimeCompare([]byte(f.Ticket), []byte(a.Ticket)) == 1 {
			orphans = append(orphans, &boardpb.Attachment{Sha256: a.Sha256})
		}
	}
	return orphans
}

// board is nil if the one that the command is for is gone.
func (l *lateness) board() *state.Board {
	if !l.looked {
		l.looked, l.b = true, l.view.Board(l.c.Board)
		if l.b != nil && cmp.Or(l.c.Incarnation, l.b.Incarnation()) != l.b.Incarnation() {
			l.b = nil
		}
	}
	return l.b
}

func (l *lateness) incarnation() string {
	if b := l.view.Board(l.c.Board); b != nil {
		return b.Incarnation()
	}
	return ""
}

func (l *lateness) hasEnded(key string, generation uint64) bool {
	// The locks of paths have generations of their own.
	if generation == 0 || state.IsPathLock(key) {
		return false
	}
	if planted.Bug("M1") || planted.Bug("M67") || planted.Bug("M72") { // these bugs let a former holder write
		return false
	}
	if l.board() != nil && !l.b.HasEnded(key, generation) {
		return false
	}
	l.endedKey, l.endedGeneration = key, generation
	return true
}

func (l *lateness) refEnded(ref *boardpb.LeaseRef) bool {
	return l.hasEnded(ref.GetKey(), ref.GetGeneration())
}

// item is the lease record of a key, or nil.
func (l *lateness) item(key string) *boardpb.Lease {
	if l.board() == nil {
		return nil
	}
	return l.b.Lease(key)
}

// isForgotten tells whether an attempt has ended, and no item lists it.
func (l *lateness) isForgotten(key string, generation uint64) bool {
	return l.hasEnded(key, generation) && attempts.Find(l.item(key), generation) == nil
}

// refusesWhole tells whether the command has texts, and needs a lease that has ended.
func (l *lateness) refusesWhole() bool {
	_, o := operationOf(l.c.Op)
	return l.refuses(o) && hasTexts(l.c)
}

func hasTexts(c *boardpb.Command) bool {
	return Says(c) || c.GetWaitFor() != nil || c.GetRepeatChildren() != nil
}

// refuses tells whether an operation needs a lease that has ended.
func (l *lateness) refuses(message any) bool {
	switch o := message.(type) {
	case *boardpb.Complete:
		return l.hasEnded(o.GetKey(), o.GetGeneration())
	case *boardpb.Set:
		return l.hasEnded(o.GetKey(), o.GetGeneration()) || l.refEnded(o.GetFence()) || l.refusesPartial(o.GetForClaim(), o.GetAttachments())
	case *boardpb.Append:
		return l.hasEnded(o.GetKey(), o.GetGeneration()) || l.refEnded(o.GetFence()) || l.refusesPartial(o.GetForClaim(), o.GetAttachments())
	case *boardpb.Enqueue:
		return l.refEnded(o.GetFence())
	case *boardpb.PhaseWrite:
		return l.refEnded(o.GetFence()) || l.hasEnded(state.PhaseKey(o.GetPhase()), o.GetGeneration())
	case *boardpb.Review:
		if o.GetStep() == boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED { // an attempt that has ended may still leave a note
			return l.isForgotten(o.GetKey(), o.GetGeneration())
		}
		return l.hasEnded(o.GetKey(), o.GetGeneration())
	case *boardpb.Txn:
		return slices.ContainsFunc(o.GetGuards(), func(g *boardpb.Guard) bool { return l.refEnded(g.GetLease()) }) ||
			slices.ContainsFunc(o.GetOps(), l.refusesMember)
	case *boardpb.WorkStep:
		return l.refusesStep(o)
	case *boardpb.Fail, *boardpb.Release, *boardpb.Delete, *boardpb.StoreSteps, *boardpb.Emit, *boardpb.WaitFor, *boardpb.RepeatChildren:
		held := message.(interface {
			GetKey() string
			GetGeneration() uint64
		})
		return l.hasEnded(held.GetKey(), held.GetGeneration())
	}
	return l.refEnded(fileFence(message))
}

func (l *lateness) refusesMember(member *boardpb.TxnOp) bool {
	_, o := operationOf(member.GetOp())
	return l.refuses(o)
}

// refusesPartial follows checkPartial and admitFiles. An item takes late partial work from its own attempts, but without files.
func (l *lateness) refusesPartial(claim *boardpb.LeaseRef, files []*boardpb.Attachment) bool {
	if !l.refEnded(claim) {
		return false
	}
	item := l.item(claim.Key)
	return len(files) > 0 || item == nil || !mayHaveMadeAttempt(item, claim.Generation)
}

func (l *lateness) refusesStep(step *boardpb.WorkStep) bool {
	switch o := step.GetOp().(type) {
	case *boardpb.WorkStep_Complete:
		return l.refuses(o.Complete)
	case *boardpb.WorkStep_Fail:
		return l.refuses(o.Fail)
	case *boardpb.WorkStep_Release:
		return l.refuses(o.Release)
	case *boardpb.WorkStep_StoreSteps:
		return l.refuses(o.StoreSteps)
	case *boardpb.WorkStep_Emit:
		return l.refuses(o.Emit)
	}
	return false
}

// refusesReport tells whether a report has text that no log would take. An attempt keeps its log while its item lists it.
func (l *lateness) refusesReport(a *boardpb.AttemptReport) bool {
	hasText := len(a.GetOutput()) > 0 || a.GetProgress() != ""
	return hasText && l.isForgotten(a.Key, a.Generation)
}

// remembered is the result that the command would get again, or nil.
func (l *lateness) remembered() *boardpb.Kept {
	id := identityOf(l.c)
	if id == "" || l.board() == nil {
		return nil
	}
	k := l.b.Remembered(id)
	if k != nil && l.c.Seq == 0 && l.b.T() >= k.KeptTMs+state.IdemKeptMs {
		return nil
	}
	return k
}

// repeatsErased tells whether the command is the retry of one whose text may have been erased since. A work batch goes by the
// leases of its steps instead.
func (l *lateness) repeatsErased() bool {
	if l.view.Cluster().ScrubIndex == 0 || l.c.GetWorkBatch() != nil || !Says(l.c) {
		return false
	}
	k := l.remembered()
	return k != nil && state.IsCleared(k.BodyHash)
}

// reusesIdentity compares the command with the one that has had its identity, which the state machine cannot do without the texts.
func (l *lateness) reusesIdentity() bool {
	k := l.remembered()
	if k == nil || state.IsCleared(k.BodyHash) {
		return false
	}
	hasHashOf := func(level uint32) bool { return hasHash(k, (&state.BodyHasher{Level: level}).Hash(l.c)) }
	return !hasHashOf(l.view.Cluster().Level) && !hasHashOf(state.Level5) // long bodies had another hash until then
}

// fieldStripped is the case of the answer to a stripped command that the board would not have refused.
const fieldStripped = "stripped"

func needsWholeCommand() *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO, Field: fieldStripped,
		Message: "the board changed while the command was on its way", Hint: "nothing was done; repeat the call"}
}

// StrippedForAnother answers a command that was stripped for an earlier board of its name, or returns nil.
func StrippedForAnother(s *state.State, c *boardpb.Command) *boardpb.Result {
	if c.Stripped != nil && c.Stripped.Incarnation != s.Incarnation(c.Board) {
		return needsWholeCommand()
	}
	return nil
}

// EraseOrphans takes the grace period from the files that a stripped command has named.
func EraseOrphans(s *state.State, c *boardpb.Command) {
	if files := c.Stripped.GetFiles(); len(files) > 0 {
		x := s.BeginTxn(state.ClusterBoard, nil)
		x.EraseFiles(files)
		x.Commit()
	}
}

// StrippedAsRepeat is for a command whose identity is not remembered. It answers one that was stripped as a retry, or returns nil.
func StrippedAsRepeat(c *boardpb.Command) *boardpb.Result {
	if c.Stripped.GetRepeat() {
		return needsWholeCommand()
	}
	return nil
}

// Stripped is what becomes of a command that would be answered r. No placeholder may be stored.
func Stripped(c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if c.Stripped != nil && c.GetWorkBatch() == nil && Took(c, r) {
		return needsWholeCommand()
	}
	return r
}

// mayBeForPlaceholder tells whether an operation of a stripped txn may have been refused only for its placeholders.
func mayBeForPlaceholder(c *boardpb.Command, op *boardpb.TxnOp, r *boardpb.Result) bool {
	if c.Stripped == nil || isFence(r.Code) {
		return false
	}
	member, _ := operationOf(op.GetOp())
	return member.has(namesFile) || op.GetPhaseWrite() != nil || op.GetMovePointer() != nil
}
