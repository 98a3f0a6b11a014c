package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// Answer completes an item that is assigned to the caller, such as a question that a job waits for. The value is JSON.
// One commit claims and completes the item, so a refusal leaves it as it was. Giving the same answer again changes
// nothing, and sets Result.Replayed.
//
// A key can be asked again with another question, so give the ref of the one that was read, as in claims/ok@1. A bare key is
// refused unless the board knows that it has never asked anything else.
// If the job that asked is not going to use the answer, as when it is parked or past its timeout, Result.Message says so.
//
// The error is ErrForbidden if the item is for somebody else, and ErrNotReady if it cannot be claimed now. It is ErrWrongState
// if the item has another answer, is for nobody, or has changed, and for such a bare key.
func (b *Board) Answer(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	if !json.Valid(value) {
		return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Key: key, Field: "value",
			Message: "the answer is not JSON", Hint: `give a value such as true or "yes"`}}
	}
	actor, err := b.c.Cluster().WhoAmI(ctx)
	if err != nil {
		return nil, err
	}
	key, seenVersion, hasVersion := strings.Cut(key, "@")
	a := ownAnswer{b, key, cmp.Or(actor.GetActingFor(), actor.GetPrincipal()), value}
	item, version, err := a.readItem(ctx)
	if err != nil {
		return nil, err
	}
	if hasVersion && seenVersion != strconv.FormatUint(item.PostedVersion, 10) {
		return nil, a.changed()
	}
	waits, _, err := b.Waits(ctx, &wirepb.WaitsQuery{Key: key, Limit: 1}, ReadOptions{})
	if err != nil {
		return nil, err
	}
	// No version comes before 1, which is all that a cluster below feature level 7 can tell.
	isOnlyQuestion := item.PostedVersion == 1 || waits.AskedOnce
	if !hasVersion && !isOnlyQuestion {
		return nil, a.needsVersion(item)
	}
	if item.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE {
		return a.compareWithStored(ctx)
	}
	// give needs the generation that its claim will get, which is usually the next one.
	res, err := a.give(ctx, item, version, item.Generation+1)
	// After a restore or a fork, that guess may be wrong. The refusal then tells the right generation.
	if CodeOf(err) == boardpb.Code_CODE_STALE_LEASE {
		res, err = a.give(ctx, item, version, resultOf(err).Generation)
	}
	if errors.Is(err, ErrDone) || errors.Is(err, ErrConflict) {
		return a.afterRace(ctx, item)
	}
	if unawaited := waits.Unawaited; err == nil && unawaited != nil {
		res.Field, res.Message, res.Hint, res.HintWording = unawaited.Field, unawaited.Message, unawaited.Hint, unawaited.HintWording
	}
	return res, err
}

// ownAnswer is one call of Answer.
type ownAnswer struct {
	b           *Board
	key, caller string
	value       []byte
}

func (a ownAnswer) refuse(code boardpb.Code, field, message string, advice *boardpb.Wording) error {
	return &Error{Result: hint.Set(&boardpb.Result{Code: code, Key: a.key, Field: field, Message: message}, advice)}
}

func (a ownAnswer) notFound() error {
	return a.refuse(boardpb.Code_CODE_NOT_FOUND, "key", "there is no item "+a.key+"; it was never posted, or has ended and was removed",
		hint.New("{claims} shows the queue"))
}

func (a ownAnswer) cancelled(item *boardpb.Lease) error {
	res := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: a.key, Generation: item.Generation, Field: boardpb.FieldCancelled,
		Reason: item.Reason, Message: a.key + " was cancelled, so it needs no answer any more"}
	return &Error{Result: hint.Set(res, hint.New("{why $key} says who cancelled it, and why", a.key))}
}

func (a ownAnswer) changed() error {
	return a.refuse(boardpb.Code_CODE_WRONG_STATE, "changed", "the question "+a.key+" has changed since it was read",
		hint.New("read it again: {get $key}", a.key))
}

func (a ownAnswer) needsVersion(item *boardpb.Lease) error {
	ref := fmt.Sprintf("%s@%d", a.key, item.PostedVersion)
	return a.refuse(boardpb.Code_CODE_WRONG_STATE, "bare_key", a.key+" may have asked something else when you read it; its question is now "+ref,
		hint.New("read it: {get $key}; then answer that version: {answer $key}", ref))
}

// afterRace handles an item that has changed during the call. The parameter read is the item as it was before. If the same question
// is done now, a repeat of this call may have answered it, so the stored answer decides.
func (a ownAnswer) afterRace(ctx context.Context, read *boardpb.Lease) (*boardpb.Result, error) {
	item, _, err := a.readItem(ctx)
	if err != nil {
		return nil, err
	}
	if item.Status() != boardpb.ItemStatus_ITEM_STATUS_DONE || item.PostedVersion != read.PostedVersion {
		return nil, a.changed()
	}
	return a.compareWithStored(ctx)
}

// readItem returns the item and the version of its key.
func (a ownAnswer) readItem(ctx context.Context) (*boardpb.Lease, uint64, error) {
	got, _, err := a.b.Get(ctx, a.key, ReadOptions{})
	isMissing := errors.Is(err, ErrNotFound) && resultOf(err).Key == a.key
	if err != nil && !isMissing {
		return nil, 0, err
	}
	return got.GetLease(), got.GetEntry().GetVersion(), a.checkItem(got.GetLease())
}

// checkItem refuses an item that is not the caller's to answer.
func (a ownAnswer) checkItem(item *boardpb.Lease) error {
	switch {
	case !item.GetPosted():
		return a.notFound()
	// A done item passes. The caller compares its answer with the stored one.
	case item.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE:
	case item.Assignee == "" && !item.Question:
		return a.refuse(boardpb.Code_CODE_WRONG_STATE, "unassigned", a.key+" is assigned to nobody, so it is work for a worker and not a question",
			hint.New("check the key; to do that work yourself, claim the item and complete it"))
	case item.Cancelled:
		return a.cancelled(item)
	case item.FirstAssignee != "" && item.FirstAssignee != item.Assignee:
		return a.refuse(boardpb.Code_CODE_FORBIDDEN, "for",
			fmt.Sprintf("%s is now for %s, but only the answer of %s counts, who was asked first", a.key, cmp.Or(item.Assignee, "nobody"), item.FirstAssignee),
			hint.New("assign it back: {assign $key $name}; or let the job ask again", a.key, item.FirstAssignee))
	case item.Assignee != a.caller:
		return a.refuse(boardpb.Code_CODE_FORBIDDEN, "for", fmt.Sprintf("%s is for %s, and you are %s", a.key, item.Assignee, a.caller),
			hint.New("ask that person to answer it"))
	}
	return nil
}

// give claims and completes the item in one transaction. The completion must name the generation that the claim is going to get.
func (a ownAnswer) give(ctx context.Context, item *boardpb.Lease, version, generation uint64) (res *boardpb.Result, err error) {
	unchanged := &boardpb.Guard{Test: &boardpb.Guard_Version{Version: &boardpb.VersionIs{Key: a.key, Version: version}}}
	txn := &boardpb.Txn{Guards: []*boardpb.Guard{unchanged}, Ops: []*boardpb.TxnOp{
		{Op: &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: a.key, Takeover: true}}},
		{Op: &boardpb.TxnOp_Complete{Complete: &boardpb.Complete{Key: a.key, Generation: generation, Result: a.value}}},
	}}
	err = a.b.withLoop(ctx, "answer", func(ctx context.Context, loop *Loop) (err error) {
		res, err = loop.Do(ctx, &boardpb.Command{TakesAttachments: item.HasAttachments, Op: &boardpb.Command_Txn{Txn: txn}})
		return err
	})
	if refused, is := errors.AsType[*Error](err); is {
		// FailedOp points into the transaction, which the caller of Answer knows nothing of.
		refused.Result.FailedOp = nil
	}
	if err != nil {
		return nil, err
	}
	done := res.Results[1]
	done.Rev = res.Rev
	return done, nil
}

// compareWithStored handles an item that is already answered. It succeeds if the caller gave the same answer before, and refuses
// otherwise.
func (a ownAnswer) compareWithStored(ctx context.Context) (*boardpb.Result, error) {
	page, at, err := a.b.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: a.key, Limit: 1, Outdated: true}, ReadOptions{})
	if err != nil {
		return nil, err
	}
	if len(page.Items) == 0 {
		return nil, a.notFound()
	}
	stored := page.Items[0]
	message := a.key + " was already answered by " + stored.Worker
	if stored.Worker == a.caller {
		if leaseinfo.EqualJSON(stored.Result, a.value) {
			_, number, _ := strings.Cut(stored.ResultRef, "@")
			version, _ := strconv.ParseUint(number, 10, 64) // the board has made this ref
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: a.key, Version: version, Rev: at.Rev, ResultRef: stored.ResultRef, Replayed: true}, nil
		}
		message += " with another value"
	}
	return nil, a.refuse(boardpb.Code_CODE_WRONG_STATE, "answered", message+", and that answer stands", hint.New("see it: {get $key}", a.key))
}
