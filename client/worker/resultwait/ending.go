package resultwait

import (
	"cmp"
	"fmt"

	"raftboard/client"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

const noReason = "no reason was given"

// hasEnded tells whether the wait is over, because the item is done, parked, cancelled or outdated, or does not exist.
func hasEnded(item *wirepb.ItemResult) bool {
	switch item.GetStatus() {
	case boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_PARKED, boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		return true
	}
	return item == nil || item.Standing != ""
}

func (w *waiter) refusal(code boardpb.Code, field, message string, advice *boardpb.Wording) *client.Error {
	return &client.Error{Result: hint.Set(&boardpb.Result{Code: code, Key: w.key, Field: field, Message: message}, advice)}
}

// failureOf says why an item that has ended has no result for the caller, or is nil.
func (w *waiter) failureOf(item *wirepb.ItemResult) error {
	switch {
	case item == nil:
		return w.refusal(boardpb.Code_CODE_NOT_FOUND, "key", "there is no item "+w.key+"; it was never posted, or has been removed",
			hint.New("{claims} shows the queue"))
	case item.Status != boardpb.ItemStatus_ITEM_STATUS_DONE && item.Standing != "":
		failure := w.refusal(boardpb.Code_CODE_WRONG_STATE, item.Standing, fmt.Sprintf("%s is %s: %s", w.key, item.Standing, item.Reason), item.Remedy)
		failure.Result.Reason = item.Reason
		if item.Moot { // neither a retry nor accepting it helps
			failure.Result.Field = "moot"
		} else if item.NeedsNewInput { // a retry alone does not help
			failure.Result.Field = "input_withdrawn"
		}
		return failure
	case item.Status != boardpb.ItemStatus_ITEM_STATUS_DONE:
		return w.setAside(item)
	case item.ResultWithheld:
		return w.refusal(boardpb.Code_CODE_FORBIDDEN, "result", w.key+" is done, but your token does not reach its result in "+item.ResultRef,
			hint.New("ask an operator for a token that covers that key"))
	case item.ResultGone:
		return w.refusal(boardpb.Code_CODE_COMPACTED, "result", w.key+" is done, but the board no longer has its result "+item.ResultRef,
			hint.New("run it again: {retry-done $key}", w.key))
	}
	return nil
}

// setAside is the error for an item that is parked or cancelled.
func (w *waiter) setAside(item *wirepb.ItemResult) error {
	status, reason := item.Status, item.Reason
	message := fmt.Sprintf("%s is %s: %s", w.key, status.Word(), cmp.Or(reason, noReason))
	failure := w.refusal(boardpb.Code_CODE_WRONG_STATE, status.Word(), message, cmp.Or(item.Remedy, howToRetry(w.key, status)))
	failure.Result.Reason = reason
	return failure
}

func howToRetry(key string, status boardpb.ItemStatus) *boardpb.Wording {
	if status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED {
		return hint.New("to run it after all: {retry-cancelled $key}", key)
	}
	return hint.New("see its attempts: {why $key}; try it again: {retry $key}", key)
}

// afterRemoval handles an item that was removed before it was read. It returns the result if the watch has seen it.
func (w *waiter) afterRemoval() (*wirepb.ItemResult, error) {
	ended, written := w.history.ended, w.history.written
	if w.history.removed.GetReason() == "erased" {
		return nil, w.refusal(boardpb.Code_CODE_NOT_FOUND, "removed", w.key+" was erased, with its result", hint.New("ask an operator before you post it again"))
	}
	if ended.GetKind() != boardpb.Kind_KIND_COMPLETE {
		message := fmt.Sprintf("%s was %s, and has no result", w.key, cmp.Or(w.history.removed.Reason, "deleted"))
		if ended.GetReason() != "" {
			message += "; before that: " + ended.Reason
		}
		return nil, w.refusal(boardpb.Code_CODE_NOT_FOUND, "removed", message, hint.New("post it again"))
	}
	// The last value that the watch saw is the result only if the completion wrote it.
	if written.Rev != ended.Rev || written.Entry.Version != ended.Version {
		return nil, w.refusal(boardpb.Code_CODE_NOT_FOUND, "removed", w.key+" was done, but keep_done, keep_ms, a purge or a delete removed it before its result could be read",
			hint.New("to keep results for a time, set keep_done_ms in place of a small keep_done: {board-settings}"))
	}
	return &wirepb.ItemResult{Key: w.key, Status: boardpb.ItemStatus_ITEM_STATUS_DONE, InputGone: true,
		Result: written.Entry.Value, ResultRef: fmt.Sprintf("%s@%d", w.key, ended.Version), ResultMark: written.Mark, Attachments: written.Entry.Attachments,
		Worker: ended.Holder, Generation: ended.Generation, DoneWallMs: ended.WallMs}, nil
}

// Warnings has a sentence for each reason to doubt a result.
func Warnings(item *wirepb.ItemResult) (warnings []string) {
	notes := &boardpb.InputNotes{}
	if item.ResultMark != nil { // it usually repeats the mark of the input
		warnings = append(warnings, "the result "+marktext.Sentence(item.ResultMark))
	} else if item.InputMark != nil {
		notes.Marks = append(notes.Marks, item.InputMark)
	}
	warnings = append(warnings, marktext.InputWarnings(notes)...)
	return append(warnings, marktext.RowWarnings(item)...)
}
