package workload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// rework is the workload W19: people change their minds about jobs with children. They send a child's result back, mend a parked
// child, correct their answer to a question, and cancel trees of jobs that would otherwise grow for ever.
type rework struct{ Workers int }

const (
	treeItems = "trees/*"
	// reworkPatience is how long people go on with what they have begun when the load ends. It outlasts several elections' grace.
	reworkPatience = time.Minute
)

// Name implements Workload.
func (rework) Name() string { return "rework" }

// Watched implements Workload.
func (rework) Watched() bool { return false }

// Settings of the board that W19 needs. Retention removes done items of the trees, so that a cancel has to get past the gaps.
func (rework) Settings() *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: 256 << 20, Namespaces: []*boardpb.Namespace{
		{Pattern: terms.Parents, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, Purpose: "items whose jobs wait"},
		{Pattern: childItems, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, Purpose: "their children and questions"},
		{Pattern: treeItems, Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: boardpb.NoAttemptLimit, KeepDone: 2, Purpose: "items that post more of their kind"},
	}}
}

// reworkRun is what the people and the workers share.
type reworkRun struct {
	answered sync.Map     // the parents whose job has got the answer of its wait
	mended   sync.Map     // the bad children that now succeed
	forks    atomic.Int64 // how many jobs of the newest tree were completed after they had posted children
	newest   atomic.Int64 // the number of that tree
}

// Run implements Workload. One person sees to each kind of correction, and one more to the trees.
func (s rework) Run(ctx context.Context, e Env) error {
	run := &reworkRun{}
	peopleLeft := make(chan struct{})
	var workersFailed error
	var workers sync.WaitGroup
	workers.Go(func() {
		untilPeopleLeave := e
		untilPeopleLeave.Stop = peopleLeft
		workersFailed = untilPeopleLeave.claimants(ctx, s.Workers, func(load context.Context, c *claimant) {
			for w := (&reworkWorker{c, run}); load.Err() == nil; {
				w.turn(ctx)
			}
		})
	})
	err := e.clients(ctx, "person", int(corrections)+1, func(load context.Context, i int, name string, b *client.Board) {
		ctx, giveUp := context.WithCancel(ctx)
		defer giveUp()
		defer context.AfterFunc(load, func() {
			rest(ctx, reworkPatience)
			giveUp()
		})()
		p := &person{claimant: &claimant{env: e, name: name, board: b, dice: e.dice(s.Workers + i), pace: e.pace(s.Workers)}, run: run}
		for round := 0; round == 0 || load.Err() == nil; round++ {
			if kind := correction(i); kind < corrections {
				p.correct(ctx, kind, round)
			} else {
				p.growAndCancel(ctx, round)
			}
		}
	})
	close(peopleLeft)
	workers.Wait()
	return errors.Join(err, workersFailed)
}

// person posts items, watches them and steers them, but claims none.
type person struct {
	*claimant
	run *reworkRun
}

// until tries again and again, and returns false if ctx ends first.
func (p *person) until(ctx context.Context, try func(context.Context) bool) bool {
	for ctx.Err() == nil {
		once, cancel := context.WithTimeout(ctx, callPatience)
		succeeded := try(once)
		cancel()
		if succeeded {
			return true
		}
		p.pause(ctx)
	}
	return false
}

// awaitStatus polls an item until it has a status.
func (p *person) awaitStatus(ctx context.Context, key string, status boardpb.ItemStatus) bool {
	return p.until(ctx, func(ctx context.Context) bool {
		got, _, err := p.board.Get(ctx, key, client.ReadOptions{})
		return err == nil && got.GetLease().GetPosted() && got.GetLease().Status() == status
	})
}

// insist repeats a command until it is accepted, and returns nil if ctx ends first. All tries have one identity, because a try that
// arrives late must not undo what the person has done since.
func (p *person) insist(ctx context.Context, kind history.Kind, key string, cmd *boardpb.Command) (accepted *boardpb.Result) {
	identity := fmt.Sprintf("%s-%x", p.name, p.dice.Uint64())
	p.until(client.WithIdempotencyKey(ctx, identity), func(ctx context.Context) bool {
		accepted = p.send(ctx, kind, &boardpb.LeaseRef{Key: key}, func(ctx context.Context) (*boardpb.Result, error) {
			return p.board.Do(ctx, proto.CloneOf(cmd))
		})
		return accepted != nil
	})
	return accepted
}

func (p *person) post(ctx context.Context, key string, input []byte) bool {
	post := &boardpb.Enqueue{Items: []*boardpb.Item{{Key: key, Value: input}}}
	return p.insist(ctx, history.Post, key, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}}) != nil
}

// reworkWorker runs one job at a time, of any kind.
type reworkWorker struct {
	*claimant
	run *reworkRun
}

func (w *reworkWorker) turn(ctx context.Context) {
	w.attempt(ctx, terms.Parents, w.runParent)
	w.attempt(ctx, childItems, w.runChild)
	w.attempt(ctx, treeItems, w.runBranch)
}

func (w *reworkWorker) attempt(ctx context.Context, pattern string, job func(context.Context, *client.Lease)) {
	if lease := w.claim(ctx, pattern); lease != nil {
		job(ctx, lease)
		lease.LetGo()
	}
	w.pause(ctx)
}

func (w *reworkWorker) postChildren(ctx context.Context, me attemptHolder, children []*boardpb.Item) bool {
	post := &boardpb.Enqueue{Items: children, Fence: me.ref, Children: true}
	return w.sendAs(ctx, history.Post, me, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}}) != nil
}

func (w *reworkWorker) complete(ctx context.Context, lease *client.Lease, result []byte) bool {
	complete := func(ctx context.Context) (*boardpb.Result, error) { return lease.Complete(ctx, result, "") }
	return w.send(ctx, history.Complete, lease.For(), complete) != nil
}
