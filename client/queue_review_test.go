package client_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestCompleteAfterEndsTheLeaseOnlyIfTheCompletionCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newJobBoard(t, 1, jobSettings(0, 0)), t.Context()
		b.postAll(&boardpb.Item{Key: "jobs/a"})
		lease := claim(t, ctx, b.loop(), "jobs/a", 0)
		for _, c := range []struct {
			step boardpb.ReviewStep
			from string
			done uint64
		}{{boardpb.ReviewStep_REVIEW_STEP_BEGIN, "", 0}, {boardpb.ReviewStep_REVIEW_STEP_END, "2", 0}, {boardpb.ReviewStep_REVIEW_STEP_END, "1", 1}} {
			res, err := lease.CompleteAfter(ctx, []*boardpb.TxnOp{
				{Op: &boardpb.TxnOp_Review{Review: &boardpb.Review{Key: "jobs/a", Generation: 1, Step: c.step}}},
				{Op: &boardpb.TxnOp_MovePointer{MovePointer: &boardpb.MovePointer{Name: "tip", From: []byte(c.from), To: []byte("1")}}},
			}, client.Done{Result: []byte("7")}, nil)
			if synctest.Wait(); (err != nil) != (c.from == "2") || b.counts().Done != c.done || (lease.Context().Err() != nil) != (c.done > 0) {
				t.Fatalf("%+v: %v, %v; the lease's context has %v", c, res, err, lease.Context().Err())
			}
		}
		if outcome, _, err := lease.Finish(ctx, client.Done{}, errors.New("too late"), 0); outcome != client.AttemptDone || err != nil {
			t.Errorf("the attempt ended as %v, %v", outcome, err)
		}
	})
}
