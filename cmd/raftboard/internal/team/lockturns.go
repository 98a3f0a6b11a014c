package team

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

var errElsewhere = errors.New("its job or its outer lock runs on another machine, in another container or as another user") // constant

// placeIn finds this process among the commands that share a loop.
func placeIn(loop string) (turnPlace, error) {
	if place, found := turnInside(cli.Getenv(turnVariable), loop); found {
		return place, nil
	}
	if !inherits(loop) {
		return outermostTurn(os.TempDir(), loop)
	}
	// The worker's temporary directory counts, because the commands of a job may each set their own.
	if dir := job.OwnStepDir(); dir.IsLocal() {
		return outermostTurn(filepath.Dir(string(dir)), loop)
	}
	return turnPlace{}, errElsewhere
}

// inherits tells whether this process has the loop from its job or from a lock around it.
func inherits(loop string) bool {
	if loop == "" || loop != cli.Getenv("RAFTBOARD_LOOP") {
		return false
	}
	// A user may also have exported the loop by hand.
	isUnderLock := cli.Getenv(turnVariable) != ""
	return isUnderLock || cli.InheritedJob() != nil
}

// changeKept keeps or releases the turn of a lock without a command. Only an inherited loop has such turns: whoever names a loop
// means to act as that holder, from any shell.
func (a *app) changeKept(ctx context.Context, change func(turnPlace, context.Context, []string) error, paths []string) error {
	place, err := placeIn(a.g.Loop)
	if !inherits(a.g.Loop) || errors.Is(err, errElsewhere) {
		return nil
	}
	if err != nil {
		return err
	}
	return change(place, ctx, paths)
}

// takeTurn waits until no other command of the loop holds the paths, and takes the time that this took off f.wait.
func (a *app) takeTurn(ctx context.Context, loop string, paths []string, f *lockFlags) (*lockTurn, error) {
	place, err := placeIn(loop)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	turn, err := place.Take(ctx, paths, f.wait, func(busy *busyTurn) {
		a.console.Warn("%s; %s", render.Safe(busy.Error()), cli.Waiting(f.wait))
	})
	if busy, is := errors.AsType[*busyTurn](err); is {
		return nil, refuseTurn(busy, f.wait)
	}
	if f.wait > 0 && f.wait != cli.Forever {
		f.wait = max(f.wait-time.Since(began).Truncate(time.Second), time.Millisecond)
	}
	return turn, err
}

func refuseTurn(busy *busyTurn, waited time.Duration) error {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Message: render.Safe(busy.Error()), Hint: "wait for it with --wait 5m"}
	switch {
	case busy.Deadlock:
		r.Outcome, r.Field = boardpb.Outcome_OUTCOME_NOT_READY, boardpb.FieldDeadlock
		r.Message, r.Hint = "waiting would be a deadlock: "+r.Message, "take all the paths with one lock"
	case waited > 0:
		r.Outcome, r.Hint = boardpb.Outcome_OUTCOME_TIMEOUT, "wait again, or for longer"
	}
	return &exitcode.Refused{Result: r}
}

// isFinal tells an error of takeTurn that ends the command from one which only says that this process cannot take turns.
func isFinal(ctx context.Context, err error) bool {
	_, refused := errors.AsType[*exitcode.Refused](err)
	return refused || err != nil && ctx.Err() != nil
}

// checkTurns refuses paths that another command of the caller's loop holds. A process that cannot see the turns has only the
// board's answer.
func (a *app) checkTurns(ctx context.Context, paths []string) error {
	place, err := placeIn(a.g.Loop)
	if a.g.Loop == "" || errors.Is(err, errElsewhere) {
		return nil
	}
	if err == nil {
		err = place.Check(ctx, paths)
	}
	if busy, is := errors.AsType[*busyTurn](err); is {
		return &exitcode.Error{Status: exitcode.State, Msg: render.Safe(busy.Error()), Hint: "wait until that command has ended"}
	}
	return err
}
