package land

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// If ten items resolve a conflict in one file at once, nine do it in vain. So an item that has had a conflict takes a turn:
// it locks a path for each file of its work, and until it ends, nothing else that changes these files lands.

const (
	turnWait    = 3 * time.Second  // between two looks at the queue
	longestTurn = 30 * time.Minute // of a command without a time limit, which may hang
)

func (b *Branch) turnsPath() string { return ".git/turns/" + b.Name }

// turnPaths returns the paths to lock for the files that a commit changes. If those are too many, one path covers all
// files.
func (b *Branch) turnPaths(ctx context.Context, commit string) (paths []string, err error) {
	changes, err := b.clone.changes(ctx, "diff-tree", commit+"^", commit)
	if len(changes) > state.MaxLockPaths {
		return []string{b.turnsPath()}, err
	}
	for _, c := range changes {
		paths = append(paths, b.turnsPath()+"/"+cut(url.PathEscape(c.path), 200))
	}
	return slices.Compact(paths), err
}

// waitsForTurn is the cause of a postponement that lets another item go first.
type waitsForTurn struct{}

func (waitsForTurn) Error() string {
	return "it waits for its turn, because another item resolves a conflict in the same files"
}

// takeTurn locks the files of earlier work that has had a conflict. It waits for the locks only while the worker has no
// other item to run. Otherwise it returns waitsForTurn, and the item is postponed.
func (a *attempt) takeTurn(ctx context.Context) error {
	from := a.note.From
	if from == nil || !from.TakesTurn {
		return nil
	}
	paths, err := a.turnPaths(ctx, from.Commit)
	if err != nil || len(paths) == 0 {
		return err
	}
	a.reportStage(ctx, landnote.Waiting, nil)
	// The first try does not wait for the locks. Each later one waits for turnWait.
	for opts := (client.LockOptions{For: a.Lease.For()}); ; opts.Wait = turnWait {
		var busy bool
		if a.turn, busy, err = tryLock(ctx, a.Lease.Loop(), a.turnsPath(), paths, opts); !busy {
			break
		}
		queue, _, err := a.Board.Queue(ctx, a.Pattern, client.ReadOptions{})
		if err != nil {
			return err
		}
		// Give the item back if the worker could run another one instead, or if the worker is stopping.
		if queue.GetCounts().GetReady() > 0 && !slices.ContainsFunc(queue.Rules, limitsClaims) || a.isDraining() {
			return waitsForTurn{}
		}
	}
	if err != nil {
		return err
	}
	if from.FinishedFor != "" { // the work is finished, so no command will run on these files
		return nil
	}
	return a.awaitRunningChecks(ctx)
}

// limitsClaims tells whether a rule of the queue makes it useless to give the item back: the worker could start no
// other item, or claiming this one again and again would use up a rate.
func limitsClaims(rule *wirepb.RuleRow) bool {
	return rule.Rule.GetRate() != nil || rule.HoldsBack == boardpb.FieldPaused || rule.HoldsBack == boardpb.FieldBudget
}

// awaitRunningChecks waits for the items that are being checked now. They called respectTurns before this turn began,
// so they may still change its files.
func (a *attempt) awaitRunningChecks(ctx context.Context) error {
	line, err := a.readLine(ctx)
	if len(line) == 0 {
		return err
	}
	// The landing line is ordered by generation, and its first a.ParallelChecks items are being checked. Wait until the last of
	// those has left the line.
	last := line[min(len(line), a.ParallelChecks)-1].Generation
	for err == nil && len(line) > 0 && line[0].Generation <= last {
		if err = concurrent.Sleep(ctx, 2*lineEvery); err == nil {
			line, err = a.readLine(ctx)
		}
	}
	return err
}

// limitTurn keeps a command that hangs from holding up other items for ever.
func (a *attempt) limitTurn(ctx context.Context) (stop func() bool) {
	turn := a.turn
	return time.AfterFunc(longestTurn, func() {
		if turn != nil && a.TimeLimit == 0 {
			a.warn(ctx, turn.Unlock(ctx))
		}
	}).Stop
}

// respectTurns refuses a commit that could spoil the work of an item whose turn it is.
func (a *attempt) respectTurns(ctx context.Context, commit string) error {
	// Work that only this worker could land is not postponed, because the next attempt might have to run the command again.
	if !a.secured {
		return nil
	}
	paths, err := a.turnPaths(ctx, commit)
	if err != nil || len(paths) == 0 {
		return err
	}
	turns, err := a.locksWithin(ctx, a.turnsPath(), paths...)
	for _, turn := range turns {
		if turn.Loop != a.Lease.Loop().ID() {
			return fmt.Errorf("%w (%s)", waitsForTurn{}, turn.Item)
		}
	}
	return err
}
