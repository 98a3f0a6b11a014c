package board

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// This file has the changes to one item that package steer applies to many.

// LeasedSpaces lists the leased namespaces that a pattern meets, or refuses it.
func LeasedSpaces(x *state.Txn, p state.Pattern) ([]*state.Space, *boardpb.Result) {
	return leasedSpaces(x.Schema(), p)
}

// Poster is who posted an item, or "" if the board no longer knows.
func Poster(x *state.Txn, l *boardpb.Lease) string {
	if l.Poster != "" {
		return l.Poster
	}
	return inputHeader(x, l).GetAuthor()
}

// CancelItem withdraws an item that is not done, and ends the lease of its holder.
func CancelItem(x *state.Txn, l *boardpb.Lease, reason string) {
	ev := x.NewEvent()
	ev.Kind, ev.Surface, ev.Key, ev.Generation = boardpb.Kind_KIND_CANCEL, leaseSurface, l.Key, l.Generation
	ev.Cause, ev.Reason = boardpb.EndedBy_ENDED_BY_CANCELLED, reason
	by := "the board"
	if x.Command() != nil {
		by = Caller(x)
	}
	why := Because("cancelled by "+by, reason)
	if l.State == held {
		ev.Holder, ev.To = l.Owner, l.Owner
		if !planted.Bug("M47") { // tests can plant this bug, in which the holder keeps its lease
			endLease(x, l, parked, boardpb.EndedBy_ENDED_BY_CANCELLED, why)
		}
		x.Emit(ev)
		lastLease(x, l.Loop)
		return
	}
	next := x.CloneLease(l)
	next.State, next.Cancelled = parked, true // a cancelled item is stored as a parked one with a flag
	next.EndedBy, next.Reason = boardpb.EndedBy_ENDED_BY_CANCELLED, why
	next.FreeTMs = 0 // this ends any delay
	next.EndedTMs, next.EndedWallMs, next.Rev = x.T(), x.Wall(), x.Rev()
	x.PutLease(next)
	// Nobody holds the item, so no attempt ends as cancelled. The item's review record notes the cancellation instead.
	// If the item is retried, that note tells the next attempt to start afresh.
	if v := x.ItemReview(l.Key); v != nil && !cancelLeavesReview(x) {
		x.PutItemReview(&boardpb.ItemReview{Key: v.Key, Notes: v.Notes, Failed: v.Failed, CancelledAfter: l.Generation})
	}
	x.Emit(ev)
}

// Because joins the board's own words and the reason that a caller gave, and cuts them to the size of a reason.
func Because(ours, said string) string {
	if said != "" {
		ours += ": " + said
	}
	if len(ours) > state.MaxText {
		return strings.ToValidUTF8(ours[:state.MaxText], "")
	}
	return ours
}

// EditInput stores a new input for an item that nobody holds. If value or files is nil, that part stays as it is. It returns a
// copy of the item's record that points to the new input, for the caller to store, and tells whether that differs from the old one.
func EditInput(x *state.Txn, l *boardpb.Lease, value []byte, files *boardpb.AttachmentList) (_ *boardpb.Lease, differs bool, _ *boardpb.Result) {
	if r := mayPost(x, l.Key); r != nil {
		return nil, false, r
	}
	old := inputOf(x, l)
	w, r := editedInput(x, l.Key, old, value, files)
	if r != nil {
		return nil, false, r
	}
	next, r := storeInput(x, l, w)
	return next, !isInput(old, w.value, w.files), r
}

// storeInput stores w as the new input of an item that nobody holds, and returns a copy of the record as EditInput does.
func storeInput(x *state.Txn, l *boardpb.Lease, w write) (*boardpb.Lease, *boardpb.Result) {
	poster := Poster(x, l)
	replaced := inputOf(x, l)
	replacedVersion := state.PostedVersion(l, x.Key(l.Key))
	differs := !isInput(replaced, w.value, w.files)
	r := store(x, x.Space(l.Key), w, nil, false) // the write is under no lease, and posts no item
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return nil, r
	}
	next := x.CloneLease(x.Lease(l.Key))
	next.HasAttachments = len(w.files) > 0
	next.PostedVersion = r.Version
	// The author of the input normally counts as the poster. So Poster is set only if somebody else has written the new input.
	next.Poster = ""
	if poster != Caller(x) {
		next.Poster = poster
	}
	if differs && !editsLeaveEarlierWork(x) {
		pairWithInput(next, refOf(l.Key, replacedVersion))
		x.ForgetSteps(next)
	}
	// An item that a trigger has posted becomes an ordinary item once its value is replaced.
	if w.copyOf == nil && next.Lineage != nil {
		lineage.Change(next, func(v *boardpb.Lineage) { v.Event, v.CauseItem, v.CauseGeneration = 0, "", 0 })
	}
	if differs && next.Lineage.GetOutdatedJob() != "" { // the input no longer comes from its job's work
		lineage.Change(next, func(v *boardpb.Lineage) { v.OutdatedJob = "" })
	}
	if was := next.Lineage.GetWithdrawn(); was != 0 && was != boardpb.Lineage_WITHDRAWN_RESULT && w.copyOf == nil {
		lineage.Change(next, func(v *boardpb.Lineage) { v.Withdrawn = 0 })
	}
	// A restore from a backup counts DelayMs from the time at which the input was written. The new input is written now, so
	// take off the time that has already passed.
	if replaced != nil {
		next.DelayMs = max(0, next.DelayMs-max(0, x.Wall()-replaced.WallMs))
	}
	return next, nil
}

// DelayItem delays a free item for ms from now on, or ends its delay if ms is 0. l must be a copy of the item's record.
func DelayItem(x *state.Txn, l *boardpb.Lease, ms int64) {
	l.Retries = attempts.RetriesAfterCutPause(l, x.T())
	// If the item's job is suspended in a wait, the end of the delay (FreeTMs) is that wait's timeout. An ms of 0 must end the wait
	// too. So a wait that had no timeout gets one that is due at once.
	needsTimeout := l.Wait != "" && l.FreeTMs == 0
	l.FreeTMs, l.DelayMs = 0, 0
	if ms == 0 && !needsTimeout {
		return
	}
	l.FreeTMs = x.T() + ms
	// A restore from a backup counts DelayMs from the time at which the input was written.
	if input := inputHeader(x, l); input != nil {
		l.DelayMs = ms + max(0, x.Wall()-input.WallMs)
	}
}

// CheckWaitsExist checks what an item is to wait for. It refuses a key in needs or after that is no item, a pattern in after
// that can match no item, and an entry for which too many items wait already.
func CheckWaitsExist(x *state.Txn, needs, after []string) *boardpb.Result {
	for _, key := range needs {
		switch need := x.Lease(key); {
		case !need.GetPosted():
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Field: fieldNeeds}
		case need.Dependents >= state.MaxDependents:
			return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: key, Field: fieldNeeded, Got: uint64(need.Dependents), Limit: state.MaxDependents}
		}
	}
	for _, entry := range after {
		p, _ := state.ParsePattern(entry) // checked before
		if _, r := leasedSpaces(x.Schema(), p); r != nil {
			return r
		}
		if p.Literal() && !x.Lease(entry).GetPosted() {
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: entry, Field: fieldAfter}
		}
		if n := x.FollowerCount(entry); n >= state.MaxDependents {
			return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: entry, Field: fieldAfter, Got: uint64(n), Limit: state.MaxDependents}
		}
	}
	return nil
}

// RefuseCycle returns the refusal for a cycle of items, each of which waits for the next. It returns nil if cycle is nil.
func RefuseCycle(cycle []string) *boardpb.Result {
	if cycle == nil {
		return nil
	}
	r := &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: fieldCycle, Key: cycle[0], Got: uint64(len(cycle))}
	r.Missing = slices.Clone(cycle[:min(len(cycle), namedInText)])
	return r
}

// WrongStatus returns the refusal for a change that the item's status does not allow.
func WrongStatus(l *boardpb.Lease) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: l.Status().Word(), Generation: l.Generation, Holder: l.Owner}
}

// NotPoster refuses to change somebody else's item.
func NotPoster(x *state.Txn, l *boardpb.Lease) *boardpb.Result {
	if !l.Posted { // the key was only claimed, so it has no poster to name
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: l.Key, Field: queueAdmins.name}
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: l.Key, Field: fieldPoster, Holder: cmp.Or(Poster(x, l), "somebody else")}
}

// ForgetChildren runs when a caller makes a job start afresh. If a descendant of the job is that caller, as a reviewer is, it goes on
// to give its verdict. The children that an entry of spared matches stay too.
func ForgetChildren(x *state.Txn, job *boardpb.Lease, spared ...string) {
	if !x.HasChildren(job) {
		return
	}
	if own := OriginOfWork(x).Item; own != "" {
		spared = append(slices.Clone(spared), strings.Clone(own))
	}
	x.ForgetChildren(job, spared...)
}
