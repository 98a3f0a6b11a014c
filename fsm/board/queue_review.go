package board

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker can put its item under review, for example to run a check before it accepts a result. While the review lasts, a
// completion does not end the lease: it only stores the proposed result, which is called an offer. The review's notes and the
// files of failed attempts are kept for the next attempt.
// This file also has pointers. A pointer is a small named value that changes by compare-and-swap.

// constant: the operations review and move_pointer. Like a heartbeat, they take no rev and leave no event.
var (
	reviewOp = keyOp(operation[*boardpb.Review]{level: state.Level4, role: writers, surface: leaseSurface, flags: says,
		checkWith: checkReview, apply: review, usesLevel5: reviewUsesLevel5})
	movePointerOp = newOp(operation[*boardpb.MovePointer]{level: state.Level4, role: writers, surface: leaseSurface, flags: says,
		check: checkMovePointer, apply: movePointer})
)

// The values of Result.Field in the refusals of these two operations.
const (
	fieldAttempt = "attempt"
	fieldPointer = "pointer"
)

func reviewUsesLevel5(o *boardpb.Review) bool {
	return len(o.GetFailedFiles())+len(o.GetCarriedFiles()) > 0 || o.GetRefundIfLost()
}

func checkReview(c *boardpb.Command, o *boardpb.Review) *boardpb.Result {
	switch onlyNotes := o.Step == boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED; {
	case o.Step < 0 || o.Step > boardpb.ReviewStep_REVIEW_STEP_END:
		return bad("step", "%d is not known; give begin, resume or end", o.Step)
	case onlyNotes && len(o.Note) == 0 && len(o.FailedFiles) == 0:
		return bad("note", "give a step, a note or both")
	case !onlyNotes && c.Loop == "":
		return bad("loop", "a step of a review needs the loop that holds the item")
	case len(o.CarriedFiles) > 0 && o.Step != boardpb.ReviewStep_REVIEW_STEP_BEGIN:
		return bad("carried_files", "give them with the step begin")
	case o.RefundIfLost && o.Step != boardpb.ReviewStep_REVIEW_STEP_RESUME:
		return bad("refund_if_lost", "give it with the step resume")
	}
	return firstBad(checkSmallValue("note", o.Note, limits.MaxReviewNoteBytes), checkAttachments(o.FailedFiles), checkAttachments(o.CarriedFiles))
}

func checkMovePointer(o *boardpb.MovePointer) *boardpb.Result {
	if o.Name == "" {
		return bad("name", "give the pointer a name")
	}
	return firstBad(checkText("name", o.Name, limits.MaxPointerNameBytes),
		checkSmallValue("from", o.From, limits.MaxPointerBytes), checkSmallValue("to", o.To, limits.MaxPointerBytes))
}

// checkSmallValue is for a value that may be left out, and whose limit no setting raises.
func checkSmallValue(field string, v []byte, most int) *boardpb.Result {
	switch {
	case len(v) == 0:
		return nil
	case len(v) > most:
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: field, Got: uint64(len(v)), Limit: uint64(most),
			Message: fmt.Sprintf("%s: %d bytes, at most %d", field, len(v), most), Hint: "shorten it, or store a reference"}
	}
	return checkValue(field, v)
}

// review begins, resumes or ends the review of an item, as o.Step says. With or without a step, it stores the note and the
// files that o brings.
func review(x *state.Txn, o *boardpb.Review) *boardpb.Result {
	if r := mayReview(x, o); r != nil {
		return r
	}
	old := x.ItemReview(o.Key)
	// A command without a step leaves RefundIfLost as it was. A step clears it, unless the step asks for it again.
	keepsRefund := old.GetRefundIfLost() && o.Step == boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED
	v := &boardpb.ItemReview{Key: o.Key, Generation: old.GetGeneration(), Offer: old.GetOffer(), Notes: old.GetNotes(),
		Failed: old.GetFailed(), CarriedFiles: old.GetCarriedFiles(), CancelledAfter: old.GetCancelledAfter(),
		RefundIfLost: o.RefundIfLost || keepsRefund}
	carried := write{key: o.Key, files: o.CarriedFiles, hadFiles: old.GetCarriedFiles()}
	if r := cmp.Or(admitFiles(x, &write{key: o.Key, files: o.FailedFiles}), admitFiles(x, &carried)); r != nil {
		return r
	}
	if len(o.FailedFiles) > 0 && o.Generation >= v.Failed.GetGeneration() { // a slow upload must not replace newer files
		v.Failed = &boardpb.FailedFiles{Generation: o.Generation, Attachments: withoutTickets(o.FailedFiles)}
	}
	switch o.Step {
	case boardpb.ReviewStep_REVIEW_STEP_BEGIN:
		v.Generation = o.Generation
		v.Offer = nil
		v.CarriedFiles = withoutTickets(o.CarriedFiles)
	case boardpb.ReviewStep_REVIEW_STEP_RESUME:
		v.Generation = o.Generation
		noteRepeatedStep(x, x.Lease(o.Key), v.Offer.GetRepeatedStep(), nil)
	case boardpb.ReviewStep_REVIEW_STEP_END:
		v.Generation, v.Offer, v.CarriedFiles = 0, nil, nil
	}
	if len(o.Note) > 0 { // an attempt has one note, and the newest attempt's note comes first
		v.Notes = slices.DeleteFunc(slices.Clone(v.Notes), func(n *boardpb.ReviewNote) bool { return n.Generation == o.Generation })
		v.Notes = append(v.Notes, &boardpb.ReviewNote{Generation: o.Generation, Note: bytes.Clone(o.Note), WallMs: x.Wall()})
		slices.SortFunc(v.Notes, func(a, b *boardpb.ReviewNote) int { return cmp.Compare(b.Generation, a.Generation) })
	}
	x.PutItemReview(v)
	// The memory budget has a reserve that lets running jobs finish. An attempt that still holds its item may use all of it. An
	// attempt that has ended may use only half, and leaves the rest to those that can still finish.
	fits := x.FitsHalfTheReserve
	if l := x.Lease(o.Key); l.State == held && l.Generation == o.Generation {
		fits = x.FitsBudgetReserve
	}
	return cmp.Or(checkGrowth(x, o.Key, fits), &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation})
}

// lostBetweenJobs tells whether a lease is lost while no job runs, as when finished work only waits to be merged. That is
// no fault of the item, so the attempt should not count.
func lostBetweenJobs(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) bool {
	if cause != boardpb.EndedBy_ENDED_BY_EXPIRED && cause != boardpb.EndedBy_ENDED_BY_LOOP_CLOSED {
		return false
	}
	v := x.ItemReview(l.Key)
	asksForRefund := v.GetRefundIfLost() && v.Generation == l.Generation
	// To refund an attempt is to take it off the item's count. An unconfirmed grant, which went to a waiting claim whose caller
	// never answered, is left out here because it is refunded anyway.
	return asksForRefund && l.Attempts > 0 && !isUnconfirmed(l)
}

// mayReview returns a refusal or nil. A step of a review needs the current lease. A note or files without a step may also come
// from the owner of an attempt that has ended, and a note alone from an administrator.
func mayReview(x *state.Txn, o *boardpb.Review) *boardpb.Result {
	if o.Step != boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED {
		return OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
	}
	switch p := attempts.Find(x.Lease(o.Key), o.Generation); {
	case p == nil:
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: fieldAttempt, Key: o.Key, YourGeneration: o.Generation}
	case p.Owner != Caller(x) && !correctsNote(x, o, p):
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: fieldAttempt, Key: o.Key, YourGeneration: o.Generation, Holder: p.Owner}
	}
	return nil
}

// correctsNote tells whether an orchestrator or an operator only replaces the note of an attempt that has ended. Whoever manages a
// branch must be able to do that, because a note goes on naming commits and refs after they are gone.
func correctsNote(x *state.Txn, o *boardpb.Review, p *boardpb.Previous) bool {
	actor := x.Command().Actor
	isAdmin := state.HasRole(actor, boardpb.Role_ROLE_ORCHESTRATOR) || state.HasRole(actor, boardpb.Role_ROLE_OPERATOR)
	hasOnlyNote := len(o.Note) > 0 && len(o.FailedFiles)+len(o.CarriedFiles) == 0 && !o.RefundIfLost
	hasEnded := p.EndedBy != boardpb.EndedBy_ENDED_BY_UNSPECIFIED
	return isAdmin && hasOnlyNote && hasEnded && !onlyOwnersWriteNotes(x)
}

// checkGrowth refuses this Txn's changes to reviews and pointers if they increase the memory in use, and fits says that there
// is no room for that.
func checkGrowth(x *state.Txn, key string, fits func(need uint64) bool) *boardpb.Result {
	if x.ReviewGrowth() > 0 && !fits(0) {
		return overBudget(x.Cluster(), key, x.Shortage(0))
	}
	return nil
}

// offer takes over from Complete if the item is under review. It stores the result as an offer, and renews the lease.
func offer(x *state.Txn, o *boardpb.Complete, v *boardpb.ItemReview) *boardpb.Result {
	v = &boardpb.ItemReview{Key: v.Key, Generation: v.Generation, Notes: v.Notes, Failed: v.Failed, CarriedFiles: v.CarriedFiles,
		RefundIfLost: v.RefundIfLost, CancelledAfter: v.CancelledAfter}
	x.PutItemReview(v) // drop the previous offer first, so that the new one can use its room
	if resultOf(o) != nil {
		const onlyCheck = true // the result is not stored yet, but it must be one that could be stored
		if r := storeResult(x, o, onlyCheck); r != nil {
			return r
		}
	}
	cites, _ := resolveCites(x, o.Cites) // storeResult has checked them
	v.Offer = &boardpb.Offer{Worker: Caller(x), Result: bytes.Clone(o.Result), ResultsKey: strings.Clone(o.ResultsKey), Cites: cites,
		Attachments: withoutTickets(o.Attachments), RepeatedStep: strings.Clone(x.Lease(o.Key).RepeatedStep)}
	if r := checkGrowth(x, o.Key, x.FitsBudgetReserve); r != nil {
		return r
	}
	renew(x, x.Lease(o.Key), nil)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation, Field: boardpb.FieldOffered}
}

func movePointer(x *state.Txn, o *boardpb.MovePointer) *boardpb.Result {
	if old := x.Pointer(o.Name); !bytes.Equal(old.GetValue(), o.From) {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: fieldPointer, Author: old.GetAuthor()}
	}
	x.PutPointer(&boardpb.Pointer{Name: o.Name, Value: bytes.Clone(o.To), Author: Caller(x), WallMs: x.Wall()})
	if n := x.PointerCount(); n > limits.MaxPointers {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: fieldPointer, Got: uint64(n), Limit: limits.MaxPointers}
	}
	fits := x.FitsBudget
	if worksOnItem(x) {
		fits = x.FitsBudgetReserve
	}
	return cmp.Or(checkGrowth(x, "", fits), &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK})
}

// isOfReview tells whether a refusal comes from this file. It looks at the code too, because in other refusals the Field
// may be a name that a user has chosen.
func isOfReview(r *boardpb.Result) bool {
	switch r.Field {
	case fieldAttempt:
		return r.Key != "" && (r.Code == boardpb.Code_CODE_NOT_FOUND || r.Code == boardpb.Code_CODE_FORBIDDEN)
	case fieldPointer:
		return r.Code == boardpb.Code_CODE_BAD_REQUEST || r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT
	}
	return false
}

func explainReview(r *boardpb.Result) (message, hint string) {
	switch {
	case r.Code == boardpb.Code_CODE_NOT_FOUND:
		return fmt.Sprintf("%s lists no attempt with generation %d", r.Key, r.YourGeneration), "{why $key} shows its attempts"
	case r.Code == boardpb.Code_CODE_FORBIDDEN:
		return fmt.Sprintf("generation %d of %s is an attempt of %s", r.YourGeneration, r.Key, r.Holder), "use the name that claimed the item"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST:
		return fmt.Sprintf("the board has %d pointers, which is the limit", r.Limit), "remove one that is no longer needed"
	case r.Author == "":
		return "the pointer does not exist, and you named a value that it must have", "name no value in order to create it"
	}
	return fmt.Sprintf("the pointer is not where you expected it; %s moved it last", r.Author), "read it, and move it from the value that it has"
}
