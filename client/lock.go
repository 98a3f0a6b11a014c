package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/partway"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// LockOptions are the options of [Loop.Lock].
type LockOptions struct {
	Duration time.Duration     // how long the lock outlives its last renewal; 0: 60 s
	Wait     time.Duration     // how long to wait in line; at most MaxWait
	For      *boardpb.LeaseRef // instead of a Duration: the lock ends with this lease of the loop
	Literal  bool              // do not look for symbolic links
}

// Lock is a grant of paths to a [Loop], which is a session on the board. The client renews it as it renews a [Lease].
type Lock struct {
	loop   *Loop
	grant  *boardpb.Result
	leases []*Lease
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// Lock takes paths, all or none. A path is any text, and covers what is below it. The error is
// ErrHeld, ErrTimeout, or ErrNotReady for a wait that would be a deadlock, and Result.Locks lists what is in the way.
//
//	loop, err := board.OpenLoop(ctx, client.LoopOptions{})
//	...
//	lock, _, err := loop.Lock(ctx, []string{"src/parser"}, client.LockOptions{Wait: time.Minute})
//	...
//	defer lock.Unlock(ctx)
//
// If the program runs in a Git work tree, and a path from its top leads through a symbolic link, Lock takes the target too.
//
// Two Locks of one loop keep each other out too, so the goroutines of a job can take turns. A caller that asks again for a path that it
// holds therefore waits for itself, until its Wait is over.
// When ctx ends, the client stops renewing the lock.
func (l *Loop) Lock(ctx context.Context, paths []string, opts LockOptions) (*Lock, *boardpb.Result, error) {
	if err := checkWait(opts.Wait); err != nil {
		return nil, nil, err
	}
	if !opts.Literal {
		paths = workpath.WithTargets(paths)
	}
	paths = workpath.Composed(paths)
	turn, wait, err := l.awaitSiblings(ctx, paths, opts.Wait)
	if err != nil {
		res, _ := SplitOutcome(nil, err)
		return nil, res, err
	}
	op := &boardpb.LockPaths{Paths: paths, DurationMs: millis(opts.Duration), WaitMs: wholeMillis(wait), ForClaim: opts.For}
	work, cancel := turn.ctx, turn.cancel
	ans, err := l.submit(ctx, work, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}})
	var res *boardpb.Result
	if err == nil {
		res, err = settled(refusal(ans.result))
	}
	if err != nil {
		cancel(nil)
		return nil, res, err
	}
	// The board has repeated an earlier answer, and a lock has ended since. The work must not even begin.
	if slices.ContainsFunc(res.Locks, (*boardpb.PathLock).GetEnded) {
		cancel(ErrLost)
	}
	endsWith := slices.Clone(ans.leases)
	// The lock also ends with the lease that it was taken for. That lease's timer runs even while no node answers.
	if item := l.Held(opts.For.GetKey(), opts.For.GetGeneration()); item != nil {
		endsWith = append(endsWith, item)
	}
	for _, lease := range endsWith {
		unhook := context.AfterFunc(lease.Context(), func() { cancel(context.Cause(lease.Context())) })
		context.AfterFunc(work, func() { unhook() }) // a hook that stayed would count as the job's look at a later stop
	}
	l.noteGrant(turn, res, ans.leases, endsWith)
	return &Lock{loop: l, grant: res, leases: ans.leases, ctx: work, cancel: cancel}, res, nil
}

// Lock takes paths for this item, as [Loop.Lock] does. The lock ends with the lease. Only a path that the loop
// has also locked for another item, or for none, stays until it is unlocked or runs out.
func (l *Lease) Lock(paths []string, wait time.Duration) (*Lock, *boardpb.Result, error) {
	return l.loop.Lock(l.Context(), paths, LockOptions{Wait: wait, For: l.For()})
}

// Generation is the fencing token: it is above that of every lock that somebody else had on these paths.
func (k *Lock) Generation() uint64 { return k.grant.Generation }

// Paths lists the paths as the board spells them.
func (k *Lock) Paths() []string {
	paths := make([]string, len(k.grant.Locks))
	for i, lock := range k.grant.Locks {
		paths[i] = lock.Path
	}
	return paths
}

// Context is for the work under the lock. It ends with ErrLost as soon as one of the paths is lost.
func (k *Lock) Context() context.Context { return k.ctx }

// Unlock gives the paths back. It returns ErrLost if one was lost meanwhile, because the work has then gone on without its lock.
func (k *Lock) Unlock(ctx context.Context) error {
	defer k.loop.beginUnlock()()
	lost := errors.Is(context.Cause(k.ctx), ErrLost)
	for _, lease := range k.leases {
		lease.finish()
	}
	k.cancel(ErrWorkEnded) // before anybody else can have the paths
	_, err := k.loop.sendUnlock(ctx, k.Paths(), UnlockOptions{Generation: k.Generation(), Literal: true}, k.leases)
	switch {
	case lost:
		return fmt.Errorf("%w: somebody else may have had %s before Unlock, so check the work, and stop it when Lock.Context ends",
			ErrLost, strings.Join(k.Paths(), ", "))
	case errors.Is(err, ErrLoopEnded):
		return nil
	}
	return err
}

// Unlock ends the loop's locks on and below some paths, and answers as [Board.Unlock] does. It first ends the context of each [Lock]
// that has one of these paths. The other paths of that Lock are then no longer renewed, and expire.
func (l *Loop) Unlock(ctx context.Context, paths []string, opts UnlockOptions) (*boardpb.Result, error) {
	names, err := opts.names(paths, func() ([]string, error) { return l.b.ownLocks(ctx, l.id) })
	if err != nil { // the Locks end all the same, but not those that may only share a target
		names = workpath.Spellings(paths, workpath.PerCommand)
	}
	opts.Literal = true // names has the targets of the links now
	defer l.beginUnlock()()
	ended := slices.DeleteFunc(l.Leases(), func(lease *Lease) bool { return !opts.ends(names, lease) })
	for _, lease := range ended {
		lease.finish() // the board does not report the end of a lock that the loop itself has unlocked
	}
	if err != nil {
		l.letExpire(ended)
		return nil, err
	}
	return l.sendUnlock(ctx, names, opts, ended)
}

// sendUnlock sends the unlock. If that fails, it lets the leases in ended expire.
func (l *Loop) sendUnlock(ctx context.Context, paths []string, opts UnlockOptions, ended []*Lease) (*boardpb.Result, error) {
	res, err := l.writes.Unlock(ctx, paths, opts)
	if err != nil {
		l.letExpire(ended)
	}
	return res, err
}

func (l *Loop) letExpire(leases []*Lease) {
	for _, lease := range leases {
		l.addLetGo(lease.For())
	}
}

// UnlockOptions are the options of Unlock.
type UnlockOptions struct {
	Generation uint64 // end only the locks on exactly these paths, and none that is newer than this
	Force      bool   // also end the locks of others; takes the role orchestrator or operator
	Literal    bool   // do not look for symbolic links
}

// names lists all spellings and link targets under which [Loop.Lock] may have locked the given paths. It leaves out a target that
// another of the locks that own lists still needs.
func (o UnlockOptions) names(paths []string, own func() ([]string, error)) (_ []string, err error) {
	switch {
	case o.Literal:
	case o.Force:
		paths = workpath.WithTargets(paths)
	default:
		paths, err = workpath.WithOwnTargets(paths, own)
	}
	return workpath.Spellings(paths, workpath.PerCommand), err
}

// ownLocks lists the paths that one of the caller's loops has locked, or all of its loops if loop is "".
func (b *Board) ownLocks(ctx context.Context, loop string) (paths []string, _ error) {
	me, err := b.c.Cluster().WhoAmI(ctx)
	if err != nil {
		return nil, err
	}
	for q := (&wirepb.LocksQuery{Holder: cmp.Or(me.GetActingFor(), me.GetPrincipal())}); ; {
		page, _, err := b.Locks(ctx, q, ReadOptions{})
		for _, lock := range page.GetLocks() {
			if loop == "" || lock.Loop == loop {
				paths = append(paths, lock.Path)
			}
		}
		if q.After = page.GetNext(); q.After == "" {
			return paths, err
		}
	}
}

// ends tells whether an unlock of some paths ends a lease of its loop.
func (o UnlockOptions) ends(paths []string, lease *Lease) bool {
	locked, isLock := boardpb.LockPath(lease.Key())
	return isLock && slices.ContainsFunc(paths, func(named string) bool {
		if o.Generation > 0 {
			return named != "" && path.Clean(named) == locked && lease.Generation() <= o.Generation
		}
		return covers(named, locked)
	})
}

// Unlock ends the locks on and below some paths; "." covers all. A Loop ends its own, and a Board those of all
// the caller's loops. Tally.Changed counts them. Tally.Forbidden counts the locks of others there, and Result.Locks
// lists the first few. A link's target is unlocked with it, unless the caller keeps another link to it locked.
func (w writes) Unlock(ctx context.Context, paths []string, opts UnlockOptions) (*boardpb.Result, error) {
	paths, err := opts.names(paths, func() ([]string, error) { return w.board.ownLocks(ctx, "") })
	if err != nil {
		return nil, err
	}
	ctx = partway.Track(ctx)
	for ended := uint64(0); ; {
		op := &boardpb.UnlockPaths{Paths: paths, Generation: opts.Generation, Force: opts.Force}
		res, err := w.send(ctx, &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: op}})
		if err != nil || res.Tally == nil {
			return res, ofAllCommands(ctx, err)
		}
		res.Tally.Changed += ended
		ended = res.Tally.Changed
		// Next is not 0 if more locks remain, which takes another command. A caller's own idempotency key allows only one command.
		if res.Next == 0 || stringFrom(ctx, identityKey) != "" {
			return res, nil
		}
	}
}

// Locks reads a page of the locks on paths, and who waits for some.
func (b *Board) Locks(ctx context.Context, q *wirepb.LocksQuery, opts ReadOptions) (*wirepb.LocksAnswer, Read, error) {
	if len(q.GetPaths()) > 0 {
		q = proto.CloneOf(q)
		q.Paths = workpath.Spellings(q.Paths, workpath.PerQuery)
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Locks{Locks: q}})
	return resp.GetLocks(), at, err
}

// grantedLocks describes each lock of a grant as the grant of a lease.
func grantedLocks(res *boardpb.Result) []grant {
	out := make([]grant, len(res.Locks))
	for i, lock := range res.Locks {
		// -1 stands for no time left, because 0 would mean a whole duration.
		left := cmp.Or(lock.ExpiresInMs, -1)
		if lock.Item != "" && !lock.Ended {
			// A lock for an item has no expiry of its own. It is given a whole duration here, which keepalives renew.
			left = lock.DurationMs
		}
		out[i] = grant{boardpb.LockKey(lock.Path), &boardpb.Result{Generation: lock.Generation, DurationMs: lock.DurationMs,
			ExpiresInMs: left, Renewed: lock.Renewed}}
	}
	return out
}
