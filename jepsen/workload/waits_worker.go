package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
	wirepb "raftboard/transport/pb"
)

// waitWorker is a worker of the workload "waits". It runs one job at a time, for parents and children alike.
type waitWorker struct {
	*claimant
	run *waitsRun
}

// turn tries for a parent and then for a child, and tells whether it got either.
func (w *waitWorker) turn(ctx context.Context) bool {
	gotParent := w.attempt(ctx, terms.Parents, w.runParent)
	return w.attempt(ctx, childItems, w.runChild) || gotParent
}

func (w *waitWorker) attempt(ctx context.Context, pattern string, job func(context.Context, *client.Lease)) bool {
	defer w.pause(ctx)
	lease := w.claim(ctx, pattern)
	if lease == nil {
		return false
	}
	defer lease.LetGo()
	w.run.lastGrant.Store(time.Now().UnixMilli())
	job(ctx, lease)
	return true
}

// runParent runs the job from the top, until it is suspended, loses an answer or ends.
func (w *waitWorker) runParent(ctx context.Context, lease *client.Lease) {
	number, _ := strconv.Atoi(string(lease.Value())) // the planner posts only numbers
	f := family(number)                              // the number decides which children the job posts, and how it waits for them
	me := attemptHolder{w.loop, lease.For()}
	// Ask for a sleep in the name of the item's earlier holder, as if that had only been paused. The board must refuse it.
	earlier, _ := w.run.holders.Swap(lease.Key(), me)
	if h, found := earlier.(attemptHolder); found && h.ref.Generation < lease.Generation() {
		w.sendWait(ctx, h, sleepOf("too-late"))
	}
	post := &boardpb.Enqueue{Items: f.children(), Fence: me.ref, Children: true}
	if w.sendAs(ctx, history.Post, me, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}}) == nil {
		return
	}
	if w.dice.IntN(3) == 0 { // some children then end before the wait begins
		w.pause(ctx)
	}
	if !w.sendWait(ctx, me, f.wait()) {
		return
	}
	rows := w.read(ctx, me.ref, f.pageSize())
	if len(rows) < childrenPerParent {
		return
	}
	// Retry a random child, but only once for each parent.
	if _, already := w.run.retried.Swap(lease.Key(), true); !already {
		child := rows[w.dice.IntN(childrenPerParent)]
		w.retry(ctx, child.Key, child.Status)
	}
	if w.sendWait(ctx, me, sleepOf("nap")) {
		w.endParent(ctx, lease)
	}
}

func (w *waitWorker) endParent(ctx context.Context, lease *client.Lease) {
	switch w.dice.IntN(8) {
	case 0: // say nothing, so that the lease expires
	case 1:
		w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
			return lease.Fail(ctx, "the dice said so", 0)
		})
	default:
		complete := func(ctx context.Context) (*boardpb.Result, error) { return lease.Complete(ctx, []byte("true"), "") }
		if w.send(ctx, history.Complete, lease.For(), complete) != nil {
			w.run.open.Add(-1)
		}
	}
}

// runChild ends a child in the status that its input names.
// It gives each attempt a result of its own, so that a result tells which attempt made it.
func (w *waitWorker) runChild(ctx context.Context, lease *client.Lease) {
	fate := strings.Trim(string(lease.Value()), `"`)
	switch fate {
	case terms.Parked:
		w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) { return lease.Park(ctx, "it is bad") })
	case terms.Cancelled:
		const withDependents = false
		cancel := cancelOf(&boardpb.Selection{Keys: []string{lease.Key()}}, withDependents)
		w.sendAs(ctx, history.Cancel, attemptHolder{w.loop, lease.For()}, cancel)
	default:
		result, resultsKey := fmt.Appendf(nil, "%q", history.LeaseName(lease.Key(), lease.Generation())), ""
		if w.dice.IntN(2) == 0 {
			resultsKey = "results/" + w.name + "/" + lease.Key()
		}
		w.send(ctx, history.Complete, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
			return lease.Complete(ctx, result, resultsKey)
		})
	}
	if w.dice.IntN(6) == 0 { // this races with the end of its parent's wait
		w.retry(ctx, lease.Key(), fate)
	}
}

// retry brings back a child, if it has ended in this status. It does so in the name of the parent's job, which therefore keeps an
// answer that it has got. The workload "rework" has the retries of others, which redo the parent.
func (w *waitWorker) retry(ctx context.Context, key, status string) {
	if number, ended := boardpb.ItemStatus_value["ITEM_STATUS_"+strings.ToUpper(status)]; ended {
		retry := retryOf(key, boardpb.ItemStatus(number))
		family, _, _ := strings.Cut(strings.TrimPrefix(key, "children/"), "-")
		retry.UnderItem = "parents/" + family
		w.sendAs(ctx, history.Retry, attemptHolder{w.loop, &boardpb.LeaseRef{Key: key}}, retry)
	}
}

// sendWait sends a wait, and tells whether that is over already, so that the job may go on.
func (w *claimant) sendWait(ctx context.Context, h attemptHolder, wait *boardpb.WaitFor) (isOver bool) {
	wait.Key, wait.Generation = h.ref.Key, h.ref.Generation
	res := w.sendAs(ctx, terms.Wait, h, &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: wait}})
	return res.GetField() == leaseinfo.FieldOver
}

// read reads and records the answer of the wait for the children. It returns no rows if a page could not be read.
func (w *claimant) read(ctx context.Context, ref *boardpb.LeaseRef, pageSize uint32) []terms.WaitRow {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	rec := w.env.Log.Begin(history.Op{Client: w.name, Kind: terms.ReadWait, Board: w.env.Board, Key: ref.Key,
		Args: history.Args{Generation: ref.Generation, Place: childrenWait}})
	answer, err := w.readPages(ctx, ref, pageSize)
	var text []byte
	if err == nil {
		text, err = json.Marshal(answer)
	}
	w.env.Log.End(rec, func(op *history.Op) {
		if err != nil {
			op.Outcome, op.Result.Error = history.Failed, err.Error()
			return
		}
		op.Outcome, op.Result.Answer, op.Result.Value = history.OK, "ok", string(text)
	})
	return answer.Rows
}

func (w *claimant) readPages(ctx context.Context, ref *boardpb.LeaseRef, pageSize uint32) (answer terms.WaitAnswer, _ error) {
	for after := ""; ; {
		page, _, err := w.board.Waits(ctx, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ITEMS, Key: ref.Key, Name: childrenWait,
			Generation: ref.Generation, After: after, Limit: pageSize}, client.ReadOptions{})
		if err != nil {
			return terms.WaitAnswer{}, err
		}
		for _, wait := range page.Waits {
			answer.Failed = answer.Failed || wait.Failure != ""
		}
		for _, item := range page.Items {
			answer.Rows = append(answer.Rows, terms.WaitRow{Key: item.Key, Status: item.Status, Result: string(item.Result), By: item.By})
		}
		after = page.Next
		if after == "" {
			return answer, nil
		}
	}
}
