package land

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
	wirepb "raftboard/transport/pb"
)

// The landing line is the queue in which finished attempts are checked and land. With parallel checks it is a merge
// train: each attempt is checked on top of the commit that its predecessor proposes, before that commit has landed.
//
// The line is made of path locks on the board. An attempt that checks alone locks the line's whole path. With parallel
// checks, each locks a path of its own below that, and the generations of these locks give their order. So the board
// keeps the two kinds apart, and takes a dead worker out of the line.
//
// The line only avoids wasted checks, and is not needed for correctness. Whatever locks and notes say, a commit lands only if the branch
// has its parent.

func (b *Branch) linePath() string { return ".git/landing/" + b.Name }

func isWithin(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

const lineEvery = 100 * time.Millisecond

func (a *attempt) joinLine(ctx context.Context) (*client.Lock, error) {
	path := a.linePath()
	if a.ParallelChecks > 1 {
		path += "/" + a.id.inRef()
	}
	opts := client.LockOptions{Duration: a.Lease.Duration()}
	for {
		if lock, busy, err := tryLock(ctx, a.Lease.Loop(), a.linePath(), []string{path}, opts); !busy {
			return lock, err
		}
		opts.Wait = client.MaxWait // only the first try does not wait
	}
}

// tryLock locks paths within dir. busy says that another attempt is in the way, so that the caller should wait. If the
// obstacle is a lock on all paths of the board, tryLock returns neither a lock nor busy: such a lock keeps others off
// the files, and must not stop landing. It also returns neither if waiting would deadlock.
func tryLock(ctx context.Context, loop *client.Loop, dir string, paths []string, opts client.LockOptions) (_ *client.Lock, busy bool, _ error) {
	opts.Literal = true
	lock, res, err := loop.Lock(ctx, paths, opts)
	if res, err = client.SplitOutcome(res, err); lock != nil || err != nil {
		return lock, false, err
	}
	heldByAttempt := len(res.Locks) == 0 || isWithin(res.Locks[0].Path, dir)
	return nil, heldByAttempt && res.Field != boardpb.FieldDeadlock, nil
}

// locksWithin lists the locks within dir that overlap some paths, the oldest first.
func (b *Branch) locksWithin(ctx context.Context, dir string, paths ...string) (locks []*boardpb.PathLock, err error) {
	for q := (&wirepb.LocksQuery{Paths: paths}); ; {
		page, _, err := b.Board.Locks(ctx, q, client.ReadOptions{})
		locks = append(locks, page.GetLocks()...)
		q.After = page.GetNext()
		if q.After == "" {
			slices.SortFunc(locks, func(x, y *boardpb.PathLock) int { return cmp.Compare(x.Generation, y.Generation) })
			return slices.DeleteFunc(locks, func(l *boardpb.PathLock) bool { return !isWithin(l.Path, dir) }), err
		}
	}
}

func (b *Branch) readLine(ctx context.Context) ([]*boardpb.PathLock, error) {
	return b.locksWithin(ctx, b.linePath(), b.linePath())
}

// inTrain tells whether others may be checked at the same time.
func (a *attempt) inTrain() bool { return a.lock != nil && a.ParallelChecks > 1 }

// position is what an attempt has ahead of it in the line. An attempt "stands aside" if its candidate will not land,
// because it has failed or is empty. Those behind then skip it.
type position struct {
	first       bool      // nobody is ahead, or all of those stand aside
	predecessor attemptID // otherwise, the nearest attempt ahead that does not
	commit      string    // what the predecessor proposes; "" if nothing yet
	tooFarBy    int       // how many must leave before this attempt may check
}

var errOutOfLine = errors.New("the place in the line has run out")

func (a *attempt) readPosition(ctx context.Context) (position, error) {
	if !a.inTrain() {
		return position{first: true}, nil
	}
	line, err := a.readLine(ctx)
	place := slices.IndexFunc(line, func(l *boardpb.PathLock) bool { return l.Generation == a.lock.Generation() })
	switch {
	case err != nil || place < 0:
		return position{}, cmp.Or(err, errOutOfLine)
	case place >= a.ParallelChecks:
		return position{tooFarBy: place + 1 - a.ParallelChecks}, nil
	}
	for _, lock := range slices.Backward(line[:place]) {
		// A lock's path ends in its attempt's id, written as in a Git ref. So a ref is made up in order to parse the id.
		kind, id := parseAttemptRef(a.refs() + checkRefs + strings.TrimPrefix(lock.Path, a.linePath()+"/"))
		if kind == "" { // the lock names no attempt
			continue
		}
		item, err := a.readItem(ctx, id.Key)
		switch note := id.noteIn(item.GetReview()); {
		case err != nil:
			return position{}, err
		case id.holds(item.Lease) && !note.Aside:
			return position{predecessor: id, commit: note.Proposed}, nil
		// The predecessor has completed its item, and is still pushing its commit to the branch.
		case id.completed(item.Lease) && note.Commit != "":
			return position{predecessor: id, commit: note.Commit}, nil
		}
	}
	return position{first: true}, nil
}

// followUntilFirst waits until the attempt is first in the line. Meanwhile it checks the work on top of each commit
// that its predecessor proposes.
func (a *attempt) followUntilFirst(ctx context.Context) error {
	missing := "" // a proposed commit that turned out not to have been pushed
	for {
		var p position
		err := a.retryOnBoard(ctx, func() (err error) {
			p, err = a.readPosition(ctx)
			return err
		})
		if err != nil || p.first {
			return err
		}
		nothingNew := p.commit == "" || p.commit == a.candidate.base || p.commit == missing
		if nothingNew || planted.Bug("M65") && a.candidate.movesTip() {
			if concurrent.Sleep(ctx, min(time.Duration(1+2*p.tooFarBy)*lineEvery, watchEvery)) != nil {
				return context.Cause(ctx)
			}
			continue
		}
		v, err := a.look(ctx)
		if err != nil {
			return err
		}
		// The commit counts only if the remote has the predecessor's ref to it. The check runs that commit's code, so it must
		// come from somebody who may push, and not just write to the board.
		if v.refs[p.predecessor.refOf(checkRefs, p.commit)] != p.commit {
			missing = p.commit
		} else if err := a.makeCandidate(ctx, p.commit, p.commit); err != nil {
			return err
		}
	}
}

var errOutdated = errors.New("the line ahead of this item has changed")

// whileBehind returns a context that ends once the attempt no longer comes right after commit. It compares commit with
// what the predecessor proposes, or with the tip if the attempt is first.
func (a *attempt) whileBehind(ctx context.Context, commit string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for a.inTrain() && !planted.Bug("M65") && concurrent.Sleep(ctx, 2*lineEvery) == nil {
			p, err := a.readPosition(ctx)
			if p.first {
				var t tip
				t, err = a.readTip(ctx)
				p.commit = t.Commit
			}
			// Any other error, such as an outage of the board, lets the check go on.
			if err == nil && p.commit != commit || errors.Is(err, errOutOfLine) {
				cancel(errOutdated)
			}
		}
	}()
	return ctx, func() { cancel(nil); <-stopped }
}

// propose lets those behind build on a commit that has not been checked yet.
func (a *attempt) propose(ctx context.Context, commit string) error {
	if !a.inTrain() {
		return nil
	}
	ref := a.refs() + a.id.refOf(checkRefs, commit)
	err := a.push(ctx, commit, ref)
	if err == nil {
		a.note.Proposed = commit
		a.passingRefs[ref] = true // the ref is deleted once the work has landed
	}
	return err
}
