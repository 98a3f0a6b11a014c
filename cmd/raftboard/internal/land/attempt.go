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
	"raftboard/client/worker/kept"
	"raftboard/client/worker/workerlimit"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
	wirepb "raftboard/transport/pb"
)

// Task is a claimed item, and the command that works on it.
type Task struct {
	Lease *client.Lease
	Input []byte
	Env   []string
	Log   job.Log
	Run   func(context.Context, Place) (client.Done, error) // applies the time limit itself
	// Files uploads the files that the command has left for its result. If the command has sent the board a result itself
	// (an offer), Files returns the files of that offer. If the upload fails, the files stay on this machine, together with
	// memo, which describes the work. Kept gives both to a later attempt.
	Files func(ctx context.Context, offer *boardpb.Offer, memo []byte) ([]*boardpb.Attachment, error)
	Kept  func(context.Context) (_ client.Done, found bool, _ error)
}

// Place is where a command runs.
type Place struct {
	Dir   string
	Tree  string // the top of the work tree
	Env   []string
	Rules string // for an agent's prompt
}

// attempt is one claim of an item: it prepares a work tree, runs the command, commits the changes and lands them.
//
// Meanwhile the item is under review on the board. A completion then does not end the item, but is stored as an offer.
// The attempt also stores a note with the item, which tells readers its stage and tells the next attempt where the work
// is.
type attempt struct {
	*Branch
	Task
	id       attemptID
	tree     *tree
	note     landnote.Note
	sentNote string // the note as the board last got it

	done    client.Done
	cites   []string
	offered bool // the board has done and cites as an offer
	inDoubt bool // a completion got no answer

	commandFailed   bool
	commandsMessage bool // the commit's subject is the command's, not the worker's
	uncommitted     bool // the finished work is handed over without a commit that could land
	// secured is true once the board has the result and the remote has the commit, so that any worker could land the work.
	secured     bool
	pushed      string          // the last commit that the pre-push hook has passed
	passingRefs map[string]bool // temporary refs on the remote, to be deleted once the work has landed
	candidate   candidate
	lock        *client.Lock // the place in the landing line (train.go)
	turn        *client.Lock // the lock on the work's files (turns.go)
	lostRaces   int          // conflicts with faster items, which used no attempt
	takesTurn   bool         // the next attempt must lock the work's files first

	hasPrerequisites bool
	// landingStart is the tip's Start at the time when the prerequisites were checked. It changes when a person resumes landing.
	landingStart string

	inherited    []*boardpb.Attachment // the attachments of the earlier work
	clearedOffer bool                  // this attempt began a new review, which removed the earlier offer
}

// Attempt runs a task in a work tree of its own. It returns nil once it has completed the item. Otherwise it has saved the work, and the
// error tells the worker whether to fail, postpone or park the item, as the error of any job does.
func (b *Branch) Attempt(ctx context.Context, task Task) error {
	task.Env = b.clone.environment(task.Env)
	a := &attempt{Branch: b, Task: task, id: attemptID{task.Lease.Key(), task.Lease.Generation()}, passingRefs: map[string]bool{}}
	err := a.work(ctx)
	// A failure that is not the command's own is marked as a failed check, which gets no extra tries. Extra tries are meant for
	// a provider's outage, and here they would only pay for the same work again.
	if !a.commandFailed {
		err = workerlimit.AsFailedCheck(err)
	}
	if a.tree == nil {
		return err
	}
	// The type of the error says what a later attempt does with the work. It commits uncommitted work, and runs the command again
	// on top of mendable work.
	if is[uncommitted](err) && ctx.Err() == nil {
		err = a.keepUncommitted(ctx, err)
	} else if is[mendable](err) && ctx.Err() == nil {
		a.note.Next = a.nextWork()
	}
	ctx = context.WithoutCancel(ctx)
	if err != nil {
		a.passOnFiles(ctx)
		if unsaved := a.saveOwn(ctx); unsaved != nil {
			b.warn(ctx, unsaved)
			return err
		}
	} else {
		b.clone.forgetRefusal(a.tree.Ref)
	}
	// The ref with the saved work must stay. A sweep removes the other temporary refs, which would slow down every fetch.
	delete(a.passingRefs, a.ownRef())
	if len(a.passingRefs) > 0 {
		concurrent.Notify(b.sweepNow)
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
	v, err := a.findStart(ctx, item.Lease)
	if err != nil {
		return a.postponeStart(ctx, err)
	}
	unstored, err := a.keptWork(ctx) // finished work that stayed on this machine because its upload failed, or nil
	if err != nil {
		return err
	}
	from := a.note.From // the work of an earlier attempt, or nil
	needsCommand := unstored == nil && (from == nil || from.FinishedFor == "")
	// The board granted this lease only for finishing stored work, so the command must not run. The item goes back.
	if needsCommand && a.Lease.FinishOnly() {
		if from != nil {
			a.note.Commit, a.note.Ref = from.Commit, from.Ref
			a.reportStage(ctx, landnote.Saved, nil)
		}
		return client.RetryAfter(time.Millisecond, kept.ErrNeedsJob)
	}
	a.tree = a.newTree(a.id, v.base(), a.Env)
	a.note.Ref = a.tree.Ref
	switch {
	case unstored != nil:
		err = a.takeOverKept(ctx, unstored)
	case needsCommand:
		err = a.runCommand(ctx, item.GetReview())
	case from.Form == landnote.Uncommitted:
		err = a.commitEarlier(ctx, item.Review.Offer)
	default:
		err = a.takeOver(ctx, from, item.Review.Offer)
	}
	if err != nil {
		return err
	}
	planted.Point("land.committed")
	// The worker was aborted during the landing. The finished work is handed over, so that the command need not run again.
	if err = a.land(ctx); err != nil && errors.Is(context.Cause(ctx), client.ErrAborted) {
		parting, cancel := a.partingContext(ctx)
		defer cancel()
		_ = a.handOver(parting, nil) // the item goes back without a delay
	}
	return err
}

// findStart waits for the item's turn at its files (turns.go), and returns the state of the branch from which the work starts.
func (a *attempt) findStart(ctx context.Context, item *boardpb.Lease) (v view, err error) {
	if from := a.note.From; from != nil {
		a.lostRaces = from.LostRaces
		a.takesTurn = from.TakesTurn
		a.note.Stage = landnote.Working
		if err := a.resumeReview(ctx, from); err != nil {
			return v, err
		}
	}
	if err = a.fetchEarlier(ctx); err == nil {
		err = a.takeTurn(ctx)
	}
	if err == nil {
		v, err = a.look(ctx)
	}
	if err == nil {
		err = a.checkPrerequisites(ctx, item, v)
	}
	return v, err
}

// runCommand prepares the work tree and runs the command. After a success, the work is committed, a.done has the result, and the
// result's files are uploaded.
func (a *attempt) runCommand(ctx context.Context, earlier *boardpb.ItemReview) error {
	conflicts, err := a.prepare(ctx)
	// If this worker has never prepared a tree and there is no earlier work, a mistake in the flags is more likely than bad luck.
	isFirstTry := ctx.Err() == nil && !a.prepared.Load() && a.note.From == nil
	if err != nil && isFirstTry || errors.Is(err, errSameName) {
		return fmt.Errorf("%w: %w", job.ErrNotStarted, err)
	}
	if err != nil {
		return a.postponeStart(ctx, err)
	}
	if !a.prepared.Load() {
		if err := a.tree.findMissingTools(ctx); err != nil {
			return cmp.Or(context.Cause(ctx), fmt.Errorf("%w: %w", job.ErrNotStarted, err))
		}
		a.prepared.Store(true)
	}
	rules := a.rules(conflicts) + a.inheritFiles(ctx, earlier)
	if err := a.beginReview(ctx); err != nil {
		return err
	}
	a.clearedOffer = true
	a.tree.InUse = true
	if err := a.tree.writeRecord(); err != nil {
		return a.postponeStart(ctx, err)
	}
	planted.Point("land.prepared")
	place := a.place()
	const namedInEnv = 200
	place.Env = append(place.Env, "RAFTBOARD_CONFLICTS="+strings.Join(conflicts[:min(len(conflicts), namedInEnv)], "\n"))
	place.Rules = rules
	stopTurnTimer := a.limitTurn(ctx)
	done, runErr := a.Run(ctx, place)
	stopTurnTimer()
	// An UnfinishedError means that the command exited with 0. It may have offered its result itself, which is looked up below.
	if _, exitedWell := errors.AsType[*job.UnfinishedError](runErr); runErr != nil && !exitedWell {
		a.commandFailed = true
		return runErr
	}
	item, err := a.readOwnItem(ctx)
	switch offer := item.GetReview().GetOffer(); {
	// The item could not be read, or the command has neither returned a result nor offered one.
	case err != nil || offer == nil && runErr != nil:
		a.commandFailed = runErr != nil
		return cmp.Or(runErr, err)
	case offer != nil:
		a.accept(offer, item.Lease.Owner)
	default:
		a.cites, done.Cites = done.Cites, nil
		a.done = done
	}
	// The files are uploaded if the work lands or is kept. Doing that later, in the landing line, would hold up other items.
	err = a.commit(ctx)
	if committed := err == nil; committed || is[mendable](err) || is[uncommitted](err) {
		return cmp.Or(a.storeFiles(ctx, item.GetReview().GetOffer(), committed), err)
	}
	return err
}

// prepare makes the work tree, applies the earlier work and runs --setup. It returns the files in which that work
// conflicts.
func (a *attempt) prepare(ctx context.Context) (conflicts []string, err error) {
	t := a.tree
	if err := t.checkOut(ctx); err != nil {
		return nil, err
	}
	if err := cmp.Or(t.checkLetterCase(ctx), t.disownCheckout(ctx), t.updateSubmodules(ctx)); err != nil {
		return nil, err
	}
	if a.note.From != nil {
		if conflicts, err = t.applyEarlier(ctx, a.note.From.Commit); err != nil {
			return nil, unusableWork{fmt.Errorf("the earlier work does not apply: %w", err)}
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
	if err == nil && a.note.From != nil {
		err = a.mergeSetupAndWork(ctx)
	}
	if err != nil {
		return nil, err
	}
	return conflicts, t.noteShared(ctx)
}

// accept takes an offer as this attempt's result. me is this worker's name.
func (a *attempt) accept(offer *boardpb.Offer, me string) {
	a.done = client.Done{Result: offer.Result, Attachments: offer.Attachments}
	a.cites = offer.Cites
	a.offered = true
	// Only the worker that made the offer may write its results key.
	if offer.Worker == me {
		a.done.ResultsKey = offer.ResultsKey
	}
}

func (a *attempt) beginReview(ctx context.Context) error {
	a.note.Stage = landnote.Working
	op := a.id.review(boardpb.ReviewStep_REVIEW_STEP_BEGIN, a.note)
	op.GetReview().CarriedFiles = a.inherited
	return a.stepReview(ctx, op)
}

// stepReview sends the board a step of the item's review, such as its beginning, which carries the note.
func (a *attempt) stepReview(ctx context.Context, op *boardpb.TxnOp) error {
	a.sentNote = string(op.GetReview().Note)
	return a.retryOnBoard(ctx, func() error { return accepted(a.Lease.Loop().Txn(ctx, nil, []*boardpb.TxnOp{op})) })
}

// readOwnItem reads the attempt's item from the board. It fails if the lease has ended, which the command itself may have caused.
func (a *attempt) readOwnItem(ctx context.Context) (item *wirepb.ReviewAnswer, err error) {
	err = a.retryOnBoard(ctx, func() (err error) {
		item, _, err = a.Board.Review(ctx, &wirepb.ReviewQuery{Key: a.id.Key, WithResult: true}, client.ReadOptions{})
		return err
	})
	if err == nil && !a.id.holds(item.Lease) {
		return nil, client.ErrLost
	}
	return item, err
}

// retryOnBoard repeats a call to the board for as long as the lease lasts, unless the error is one that waiting cannot end.
func (a *attempt) retryOnBoard(ctx context.Context, call func() error) error {
	for n := 0; ; n++ {
		err := call()
		mustStartOver := errors.Is(err, errTipMoved) || errors.Is(err, errOutOfLine)
		if err == nil || isFinal(err) || mustStartOver {
			return err
		}
		a.warn(ctx, err)
		if concurrent.Sleep(ctx, pause(n, 2*time.Second)) != nil {
			return context.Cause(ctx)
		}
	}
}

// reportStage stores the attempt's stage and its problem, if any, in the note. That is only for readers: landing does not
// depend on it.
func (a *attempt) reportStage(ctx context.Context, stage string, problem error) {
	a.note.Stage, a.note.Problem = stage, ""
	if problem != nil {
		a.note.Problem = cut(a.Mask(problem.Error()), 600)
	}
	a.warn(ctx, problem)
	a.sendNote(ctx)
}

// waitThrough pauses after the n-th failure that is not the item's fault, and tells whether to try again.
func (a *attempt) waitThrough(ctx context.Context, n int, problem error) bool {
	a.reportStage(ctx, landnote.HeldUp, problem)
	// After repeated failures, give up the lock on the work's files. The trouble may be only this machine's, and must not block others.
	if n >= 3 && a.turn != nil && a.turn.Unlock(ctx) == nil {
		a.turn = nil
	}
	return a.wait(ctx, n)
}

func (a *attempt) sendNote(ctx context.Context) {
	if text := string(asJSON(a.note)); text != a.sentNote {
		err := a.storeNote(ctx, a.id, a.note)
		a.warn(ctx, err)
		if err == nil {
			a.sentNote = text
		}
	}
}

// ErrCannotStart marks an item that was postponed before its command ran. The worker has warned of the cause.
var ErrCannotStart = errors.New("the command cannot start yet")

// postponeStart gives back an item whose command cannot start now.
func (a *attempt) postponeStart(ctx context.Context, problem error) error {
	a.note.Ref = ""
	delay := pause(len(a.Lease.Previous()), 30*time.Second)
	switch {
	case is[waitsForTurn](problem): // takeTurn has stored the note
	case is[unusableWork](problem) && ctx.Err() == nil:
		return a.awaitEarlier(ctx, problem)
	case errors.Is(problem, errPrerequisiteDropped):
		a.reportStage(ctx, landnote.HeldUp, problem)
		a.warn(ctx, a.ask(ctx, "dropped "+a.landingStart, a.note.Problem))
	default: // the next item would fail in the same way, so wait here rather than run through the whole queue
		a.reportStage(ctx, landnote.HeldUp, problem)
		a.wait(ctx, 2+len(a.Lease.Previous()))
		delay = time.Second
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return client.RetryAfter(delay, fmt.Errorf("%w: %w", ErrCannotStart, problem))
}

func (a *attempt) place() Place {
	dir := filepath.Join(a.tree.Dir, a.clone.subdir)
	_ = os.MkdirAll(dir, 0o777) // if that fails, so does the start of the command
	return Place{Dir: dir, Tree: a.tree.Dir, Env: slices.Concat(a.Env, []string{"PWD=" + dir, "RAFTBOARD_CHECKOUT=" + a.clone.dir, "RAFTBOARD_WORK_TREE=" + a.tree.Dir})}
}

// limited applies the worker's time limit to a setup, a check or a hook.
func (b *Branch) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	if b.TimeLimit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, b.TimeLimit, fmt.Errorf("%w of %v", client.ErrTimeLimit, b.TimeLimit))
}

func (a *attempt) setUp(ctx context.Context) error {
	err := a.shell(ctx, "setup", a.Setup)
	a.tree.isSetUp = err == nil
	return err
}

// shell runs --setup, --check or a Git hook in the work tree.
func (a *attempt) shell(ctx context.Context, name, line string) error {
	if line == "" {
		return nil
	}
	ctx, cancel := a.limited(ctx)
	defer cancel()
	place, log := a.place(), a.Log
	// Both streams are logged as standard error, because the board drops an attempt's standard output once that is its result.
	log.Stdout = log.Stderr
	_, err := (&job.Runner{Argv: program.Shell(line), Dir: place.Dir, Guard: a.Guard, RequireFinish: true}).Run(ctx, nil, place.Env, log)
	if _, exitedWell := errors.AsType[*job.UnfinishedError](err); exitedWell {
		return nil
	}
	return fmt.Errorf("the %s failed: %w", name, err)
}

func (a *attempt) log(format string, args ...any) {
	_, _ = fmt.Fprintf(a.Log.Stderr, "raftboard: "+format+"\n", args...) // a log takes everything
}
