package client_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

func postOne(ctx context.Context, b *client.Board) error {
	_, _, err := b.PostTo(ctx, "jobs", []*boardpb.Item{{Value: []byte("1")}}, client.PostToOptions{})
	return err
}

func TestAJobsPostWithAnotherContextParksItsItem(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"job", "step", "batch"} {
		synctest.Test(t, func(t *testing.T) {
			b, outer := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), t.Context()
			var ended client.Attempt
			opts := client.WorkOptions{Pattern: "jobs/a*", UntilEmpty: true, OnItem: func(a client.Attempt) { ended = a }}
			_ = workIn(outer, b, place, opts, func(context.Context, *client.Lease) ([]byte, error) {
				return nil, concurrent.Start(func() error { return postOne(outer, b.Board) })()
			})
			if ended.Outcome != client.AttemptParked || ended.Number != 1 || !strings.Contains(ended.Err.Error(), "the job's context") {
				t.Errorf("in a %s, the attempt ended with %v", place, ended)
			}
		})
	}
}

func TestAPostOfNoJobIsLeftAloneWhileAJobRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, outer := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a1", "jobs/a2"), t.Context()
		secondRuns := make(chan struct{})
		postLater := func() error {
			<-secondRuns
			return postOne(outer, b.Board)
		}
		beside := concurrent.Start(postLater)
		var ofEndedJob func() error
		b.wantError(b.Work(outer, client.WorkOptions{Pattern: "jobs/a*", UntilEmpty: true}, func(ctx context.Context, _ *client.Lease) (client.Done, error) {
			if ofEndedJob == nil {
				ofEndedJob = concurrent.Start(postLater)
				return client.Done{}, postOne(ctx, b.Board)
			}
			close(secondRuns)
			b.wantError(beside(), nil)
			b.wantError(ofEndedJob(), nil)
			b.wantError(postOne(client.OutsideJob(outer), b.Board), nil)
			return client.Done{}, nil
		}), nil)
	})
}
