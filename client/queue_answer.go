package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
	wirepb "raftboard/transport/pb"
)

// Answer completes an item that is assigned to the caller, such as a question that a job waits for. The value is JSON.
// One commit claims and completes the item, so a refusal leaves it as it was. Giving the same answer again changes
// nothing, and sets Result.Replayed.
//
// If the job that asked is parked, cancelled or past its timeout, the answer is stored, and Result.Message and Hint say so.
//
// The error is ErrForbidden if the item is for somebody else, and ErrNotReady if it cannot be claimed now. It is ErrWrongState
// if the item has another answer or is for nobody, or if the job that asked has ended or started afresh.
func (b *Board) Answer(ctx context.Context, key string, value []byte) (*boardpb.Result, error) {
	if !json.Valid(value) {
		return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Key: key, Field: "value",
			Message: "the answer is not JSON", Hint: `give a value such as true or "yes"`}}
	}
	actor, err := b.c.Cluster().WhoAmI(ctx)
	if err != nil {
		return nil, err
	}
	a := ownAnswer{b, key, cmp.Or(actor.GetActingFor(), actor.GetPrincipal()), value}
	item, err := a.readItem(ctx)
	if err != nil {
		return nil, err
	}
	if item.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE {
		return a.compareWithStored(ctx)
	}
	unawaited, err := a.readUnawaited(ctx)
	if err != nil {
		return nil, err
	}
	res, err := a.give(ctx, item, item.Generation+1)
	if CodeOf(err) == boardpb.Code_CODE_STALE_LEASE { // generations jump after a restore or a fork
		res, err = a.give(ctx, item, resultOf(err).Generation)
	}
	if errors.Is(err, ErrDone) { // a copy of this call may have been quicker
		return a.compareWithStored(ctx)
	}
	if err == nil && unawaited != nil {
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

// readItem refuses an item that is not the caller's to answer.
func (a ownAnswer) readItem(ctx context.Context) (*boardpb.Lease, error) {
	got, _, err := a.b.Get(ctx, a.key, ReadOptions{})
	item := got.GetLease()
	switch {
	case err != nil && (!errors.Is(err, ErrNotFound) || resultOf(err).Key != a.key):
		return nil, err
	case !item.GetPosted():
		return nil, a.notFound()
	case item.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE:
	case item.Assignee == "":
		return nil, a.refuse(boardpb.Code_CODE_WRONG_STATE, "unassigned", a.key+" is assigned to nobody, so it is work for a worker and not a question",
			hint.New("check the key; to do that work yourself, claim the item and complete it"))
	case item.Assignee != a.caller:
		return nil, a.refuse(boardpb.Code_CODE_FORBIDDEN, "for", fmt.Sprintf("%s is for %s, and you are %s", a.key, item.Assignee, a.caller),
			hint.New("ask that person to answer it"))
	case item.FirstAssignee != "" && item.FirstAssignee != a.caller:
		return nil, a.refuse(boardpb.Code_CODE_FORBIDDEN, "for", fmt.Sprintf("%s was first posted for %s, and only that person's answer counts", a.key, item.FirstAssignee),
			hint.New("assign it to that person again, or cancel it"))
	}
	return item, nil
}

// readUnawaited says why no job is going to use the answer, or returns nil. It refuses one that no job ever can.
func (a ownAnswer) readUnawaited(ctx context.Context) (*boardpb.Result, error) {
	waits, _, err := a.b.Waits(ctx, &wirepb.WaitsQuery{Key: a.key, Limit: 1}, ReadOptions{})
	if why := waits.GetUnawaited(); why.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		return nil, &Error{Result: why}
	}
	return waits.GetUnawaited(), err
}

func (a ownAnswer) give(ctx context.Context, item *boardpb.Lease, generation uint64) (res *boardpb.Result, err error) {
	txn := &boardpb.Txn{Ops: []*boardpb.TxnOp{
		{Op: &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: a.key, Takeover: true}}},
		{Op: &boardpb.TxnOp_Complete{Complete: &boardpb.Complete{Key: a.key, Generation: generation, Result: a.value}}},
	}}
	err = a.b.withLoop(ctx, "answer", func(ctx context.Context, loop *Loop) (err error) {
		res, err = requireOK(loop.Do(ctx, &boardpb.Command{TakesAttachments: item.HasAttachments, Op: &boardpb.Command_Txn{Txn: txn}}))
		return err
	})
	if refused, is := errors.AsType[*Error](err); is {
		refused.Result.FailedOp = nil // the caller has sent no transaction
	}
	if err != nil {
		return nil, err
	}
	done := res.Results[1]
	done.Rev = res.Rev
	return done, nil
}

// compareWithStored accepts a repeat of the answer that the item has.
func (a ownAnswer) compareWithStored(ctx context.Context) (*boardpb.Result, error) {
	page, at, err := a.b.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: a.key, Limit: 1}, ReadOptions{})
	if err != nil {
		return nil, err
	}
	if len(page.Items) == 0 {
		return nil, a.notFound()
	}
	stored := page.Items[0]
	message := a.key + " was already answered by " + stored.Worker
	if stored.Worker == a.caller {
		if equalJSON(stored.Result, a.value) {
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: a.key, Rev: at.Rev, ResultRef: stored.ResultRef, Replayed: true}, nil
		}
		message += " with another value"
	}
	return nil, a.refuse(boardpb.Code_CODE_WRONG_STATE, "answered", message+", and that answer stands", hint.New("see it: {get $key}", a.key))
}

// equalJSON ignores white space and the order of members.
func equalJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		decoder := json.NewDecoder(bytes.NewReader(text))
		if decoder.UseNumber(); decoder.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
