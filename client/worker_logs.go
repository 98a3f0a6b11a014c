package client

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Logs returns the attempts at an item with their hosts, progress and counts, and the output of one of them.
func (b *Board) Logs(ctx context.Context, q *wirepb.LogsQuery, opts ReadOptions) (*wirepb.LogsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Logs{Logs: q}})
	return resp.GetLogs(), at, err
}

// Runs counts the items of each run. A run is a group of nested keys, such as claims/monday/**.
// With Flat, groups such as claims/* come first.
func (b *Board) Runs(ctx context.Context, q *wirepb.RunsQuery, opts ReadOptions) (*wirepb.RunsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Runs{Runs: q}})
	return resp.GetRuns(), at, err
}

// Tree adds up the statuses and counts of an item, its job's children and theirs. The first row has the totals, and a page of the
// children follows. Without a key, each row is a job that has children and no parent.
func (b *Board) Tree(ctx context.Context, q *wirepb.TreeQuery, opts ReadOptions) (*wirepb.TreeAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Tree{Tree: q}})
	return resp.GetTree(), at, err
}

// Report stores the output, progress and counts of several of the caller's attempts in one command. The board may refuse single
// reports, and lists those refusals in Result.Results.
// A job that has its Lease uses [Lease.Logger] and [Lease.Progress] instead.
func (b *Board) Report(ctx context.Context, attempts ...*boardpb.AttemptReport) (*boardpb.Result, error) {
	return b.send(ctx, &boardpb.Command{Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: attempts}}})
}

// logPollInterval is how often FollowLogs asks. Output makes no events, so there is nothing to watch.
const logPollInterval = 300 * time.Millisecond

// FollowLogs polls a few times a second, and passes the new output, which may be empty, to the callback. It goes on through
// outages and later attempts until the item is done, parked or cancelled. If q names an attempt, it follows only that one.
// It returns ErrNotFound if the item is removed meanwhile.
func (b *Board) FollowLogs(ctx context.Context, q *wirepb.LogsQuery, each func(*wirepb.LogsAnswer) error) error {
	onlyOne := q.GetAttempt() > 0 || q.GetGeneration() > 0
	q = proto.CloneOf(q)
	for answered := false; ; answered = true {
		got, _, err := b.Logs(ctx, q, ReadOptions{})
		// An error in the first read is always returned. After that, an error that passes with time only causes another read.
		if err != nil && (!answered || !survivable(err)) {
			return err
		}
		hadNoAttempt := answered && q.Generation == 0
		// The item had no attempt at the previous read, and now has several. Start at the oldest, which is listed last.
		if err == nil && hadNoAttempt && len(got.Attempts) > 1 {
			q.Generation = got.Attempts[len(got.Attempts)-1].Generation
			continue
		}
		if err == nil {
			if err := each(got); err != nil {
				return err
			}
			// The next read names this attempt by its generation, and goes on where this output ends.
			q.Attempt, q.Generation = 0, got.Generation
			q.FromStdout, q.FromStderr = got.NextStdout, got.NextStderr
			switch next := generationAfter(got); {
			case got.More: // this attempt has more output, so the next read stays with it
			case onlyOne || next == 0 && hasEnded(got.Status): // the caller wants no further attempt, or none will come
				return nil
			case next > 0:
				q.Generation = next
				q.FromStdout, q.FromStderr = 0, 0
				continue
			}
		}
		if err := b.c.rest(ctx, logPollInterval); err != nil {
			return err
		}
	}
}

// generationAfter returns the generation of the next attempt after the one that log belongs to, or 0 if there is none.
func generationAfter(log *wirepb.LogsAnswer) uint64 {
	for _, attempt := range slices.Backward(log.Attempts) {
		if attempt.Generation > log.Generation {
			return attempt.Generation
		}
	}
	return 0
}

func hasEnded(status boardpb.ItemStatus) bool {
	return slices.Contains([]boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED, boardpb.ItemStatus_ITEM_STATUS_DONE,
		boardpb.ItemStatus_ITEM_STATUS_PARKED, boardpb.ItemStatus_ITEM_STATUS_CANCELLED}, status)
}
