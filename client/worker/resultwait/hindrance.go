package resultwait

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"raftboard/client"
	"raftboard/client/queuetext"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

const (
	fieldRunning = "running"
	fieldStuck   = "stuck"
)

// findHindrance says why an item has no result yet. It returns a result with the outcome timeout, or a refusal if the item is
// stuck, which means that it cannot run until somebody steps in.
func (w *waiter) findHindrance(ctx context.Context, item *wirepb.ItemResult) (found *boardpb.Result) {
	switch item.Status {
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		return w.whyBlocked(ctx, item)
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		found = w.notYet(fieldRunning, item.Worker+" is still working on "+w.key, hint.New("see its output: {logs $key}", w.key))
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		if where := w.whereSuspended(ctx); where != "" {
			return w.notYet("delayed", where, hint.New("see for how long: {why $key}", w.key))
		}
		found = w.notYet("delayed", w.key+" is delayed", hint.New("see for how long: {why $key}", w.key))
	default:
		found = w.whyNotClaimed(ctx)
	}
	if item.Reason != "" {
		found.Message += "; an attempt has failed: " + item.Reason
	}
	return found
}

// whereSuspended names the wait or sleep of the item's job, or is "".
func (w *waiter) whereSuspended(ctx context.Context) string {
	got, _, _ := w.board.Get(ctx, w.key, client.ReadOptions{}) // without an answer, the caller says less
	if got.GetLease().GetWait() == "" {
		return ""
	}
	return "the job of " + w.key + " " + queuetext.Suspended(got.Lease)
}

func (w *waiter) notYet(field, message string, advice *boardpb.Wording) *boardpb.Result {
	return hint.Set(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: w.key, Field: field, Message: message}, advice)
}

func (w *waiter) unreachable() *boardpb.Result {
	return w.notYet("unreachable", "the cluster is down or too busy to say whether "+w.key+" is done", hint.New("see how it is: {status}"))
}

func (w *waiter) whyNotClaimed(ctx context.Context) *boardpb.Result {
	why, _, err := w.board.Why(ctx, w.key, client.ReadOptions{})
	if err != nil {
		return w.unreachable()
	}
	unserved := "no worker serves " + w.key
	for _, row := range why.Rows {
		switch row.What {
		case "held", "done": // since the last look
			return w.notYet(fieldRunning, row.Who+" has just taken "+w.key, hint.New("see its output: {logs $key}", w.key))
		case "paused", "limited", "budget":
			return w.notYet("held_back", w.key+" cannot start: "+row.About, cmp.Or(row.CommandWording, hint.New("{queue-list}")))
		case "disk", "finished":
			unserved += ": " + row.About
		case "full":
			unserved += "; " + row.About
		case "unserved":
			return w.notYet("unserved", unserved, hint.New("start one: {work $pattern -- CMD}", queueOf(w.key)))
		}
	}
	message := w.key + " is ready, but no worker has taken it yet"
	if w.opts.InJob {
		message += "; this job keeps its own slot while it waits, so the item needs another slot or another worker"
	}
	return w.notYet("busy", message, hint.New("see why: {why $key}", w.key))
}

func queueOf(key string) string {
	if queue, _ := path.Split(key); queue != "" {
		return queue + "*"
	}
	return key
}

func (w *waiter) whyBlocked(ctx context.Context, item *wirepb.ItemResult) *boardpb.Result {
	queue, _, err := w.board.Queue(ctx, w.key, client.ReadOptions{})
	if err != nil {
		return w.unreachable()
	}
	advice := hint.New("see what it needs: {why $key}", w.key)
	where := w.whereSuspended(ctx)
	if queue.Stuck == 0 {
		if where != "" {
			return w.notYet("blocked", where, hint.New("see for what: {why $key}", w.key))
		}
		return w.notYet("blocked", w.key+" waits for "+cmp.Or(strings.Join(item.BlockedBy, ", "), "other items"), advice)
	}
	reason := "it waits in vain for an item that your token does not reach"
	if len(queue.Parked) > 0 {
		cause := queue.Parked[0]
		switch {
		case marktext.Standing(cause) != "":
			reason = fmt.Sprintf("%s is %s: %s", cause.Key, marktext.Standing(cause), marktext.Cause(cause))
			advice = marktext.Remedy(cause)
		case cause.Status() == boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
			reason = cause.Key + " comes after a pattern that no item has matched"
		default:
			reason = fmt.Sprintf("its prerequisite %s is %s: %s", cause.Key, cause.Status().Word(), cmp.Or(cause.Reason, noReason))
			advice = howToRetry(cause.Key, cause.Status())
		}
	}
	subject := w.key
	if where != "" {
		subject = where + " for an item that"
	}
	stuck := w.refusal(boardpb.Code_CODE_WRONG_STATE, fieldStuck, subject+" cannot run, because "+reason, advice).Result
	stuck.Reason = reason
	return stuck
}
