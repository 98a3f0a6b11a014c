package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// In the workload "rework", a parent stores a step, waits for two children, and stores a second step that is made from their
// results. A person then corrects the second child. This file has both sides.

// correction is what a person does about the second child of a parent.
type correction int

const (
	resultSentBack  correction = iota
	failureMended              // the child is parked, and so is the parent
	gapMended                  // the child is parked, and the parent goes on without its result
	answerCorrected            // the child is a question
	corrections
)

// These are the moments at which a person corrects a child. The first round takes the first, so that every run redoes each kind of parent.
const (
	afterTheParent = iota // has ended
	afterItsAnswer        // the parent runs or sleeps
	afterTheChild         // the parent may not have got the answer yet
	moments
)

// order is the input of a parent.
type order struct {
	Kind correction `json:"kind"`
	From string     `json:"from"` // the person who has posted it
}

const badInput = `"bad"`

func (c correction) hasBadChild() bool { return c == failureMended || c == gapMended }

func childOf(parent string, i int) string {
	return fmt.Sprintf("children/%s-%d", strings.TrimPrefix(parent, "parents/"), i)
}

// correct posts a parent, corrects its second child, and waits until the parent is done.
func (p *person) correct(ctx context.Context, kind correction, round int) {
	parent := fmt.Sprintf("parents/%d-%d", kind, round)
	child := childOf(parent, 1)
	input, _ := json.Marshal(order{kind, p.name}) // a number and a string always encode
	if !p.post(ctx, parent, input) {
		return
	}
	childEnds, parentEnds := boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_DONE
	if kind.hasBadChild() {
		childEnds = boardpb.ItemStatus_ITEM_STATUS_PARKED
	}
	if kind == failureMended {
		parentEnds = boardpb.ItemStatus_ITEM_STATUS_PARKED
	}
	if kind == answerCorrected {
		p.until(ctx, func(ctx context.Context) bool { return p.answer(ctx, child, `"first"`) })
		p.answer(ctx, child, `"one too many"`)
	}
	p.awaitStatus(ctx, child, childEnds)
	switch round % moments {
	case afterTheParent:
		p.awaitStatus(ctx, parent, parentEnds)
	case afterItsAnswer:
		p.until(ctx, func(context.Context) bool {
			_, has := p.run.answered.Load(parent)
			return has
		})
	case afterTheChild:
	}
	p.run.mended.Store(child, true)
	retry := retryOf(child, childEnds)
	retry.GetRetryItems().Dependents = true
	p.insist(ctx, history.Retry, child, retry)
	if kind == answerCorrected {
		p.until(ctx, func(ctx context.Context) bool { return p.answer(ctx, child, `"corrected"`) })
	}
	p.awaitStatus(ctx, parent, boardpb.ItemStatus_ITEM_STATUS_DONE)
}

// answer reads a question, and records one try to answer it. It tells whether the person was told that this answer stands.
func (p *person) answer(ctx context.Context, key, value string) bool {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	question, _, err := p.board.Get(ctx, key, client.ReadOptions{})
	if err != nil {
		return false
	}
	rec := p.env.Log.Begin(history.Op{Client: p.name, Kind: terms.Answer, Board: p.env.Board, Key: key, Args: history.Args{Value: value}})
	res, err := p.board.Answer(ctx, fmt.Sprintf("%s@%d", key, question.GetLease().GetPostedVersion()), []byte(value))
	p.env.Log.End(rec, func(op *history.Op) { settle(op, res, err) })
	return err == nil
}

func (o order) children(parent string) []*boardpb.Item {
	second := &boardpb.Item{Key: childOf(parent, 1), Value: []byte("null")}
	if o.Kind.hasBadChild() {
		second.Value = []byte(badInput)
	}
	if o.Kind == answerCorrected {
		second.Assignee, second.Question = o.From, true
	}
	return []*boardpb.Item{{Key: childOf(parent, 0), Value: []byte("null")}, second}
}

// runParent runs the job from the top, until it is suspended, loses an answer or ends.
func (w *reworkWorker) runParent(ctx context.Context, lease *client.Lease) {
	var o order
	if input, err := lease.Input(ctx); err != nil || json.Unmarshal(input, &o) != nil {
		return
	}
	me, children := attemptHolder{w.loop, lease.For()}, o.children(lease.Key())
	var result terms.ParentResult
	plan := history.LeaseName(lease.Key(), lease.Generation())
	if !w.step(ctx, lease, terms.StepBeforeWait, plan, &result.Plan) || !w.postChildren(ctx, me, children) {
		return
	}
	if question := children[1]; question.Question { // the board must refuse it to a worker, even one that names it
		claim := &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: question.Key}}}
		w.sendAs(ctx, history.Claim, attemptHolder{w.loop, &boardpb.LeaseRef{Key: question.Key}}, claim)
	}
	wait := &boardpb.WaitFor{Name: childrenWait, Items: []string{children[0].Key, children[1].Key}, Partial: o.Kind == gapMended}
	if !w.sendWait(ctx, me, wait) {
		return
	}
	w.run.answered.Store(lease.Key(), true)
	rows := w.read(ctx, me.ref, uint32(len(children)))
	if len(rows) != len(children) {
		return
	}
	w.pause(ctx)
	if rows[1].Status != terms.Done && !wait.Partial {
		w.park(ctx, lease)
		return
	}
	if w.step(ctx, lease, terms.StepAfterWait, rows, &result.Summary) && w.sendWait(ctx, me, sleepOf("nap")) {
		text, _ := json.Marshal(result) // strings always encode
		w.complete(ctx, lease, text)
	}
}

// step offers fresh as the value of a step, and decodes the value that the step has into got.
func (w *reworkWorker) step(ctx context.Context, lease *client.Lease, name string, fresh, got any) bool {
	ctx, cancel := context.WithTimeout(ctx, shortly(w.dice))
	defer cancel()
	value, err := w.env.step(ctx, w.name, lease, name, func(string) (string, error) {
		text, err := json.Marshal(fresh)
		return string(text), err
	})
	return err == nil && json.Unmarshal([]byte(value), got) == nil
}

// runChild gives each attempt a result of its own, so that a result tells which attempt made it.
func (w *reworkWorker) runChild(ctx context.Context, lease *client.Lease) {
	if _, isMended := w.run.mended.Load(lease.Key()); string(lease.Value()) == badInput && !isMended {
		w.park(ctx, lease)
		return
	}
	w.complete(ctx, lease, fmt.Appendf(nil, "%q", history.LeaseName(lease.Key(), lease.Generation())))
}

func (w *reworkWorker) park(ctx context.Context, lease *client.Lease) {
	w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) { return lease.Park(ctx, "it cannot go on") })
}
