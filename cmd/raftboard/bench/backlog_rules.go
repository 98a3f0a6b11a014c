package bench

import (
	"context"
	"errors"
	"fmt"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// BacklogWithRules is the workload "work-rules": the workload "work" with the settings that a long-running
// queue would have. keep_done keeps a tenth of the items, a running limit leaves a quarter of the worker's
// slots waiting, and each job reports a count. The workload fails if one of these has no effect.
func (b *Board) BacklogWithRules(items int) Backlog {
	board, settings := b.clients[0].Board(b.name), roomySettings()
	keep, limit := max(items/10, 1), uint32(max(b.t.Callers*3/4, 1))
	for _, n := range settings.Namespaces {
		if n.Pattern == allItems {
			n.KeepDone = uint32(keep)
		}
	}
	middle := backlogKey(items / 2)
	backlog := b.backlog(items, func(ctx context.Context, lease *client.Lease) (client.Done, error) {
		if lease.Key() == middle {
			queue, _, err := board.Queue(ctx, allItems, client.ReadOptions{})
			if held := queue.GetCounts().GetHeld(); err != nil || held > uint64(limit) {
				return client.Done{}, errors.Join(err, fmt.Errorf("%d items run under a limit of %d", held, limit))
			}
		}
		result, err := echo(ctx, lease)
		return result, errors.Join(err, lease.Progress("", map[string]float64{"tokens": 1}))
	})
	post, stored := backlog.Post, backlog.Stored
	backlog.Post = func(ctx context.Context) error {
		return errors.Join(done(b.clients[0].SetBoard(ctx, b.name, settings, 0)),
			done(board.SetQueue(ctx, &boardpb.QueueSet{Pattern: allItems, MaxRunning: &limit})), post(ctx))
	}
	backlog.Stored = func(ctx context.Context) (int, error) {
		queue, _, err := board.QueueWithSums(ctx, allItems, client.ReadOptions{})
		if err != nil {
			return 0, err
		}
		if queue.GetCounts().GetDone() != uint64(keep) || len(queue.Sums) != 1 || queue.Sums[0].Value != float64(keep) {
			return 0, fmt.Errorf("%d done items with one token each should remain, but there are %d with the sums %v", keep, queue.GetCounts().GetDone(), queue.Sums)
		}
		kept, err := stored(ctx)
		// keep_done has removed the other items, so they cannot be read, and count as stored.
		return items - keep + kept, err
	}
	return backlog
}
