package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	wirepb "raftboard/transport/pb"
)

// Locks is the workload W14: workers lock files and directories of one small tree, under many spellings, with
// and without waiting, for themselves or for an item. Some fall silent, crash or are paused, and an
// operator cancels items and forces locks off. Other clients send each other messages meanwhile.
type Locks struct{ Workers int }

const (
	forceLocksMost = 2 * time.Second // the longest pause between two forced unlocks
	// lockedMost is how long locks may outlast the load. It covers a wait, the grace period after an election, and the
	// 60 s that a lock lasts if its holder took it for one item and again for another, which binds it to neither.
	lockedMost = 90 * time.Second
)

// Name implements Workload.
func (Locks) Name() string { return "locks" }

// Watched implements Workload: only the feed shows the grants to waiting requests, and each end of a lock.
func (Locks) Watched() bool { return true }

// Settings of the board that W14 needs. Locks themselves need none.
func (Locks) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: items, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, Purpose: "items that locks are taken for"},
	}}
}

// Run implements Workload.
func (l Locks) Run(ctx context.Context, e Env) error {
	load, cancel := e.loading(ctx)
	defer cancel()
	operator, err := e.Cluster.Dial("forcer", 0)
	if err != nil {
		return err
	}
	defer func() { _ = operator.Close() }()
	t := &tree{env: e, load: load, hard: ctx, operator: operator.Board(e.Board), pace: e.pace(l.Workers)}
	var group sync.WaitGroup
	var mailErr error
	group.Go(func() { mailErr = correspond(ctx, e) })
	survivors := make([]*locker, l.Workers+1)
	for i := range survivors {
		group.Go(func() { survivors[i] = t.employ(i) })
	}
	t.force()
	group.Wait()
	// The workers' loops (their sessions) stay open until the locks are gone.
	// Closing them would hide a lock that a client renews by mistake.
	t.awaitEmpty()
	for _, w := range survivors {
		if w != nil {
			closeLoop(ctx, w.loop)
			_ = w.c.Close()
		}
	}
	return mailErr
}

// tree is what the workers of one run share.
type tree struct {
	env      Env
	load     context.Context // ends when the workers should begin no new turn
	hard     context.Context // ends when the run has to return
	operator *client.Board
	pace     time.Duration
}

// drawPath picks a path. Many look alike and do not overlap.
func drawPath(dice *rand.Rand) string {
	files := []string{"src/a/x.go", "src/a/y.go", "src/ab/x.go", "src/a.go", "src/A", "src/a b", "src/a%20b", "src/a-", "srcs",
		"docs/ü.md", "docs/*", "docs/a/b/c.md"}
	directories := []string{"src", "src/a", "src/a", "src/ab", "docs", "docs/a"}
	switch n := dice.IntN(100); {
	case n < 3:
		return "."
	case n < 35:
		return directories[dice.IntN(len(directories))]
	}
	return files[dice.IntN(len(files))]
}

// spell writes a path in one of the ways that mean the same.
func spell(dice *rand.Rand, path string) string {
	spellings := []string{path, path, "./" + path, path + "/", path + "/.", "tmp/../" + path, strings.ReplaceAll(path, "/", "//")}
	return spellings[dice.IntN(len(spellings))]
}

// employ runs a worker and, after a crash, its successor. It returns the worker that lives at the end, if any.
// The first worker follows a script, so that short runs meet every end of a lock.
func (t *tree) employ(i int) *locker {
	as := fmt.Sprintf("locker-%d", i)
	for life := 1; t.load.Err() == nil; life++ {
		c, err := t.env.Cluster.Dial(as, i%len(t.env.Cluster.Nodes()))
		if err != nil {
			return nil
		}
		w := &locker{tree: t, name: fmt.Sprintf("%s/%d", as, life), as: as, c: c, dice: t.env.dice(100*life + i)}
		if i == 0 {
			w.drill()
			return w
		}
		w.run()
		if !w.crashed {
			return w
		}
		rest(t.load, time.Duration(w.dice.Int64N(int64(time.Second))))
	}
	return nil
}

// force takes locks from their holders now and then. It leaves "." alone, or no lock would ever expire.
func (t *tree) force() {
	dice := t.env.dice(-1)
	for rest(t.load, time.Duration(1+dice.Int64N(int64(forceLocksMost)))) {
		if paths := []string{drawPath(dice), drawPath(dice)}; paths[0] != "." && paths[1] != "." {
			t.forceOff("forcer", paths)
		}
	}
}

func (t *tree) forceOff(name string, paths []string) (ended bool) {
	ctx, cancel := context.WithTimeout(t.hard, callPatience)
	defer cancel()
	res, _ := t.env.call(ctx, history.Op{Client: name, Kind: history.ForceUnlock, Key: strings.Join(paths, ", ")},
		func(ctx context.Context) (*boardpb.Result, error) {
			return t.operator.Unlock(ctx, paths, client.UnlockOptions{Force: true})
		})
	return res.GetTally().GetChanged() > 0
}

// awaitEmpty lists the held locks and the waiting requests until none is left, or lockedMost has passed.
func (t *tree) awaitEmpty() {
	for until := time.Now().Add(lockedMost); ; {
		ctx, cancel := context.WithTimeout(t.hard, callPatience)
		rec := t.env.Log.Begin(history.Op{Client: "forcer", Kind: history.ListLocks, Board: t.env.Board})
		got, at, err := t.operator.Locks(ctx, &wirepb.LocksQuery{}, client.ReadOptions{})
		cancel()
		left := append(got.GetLocks(), got.GetWaiting()...)
		t.env.Log.End(rec, func(o *history.Op) {
			look(o, nil, at.Rev, at.NodeID, nil, err)
			for _, lock := range left {
				how := "held by "
				if lock.Waiting {
					how = "awaited by "
				}
				o.Result.Seen = append(o.Result.Seen, history.Seen{Key: lock.Path, Items: []string{how + lock.Holder}})
			}
		})
		noneLeft := err == nil && len(left) == 0
		if noneLeft || time.Now().After(until) || !rest(t.hard, time.Second/4) {
			return
		}
	}
}
