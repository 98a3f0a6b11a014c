package boardtest

import (
	"context"
	"fmt"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

const (
	lookEvery = 10 * time.Millisecond
	idleLimit = 30 * time.Second // for so long an item may be ready while no job runs and the board does not change

	// One Run ends so many pauses between the attempts at an item, and then leaves it delayed. Under RetryFor an item that
	// always fails would never be parked, because a pause that is cut short does not count.
	maxSkippedPauses = 20
)

// watch returns once a whole look at the board, during which the board has not changed, finds nothing to do.
func (j *Jobs) watch(ctx context.Context) error {
	skippedPauses := map[string]int{}
	var rev uint64
	for changedAt := time.Now(); ; {
		if err := concurrent.Sleep(ctx, lookEvery); err != nil {
			return err
		}
		due, isAtWork, err := j.look(ctx, skippedPauses)
		if err != nil {
			return err
		}
		// A read of a queue waits for a large change, which takes several commits, to be complete.
		_, read, err := j.board.Client().Queue(ctx, "**", client.ReadOptions{})
		switch {
		case err != nil:
			return err
		case read.Rev != rev || isAtWork:
			rev, changedAt = read.Rev, time.Now()
		case due == "":
			return nil
		case time.Since(changedAt) > idleLimit:
			return fmt.Errorf("no job has run for %v, although %s is ready: Board.Why says what holds it up", idleLimit, due)
		}
	}
}

// look names an item that a worker can take, and tells whether a job runs. It also ends the pauses that follow failures.
func (j *Jobs) look(ctx context.Context, skippedPauses map[string]int) (due string, isAtWork bool, err error) {
	for _, w := range j.workers {
		rows, err := j.items(ctx, w.opts.Pattern, boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_FREE)
		if err != nil {
			return "", false, err
		}
		for _, row := range rows {
			key := row.Lease.Key
			switch {
			case row.Status == boardpb.ItemStatus_ITEM_STATUS_HELD:
				isAtWork = isAtWork || row.GetRunning().GetProcess() != nil // only the test can end a claim of its own
			case isClaimable(row):
				due = key
			case isBetweenAttempts(row) && skippedPauses[key] < maxSkippedPauses:
				due = key
				skippedPauses[key]++
				if err := j.endDelay(ctx, key); err != nil {
					return "", false, err
				}
			}
		}
	}
	return due, isAtWork, nil
}

func isClaimable(row *wirepb.LeaseRow) bool {
	l := row.Lease
	isForOthers := l.Question || l.Assignee != "" && l.Assignee != caller
	isReady := l.Posted && row.Status == boardpb.ItemStatus_ITEM_STATUS_READY
	return isReady && row.HeldBack == "" && !isForOthers
}

func isBetweenAttempts(row *wirepb.LeaseRow) bool {
	return row.Status == boardpb.ItemStatus_ITEM_STATUS_DELAYED && row.Lease.EndedBy == boardpb.EndedBy_ENDED_BY_FAILED
}
