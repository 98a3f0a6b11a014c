package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// handover hangs or kills a follower, and at once has an operator move the leadership and remove nodes. It sends each
// command only once, because each must work the first time. After each round, new nodes replace the removed ones.
func handover(ctx context.Context, h *Hand, _ time.Duration) error {
	// Reserve all nodes, so that no other fault hits them meanwhile.
	const mayHurtMajority = true
	free, ok := h.take(h.live(), mayHurtMajority)
	if !ok {
		return nil
	}
	defer free()
	size := len(h.live())
	for _, round := range []struct {
		state string
		fail  func(node int) error
		act   func(ctx context.Context, failed int) error
	}{
		{"hung", h.Target.Pause, h.stepDownTo},
		{"hung", h.Target.Pause, h.stepDownAndRemove},
		{"dead", h.kill, h.stepDownAndRemove},
	} {
		leader, _, err := h.leader(ctx, 5*h.Timeout)
		if err != nil {
			return err
		}
		// This call tells the admin client which node leads, so that it does not call the follower that is about to fail.
		const localView = true // one node answers without asking the others
		if _, err := h.Admin.Status(ctx, localView); err != nil {
			return err
		}
		follower := h.others(leader)[0]
		f := h.begin("handover", "N13", []int{follower})
		if err := round.fail(follower); err != nil {
			f.Name = "handover setup" // the harness failed, so the checkers must not blame the cluster
			return h.end(f, "", err)
		}
		actErr := round.act(ctx, follower)
		if err := h.end(f, "the operator's commands were answered while it was "+round.state, actErr); err != nil {
			return err
		}
		for len(h.live()) < size {
			if _, err := h.join(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// stepDownTo offers the leadership to a hung node, which the leader must refuse.
func (h *Hand) stepDownTo(ctx context.Context, hung int) error {
	_, err := h.Admin.StepDown(ctx, h.Target.Nodes()[hung])
	if e, ok := errors.AsType[*client.Error](err); ok && e.Result.GetCode() == boardpb.Code_CODE_WRONG_STATE {
		err = nil
	} else {
		err = fmt.Errorf("a step-down to the hung node was not refused: %v", err)
	}
	rest(ctx, 5*h.Timeout) // an outage would show in this time
	timeToStart := down * h.Timeout
	return errors.Join(err, h.Target.Resume(hung), h.ready(ctx, timeToStart, hung))
}

// stepDownAndRemove moves the leadership, removes the new leader if that leaves a majority, and
// then removes the failed node. The client still calls the former leader, which has to forward.
func (h *Hand) stepDownAndRemove(ctx context.Context, failed int) error {
	if _, err := h.Admin.StepDown(ctx, ""); err != nil {
		return fmt.Errorf("step down: %w", err)
	}
	leader, _, err := h.leader(ctx, 5*h.Timeout, failed)
	if err != nil {
		return err
	}
	leaving := []int{failed}
	if len(h.live()) > 3 {
		leaving = []int{leader, failed}
	}
	return each(leaving, func(node int) error {
		// A removed node exits. Blaming that on this fault keeps it from counting as a crash.
		blamed := h.blame("N13", node)
		defer blamed.over()
		name := h.Target.Nodes()[node]
		if _, err := h.Admin.Remove(ctx, name); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		return h.retire(node)
	})
}
