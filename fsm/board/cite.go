package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// constant: the operation invalidate.
var invalidateOp = newOp(operation[*boardpb.Invalidate]{role: writers, flags: says, apply: Invalidate,
	check: func(o *boardpb.Invalidate) *boardpb.Result {
		_, r := parseRef("ref", o.Ref)
		return firstBad(r, checkText("reason", o.Reason, state.MaxText))
	}})

// checkCites looks at the shape of citations (SPEC F-29).
func checkCites(cites []string) *boardpb.Result {
	if n := len(cites); n > state.MaxCites {
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_CITES, Field: "cites", Got: uint64(n), Limit: state.MaxCites}
	}
	for i, text := range cites {
		if _, r := parseRef(fmt.Sprintf("cites/%d", i), text); r != nil {
			return r
		}
	}
	return nil
}

func parseRef(field, text string) (state.Ref, *boardpb.Result) {
	ref, why := state.ParseRef(text)
	if why != "" {
		return ref, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field,
			Message: fmt.Sprintf("%s: %+q is no ref: %s", field, clip(text), why),
			Hint:    "a ref is a key, a version of it (facts/a@3), a grant (lease:claims/a#2), a version of a phase (phase:research@5) or of a file (file:f-3@4), or a message (msg:17)"}
	}
	return ref, nil
}

// resolveCites turns citations into the form they are stored in: each with the version or
// generation that is current before this commit if none was named. What was never there is
// not_found, and then nothing is written.
func resolveCites(x *state.Txn, cites []string) ([]string, *boardpb.Result) {
	if len(cites) == 0 {
		return nil, nil
	}
	out := make([]string, len(cites))
	for i, text := range cites {
		ref, r := parseRef(fmt.Sprintf("cites/%d", i), orItsDigest(x, text))
		if r != nil {
			return nil, r
		}
		newest, live := newestOf(x, ref)
		if ref.Number == 0 && live {
			ref.Number = currentOf(x, ref, newest)
		}
		inRange := ref.Number > 0 && ref.Number <= newest && !x.IsSkipped(ref) && !isOfErasedFileOrPhase(x, ref)
		was := inRange && (ref.Kind != state.RefKey || x.Before(ref.Key).Was(ref.Number))
		if !was && !isRemovedSource(x, &ref) {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: fmt.Sprintf("cites/%d", i), Key: ref.String(), Version: newest}
		}
		out[i] = ref.String()
	}
	x.Cite(out)
	return out, nil
}

// isOfErasedFileOrPhase tells whether a ref names such a version. Nothing would flag a record that cited it from now on.
func isOfErasedFileOrPhase(x *state.Txn, ref state.Ref) bool {
	switch ref.Kind {
	case state.RefFile:
		number, _ := state.ParseFileID(ref.Key)
		return x.File(number).GetErased()
	case state.RefPhase:
		return x.PhaseData(ref.Key, ref.Number).GetErased()
	}
	return false
}

// newestOf is the newest version or generation a ref could mean, and whether one is current.
func newestOf(x *state.Txn, ref state.Ref) (newest uint64, current bool) {
	switch ref.Kind {
	case state.RefLease:
		l := x.LeaseBefore(ref.Key)
		return l.GetGeneration(), l.GetGeneration() > 0
	case state.RefPhase:
		p := x.PhaseBefore(ref.Key)
		return p.GetVersion(), p.GetVersion() > 0
	case state.RefFile:
		n, _ := state.ParseFileID(ref.Key)
		f := x.File(n)
		return f.GetVersion(), f != nil && !f.Deleted
	case state.RefMessage:
		if n, _ := state.MessageOf(ref.String()); x.Message(n) != nil {
			return 1, true
		}
		return 0, false
	}
	k := x.Before(ref.Key)
	if k == nil {
		return 0, false
	}
	return k.NewestVersion(), k.HasValue(x.Space(ref.Key))
}

// Invalidate marks a version of a key, or a message, as wrong (SPEC F-18). Its author may, and whoever
// leads the work. The record and what cites it stay as they are. A repeat changes nothing;
// the first reason stays.
func Invalidate(x *state.Txn, o *boardpb.Invalidate) *boardpb.Result {
	ref, r := parseRef("ref", o.Ref)
	if r != nil {
		return r
	}
	if ref.Kind != state.RefKey && ref.Kind != state.RefMessage {
		return bad("ref", "a grant is no record that could be wrong, and a phase is reopened; name a version of a key, or a message")
	}
	e, r := versionMeant(x, ref)
	if r != nil {
		return r
	}
	if !mayInvalidate(x.Command().Actor, e) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: e.Key, Field: fieldAuthor, Holder: e.Author}
	}
	text := state.EntryRef(e)
	done := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: e.Key, Version: e.Version}
	if x.Invalidation(text) != nil {
		return done
	}
	v := &boardpb.Invalidation{Ref: text, Reason: o.Reason}
	need := state.MarkBytes(v) + uint64(len(state.Principal(x.Command().Actor)))
	// A full board must be repairable too.
	if !x.MakeRoom(e.Key, need) && !inReserve(x, need) {
		return fullBoard(x, e.Key, need)
	}
	x.PutInvalidation(v, OriginOfWork(x).Item)
	surface := boardpb.Surface_SURFACE_KV
	if ref.Kind == state.RefMessage {
		surface = boardpb.Surface_SURFACE_TRANSCRIPT
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_INVALIDATE, Surface: surface, Key: e.Key, Version: e.Version, Holder: e.Author})
	return done
}

// versionMeant is the header of the version that a ref means: the current one if it names none.
func versionMeant(x *state.Txn, ref state.Ref) (*boardpb.Entry, *boardpb.Result) {
	if ref.Kind == state.RefMessage {
		if e := x.MessageEntry(ref.String()); e != nil {
			return e, nil
		}
		return nil, missingRecord(x, ref)
	}
	k := x.Key(ref.Key)
	if k == nil {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: ref.Key}
	}
	e := x.Entry(ref.Key)
	if ref.Number > 0 {
		e = x.HeaderAt(ref.Key, ref.Number)
	}
	switch {
	case e.GetErased():
		return nil, Erased(e)
	case e == nil && ref.Number < k.OldestVersion():
		return nil, tooOld(ref, k.OldestVersion())
	case e == nil, e.Deleted:
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: ref.String(), Version: k.NewestVersion()}
	}
	return e, nil
}

func tooOld(ref state.Ref, oldest uint64) *boardpb.Result {
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: ref.Key, Got: ref.Number, Version: oldest,
		Message: fmt.Sprintf("version %d of %s is no longer kept; the oldest that is: %d", ref.Number, ref.Key, oldest)},
		hint.New("what cites it is still there: {trace} of a newer version"))
}

func mayInvalidate(a *boardpb.Actor, e *boardpb.Entry) bool {
	return state.Principal(a) == e.Author || orchestrates(a) ||
		state.HasRole(a, boardpb.Role_ROLE_SUPERVISOR) || state.HasRole(a, boardpb.Role_ROLE_OPERATOR)
}

// marksApply tells whether an answer may have to ask its node for marks; see Result.needs_marks.
func marksApply(x *state.Txn) bool { return x.HasInvalidations() && !answersLackMarks(x) }
