package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/system/concurrent"
	"raftboard/internal/testing/planted"
	"raftboard/internal/worker/landnote"
	wirepb "raftboard/transport/pb"
)

// Task is a claimed item, and the command that works on it.
type Task struct {
	Lease *client.Lease
	Input []byte
	Env   []string
	Log   job.Log
	Run   func(context.Context, Place) (client.Done, error)
	// Files stores what the command has left for its result. If the command has made an offer, it returns the files of that.
	// If it fails, it keeps the files with the memo, and Kept gives both to a later attempt on this machine.
	Files func(ctx context.Context, offer *boardpb.Offer, memo []byte) ([]*boardpb.Attachment, error)
	Kept  func(context.Context) (_ client.Done, found bool, _ error)
}

// Place is where a command runs.
type Place struct {
	Dir   string
	Env   []string
	Rules string // for an agent's prompt
}

type attempt struct {
	*Branch
	Task
	id   attemptID
	tree *tree
	note landnote.Note

	done    client.Done
	cites   []string
	offered bool // the board has done and cites
	// The candidate is the work on top of checkedOn. It has passed the check.
	candidate, checkedOn string
	inDoubt              bool // a completion got no answer

	inherited    []*boardpb.Attachment // of the earlier work
	clearedOffer bool                  // by beginning a new review
}

// mendable is a failure after which the next attempt goes on with the work.
type mendable struct{ error }

func (m mendable) Unwrap() error { return m.error }

// Attempt runs a task in a work tree of its own. It returns nil once it has completed the item. Otherwise it has saved
// the work, and the error is that of a work function.
func (b *Branch) Attempt(ctx context.Context, task Task) error {
	task.Env = b.clone.environment(task.Env)
	a := &attempt{Branch: b, Task: task, id: attemptID{task.Lease.Key(), task.Lease.Generation()}}
	err := a.work(ctx)
	if a.tree == nil {
		return err
	}
	if _, is := errors.AsType[mendable](err); is && ctx.Err() == nil {
		a.note.Next = &landnote.Work{}
	}
	ctx = context.WithoutCancel(ctx)
	if err != nil {
		a.passOnFiles(ctx)
		if unsaved := a.saveOwn(ctx); unsaved != nil {
			b.warn(ctx, unsaved)
			return err
		}
	}
	b.warn(ctx, a.tree.remove())
	return err
}

func (a *attempt) work(ctx context.Context) error {
	item, err := a.readOwnItem(ctx)
	if err != nil {
		return err
	}
	a.note = landnote.Note{Branch: a.Name, From: a.earlierWork(item)}
	v, err := a.look(ctx)
	if err == nil {
		err = a.fetchEarlier(ctx)
	}
	if err != nil {
		return a.putOff(ctx, err)
	}
	kept, err := a.keptWork(ctx)
	if err != nil {
		return err
	}
	a.tree = a.newTree(a.id, v.base(), a.Env)
	a.note.Ref = a.tree.Ref
	if kept != nil {
		err = a.takeOverKept(ctx, kept)
	} else if from := a.note.From; from != nil && from.FinishedFor != "" {
		err = a.takeOver(ctx, from.Commit, item.Review.Offer)
	} else {
		err = a.runCommand(ctx, item.GetReview())
	}
	if err != nil {
		return err
	}
	planted.Point("land.committed")
	if err = a.land(ctx); err != nil && errors.Is(context.Cause(ctx), client.ErrAborted) { // the command need not run again
		parting, cancel := a.lastPush(ctx)
		defer cancel()
		_ = a.handOver(parting, nil) // the item goes back without a delay
	}
	return err
}

// runCommand ends with the work committed and the result at hand, with its files stored.
func (a *attempt) runCommand(ctx context.Context, earlier *boardpb.ItemReview) error {
	conflicts, err := a.prepare(ctx)
	if err != nil && ctx.Err() == nil && !a.prepared.Load() && a.note.From == nil { // a mistake in the flags is more likely than bad luck
		return fmt.Errorf("%w: %w", job.ErrNotStarted, err)
	}
	if err != nil {
		return a.putOff(ctx, err)
	}
	a.prepared.Store(true)
	rules := a.rules(conflicts) + a.inheritFiles(ctx, earlier)
	if err := a.beginReview(ctx, boardpb.ReviewStep_REVIEW_STEP_BEGIN); err != nil {
		return err
	}
	a.tree.InUse, a.clearedOffer = true, true
	if err := a.tree.writeRecord(); err != nil {
		return a.putOff(ctx, err)
	}
	planted.Point("land.prepared")
	place := a.place()
	const namedInEnv = 200
	place.Env = append(place.Env, "RAFTBOARD_CONFLICTS="+strings.Join(conflicts[:min(len(conflicts), namedInEnv)], "\n"))
	place.Rules = rules
	limited, cancel := a.limited(ctx)
	done, ended := a.Run(limited, place)
	cancel()
	if _, exitedWell := errors.AsType[*job.UnfinishedError](ended); ended != nil && !exitedWell {
		return ended
	}
	item, err := a.readOwnItem(ctx)
	switch offer := item.GetReview().GetOffer(); {
	case err != nil || offer == nil && ended != nil:
		return cmp.Or(ended, err)
	case offer != nil:
		a.accept(offer, item.Lease.Owner)
	default:
		a.cites, done.Cites = done.Cites, nil
		a.done = done
	}
	limited, cancel = a.limited(ctx) // for the hooks
	defer cancel()
	err = a.commit(limited)
	if _, goesOn := errors.AsType[mendable](err); goesOn || err == nil { // before the line, where an upload would hold up the others
		return cmp.Or(a.storeFiles(ctx, item.GetReview().GetOffer(), err == nil), err)
	}
	return err
}

func (a *attempt) prepare(ctx context.Context) (conflicts []string, err error) {
	t := a.tree
	if err := t.checkOut(ctx); err != nil {
		return nil, err
	}
	if err := t.updateSubmodules(ctx); err != nil {
		return nil, err
	}
	if a.note.From != nil {
		t.Refused = a.clone.wasRefused(ctx, a.note.From.Commit)
		if conflicts, err = t.applyEarlier(ctx, a.note.From.Commit); err != nil {
			a.note.From = nil // or no attempt could ever start
			a.prepared.Store(true)
			return nil, fmt.Errorf("the earlier work does not apply, so the next attempt starts without it: %w", err)
		}
	}
	if err = t.copySettings(ctx); err == nil && a.Setup != "" {
		err = t.watchSetup(ctx, func() error {
			err := a.setUp(ctx)
			if err == nil || a.note.From == nil {
				return err
			}
			a.log("%v; the earlier work may be the cause, so the command runs all the same", err)
			return nil
		})
	}
	if err != nil {
		return nil, err
	}
	return conflicts, t.noteShared(ctx)
}

// takeOver makes ready to land what an earlier attempt has finished.
func (a *attempt) takeOver(ctx context.Context, commit string, offer *boardpb.Offer) error {
	prepare := a.tree.checkOut
	if a.Check == "" && a.clone.hasPushHook() {
		prepare = a.prepareForHook
	}
	err := prepare(ctx)
	if err != nil {
		return a.putOff(ctx, err)
	}
	a.log("the work of an earlier attempt only has to land, so the command does not run again")
	a.tree.Commit = commit
	a.accept(offer, a.Worker)
	return a.beginReview(ctx, boardpb.ReviewStep_REVIEW_STEP_RESUME)
}

func (a *attempt) accept(offer *boardpb.Offer, me string) {
	a.done, a.cites, a.offered = client.Done{Result: offer.Result, Attachments: offer.Attachments}, offer.Cites, true
	if offer.Worker == me { // only its owner may write that key
		a.done.ResultsKey = offer.ResultsKey
	}
}

func (a *attempt) beginReview(ctx context.Context, step boardpb.ReviewStep) error {
	a.note.Stage = landnote.Working
	send := func(carried []*boardpb.Attachment) error {
		op := a.id.review(step, a.note)
		op.GetReview().CarriedFiles = carried
		return accepted(a.Lease.Loop().Txn(ctx, nil, []*boardpb.TxnOp{op}))
	}
	return a.insist(ctx, func() error {
		err := send(a.inherited)
		if errors.Is(err, client.ErrNotActive) && len(a.inherited) > 0 { // below feature level 5, only passOnFiles keeps them
			return send(nil)
		}
		return err
	})
}

// readOwnItem fails if the lease has ended, perhaps by the command's own doing.
func (a *attempt) readOwnItem(ctx context.Context) (item *wirepb.ReviewAnswer, err error) {
	err = a.insist(ctx, func() (err error) {
		item, _, err = a.Board.Review(ctx, &wirepb.ReviewQuery{Key: a.id.Key, WithResult: true}, client.ReadOptions{})
		return err
	})
	if err == nil && !a.id.holds(item.Lease) {
		return nil, client.ErrLost
	}
	return item, err
}

// insist repeats a call to the board for as long as the lease lasts.
func (a *attempt) insist(ctx context.Context, call func() error) error {
	for n := 0; ; n++ {
		err := call()
		if err == nil || isFinal(err) || errors.Is(err, errTipMoved) {
			return err
		}
		if a.warn(ctx, err); concurrent.Sleep(ctx, pause(n, 2*time.Second)) != nil {
			return context.Cause(ctx)
		}
	}
}

// tell shows readers how far the attempt is. Landing does not depend on it.
func (a *attempt) tell(ctx context.Context, stage string, problem error) {
	words := ""
	if problem != nil {
		words = cut(a.Mask(problem.Error()), 600)
	}
	if a.warn(ctx, problem); stage != a.note.Stage || words != a.note.Problem {
		a.note.Stage, a.note.Problem = stage, words
		a.warn(ctx, a.storeNote(ctx, a.id, a.note))
	}
}

// ErrCannotStart marks an item that was postponed before its command ran. The worker has warned of the cause.
var ErrCannotStart = errors.New("the command cannot start yet")

// putOff gives back an item whose command cannot start now. It waits first, or the slot would run through the whole queue.
func (a *attempt) putOff(ctx context.Context, problem error) error {
	a.note.Ref = ""
	a.tell(ctx, landnote.HeldUp, problem)
	if a.wait(ctx, 2+len(a.Lease.Previous())); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return client.RetryAfter(time.Second, fmt.Errorf("%w: %w", ErrCannotStart, problem))
}

func (a *attempt) place() Place {
	dir := filepath.Join(a.tree.Dir, a.clone.subdir)
	_ = os.MkdirAll(dir, 0o777) // if that fails, so does the start of the command
	return Place{Dir: dir, Env: slices.Concat(a.Env, []string{"PWD=" + dir, "RAFTBOARD_CHECKOUT=" + a.clone.dir})}
}

func (b *Branch) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	if b.TimeLimit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, b.TimeLimit, fmt.Errorf("%w of %v", client.ErrTimeLimit, b.TimeLimit))
}

func (a *attempt) setUp(ctx context.Context) error { return a.shell(ctx, "setup", a.Setup) }

// shell runs --setup or --check.
func (a *attempt) shell(ctx context.Context, name, line string) error {
	if line == "" {
		return nil
	}
	ctx, cancel := a.limited(ctx)
	defer cancel()
	place, log := a.place(), a.Log
	log.Stdout = log.Stderr // the board drops the standard output of an attempt once that is its result
	_, err := (&job.Runner{Argv: []string{"sh", "-c", line}, Dir: place.Dir, Guard: a.Guard, RequireFinish: true}).Run(ctx, nil, place.Env, log)
	if _, exitedWell := errors.AsType[*job.UnfinishedError](err); exitedWell {
		return nil
	}
	return fmt.Errorf("the %s failed: %w", name, err)
}

func (a *attempt) log(format string, args ...any) {
	_, _ = fmt.Fprintf(a.Log.Stderr, "raftboard: "+format+"\n", args...) // a log takes everything
}
