package work

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// A wait is "raftboard step --wait-for" or "--sleep" inside a job. If it has no results yet, or fails, the whole job
// must end, but a shell script would just go on to its next line. So the wait asks the worker to end the job: through a
// file in the job's directory, or through the board if it cannot write there. This file has both sides of that.

const (
	// endsJobVariable is set to the job's lease by a worker that also polls the board to see whether a wait has ended the
	// attempt.
	endsJobVariable = "RAFTBOARD_ENDS_AT_WAIT"
	// A wait that cannot leave a file for such a worker fails the item on the board instead. Its reason begins with
	// endedAtWait.
	endedAtWait = "a wait has ended the job: "
	// lingerTime is how long the worker waits before it stops such a job. A program that waits through a client library
	// needs that time to run its finally blocks.
	lingerTime = 3 * time.Second
	// The worker reads a running job's item at growing intervals, so a short job costs no read, and a long one few.
	firstLookAtBoard, rarestLookAtBoard = 3 * time.Second, 15 * time.Second
)

// waitError is a failure of step --wait-for or --sleep, with what it means for the item.
type waitError struct {
	error
	verdict    job.Verdict
	onBoard    bool   // the attempt has already ended on the board
	failedWait string // the name of the wait, if it has failed because some of its items have no result
}

func (e *waitError) Unwrap() error { return e.error }

// TellWorker tells the worker how a "raftboard post" or "raftboard step" inside its job has ended, even if the error is a
// mistake in the flags. Call it once the error has been printed. After a wait that gave no results, it does not return,
// because the shell would go on to its next line. It does return if no worker would end the job for that wait (see endJob).
func TellWorker(ctx context.Context, console *cli.Console, cmd *cobra.Command, args []string, err error) {
	switch cmd.CommandPath() {
	case "raftboard post":
		printsKeys := cmd.Flag("output").Value.String() == "name" || slices.Contains(args, "name")
		if refused, is := errors.AsType[*exitcode.Refused](cli.Refused(err)); is && leaseinfo.RefusesPostForGood(refused.Result) {
			job.OwnStepDir().NoteRefusedChild(job.RefusedChild{Reason: reasonFor(err), Status: int(exitcode.From(refused))})
		}
		// The job may be about to wait for the items of a post that prints their keys, or that has --child or --ask. That wait
		// must know if the post has failed.
		if printsKeys || hasFlag(args, "--child") || hasFlag(args, "--ask") {
			if unnoted := job.OwnStepDir().NotePost(args, reasonFor(err)); unnoted != nil {
				console.WarnOfLoss("warning: a wait of this job will not know that this post has failed: %v", unnoted)
			}
		}
	case "raftboard step":
		if err != nil && (hasFlag(args, "--wait") || hasFlag(args, "--sleep")) {
			endJob(ctx, err)
		}
	}
}

// hasFlag tells whether an argument before "--" begins with prefix. So "--wait" also finds --wait-for.
func hasFlag(args []string, prefix string) bool {
	if dash := slices.Index(args, "--"); dash >= 0 {
		args = args[:dash]
	}
	return slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, prefix) })
}

func reasonFor(err error) string {
	line, advice := exitcode.Explain(err)
	return strings.TrimSuffix(strings.TrimPrefix(cli.Plain(line), "error: ")+"; "+advice, "; ")
}

func inBatch() bool { return cli.Getenv("RAFTBOARD_BATCH_ITEM") != "" }

// workerReadsNotes tells whether a worker reads the files that this process writes into the job's directory. None does
// for a lease that was claimed by hand, or in a container that lacks that directory.
func workerReadsNotes() bool {
	held, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
	if err != nil {
		return inBatch() && job.OwnStepDir() != job.NoDir
	}
	return countFileOf(held.Ref()).Read().Followed
}

// workerReadsBoard tells whether this job's worker polls the board to see whether a wait has ended the attempt.
func workerReadsBoard() bool {
	handle := cli.Getenv(endsJobVariable)
	return handle != "" && handle == cli.Getenv("RAFTBOARD_LEASE")
}

// endJob asks the worker to end this job, and then blocks until it is killed. It returns if no worker would hear of it.
func endJob(ctx context.Context, cause error) {
	dir := job.OwnStepDir()
	if ctx.Err() != nil && !dir.IsEnded() { // the worker is stopping the job for a reason of its own
		return
	}
	ending, known := errors.AsType[*waitError](cause)
	if !known { // the command line is wrong, and will be so in every attempt
		ending = &waitError{verdict: job.Park}
	}
	// Give the job's running steps and posts time to finish. A wait that is inside a step would only wait for itself.
	if !job.InStep() {
		patient, cancel := context.WithTimeout(ctx, steps.Grace)
		_ = dir.AwaitCalls(patient) // a step that takes longer runs again
		cancel()
	}
	signal.Ignore(os.Interrupt, syscall.SIGTERM)
	note := job.EndedByWait{Verdict: ending.verdict, Reason: reasonFor(cause), FailedWait: ending.failedWait}
	isNoted := workerReadsNotes() && dir.End(note) == nil
	isOnBoard := ending.onBoard && workerReadsBoard()
	for isNoted || isOnBoard { // until the worker or its guard kills this process
		time.Sleep(time.Second)
	}
}

// afterWait takes the error with which a command has ended. If a wait has ended the command, it returns the error that tells
// the client what to do with the item. Otherwise it returns nil.
func afterWait(ending error) error {
	wait, is := errors.AsType[*job.EndedByWait](ending)
	switch {
	case !is:
		return nil
	case wait.Verdict == job.Suspend:
		return client.ErrSuspended
	case wait.Verdict == job.Park:
		return client.Permanent(steps.OfFailedWait(wait.FailedWait, wait))
	case wait.Verdict == job.StopWorker:
		return fmt.Errorf("%w: %w", client.ErrStopWork, wait)
	}
	return wait
}

// afterRefusedChild returns an error that parks the item if the command has failed because the board refused a child item,
// and would do so in every attempt. The refusal counts as the cause if the command has exited with the same status as the
// refused "raftboard post", as a shell does under set -e. The argument in is the command's $RAFTBOARD_IN.
func afterRefusedChild(in string, ending error) error {
	exit, exited := errors.AsType[*job.ExitError](ending)
	if !exited {
		return ending
	}
	if refused, found := job.StepDirOf(in).RefusedChild(); found && refused.Status == int(exit.Status) {
		return client.Permanent(errors.New(refused.Reason))
	}
	return ending
}

// stopAfterWait stops a job that runs on although a wait has ended its attempt on the board. That happens if the wait has
// left no file for the worker: in a program that has caught the exception which suspends it, or in a shell in a container.
// Renewing a lease does not reveal that the job itself has ended the attempt, so stopAfterWait polls the item.
func stopAfterWait(ctx context.Context, held *client.Lease, stop context.CancelCauseFunc) {
	q := &wirepb.LeasesQuery{Pattern: held.Key(), Limit: 1, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE,
		boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_DONE, boardpb.LeaseState_LEASE_STATE_PARKED}}
	for pause := firstLookAtBoard; ; pause = min(2*pause, rarestLookAtBoard) {
		page, _, _ := held.Loop().Board().Leases(ctx, q, client.ReadOptions{}) // the next look asks again
		for _, row := range page.GetLeases() {
			if wait := waitThatEnded(row.Lease, held.Generation()); wait != nil && concurrent.Sleep(ctx, lingerTime) == nil {
				stop(wait)
			}
		}
		if concurrent.Sleep(ctx, pause) != nil {
			return
		}
	}
}

func waitThatEnded(item *boardpb.Lease, generation uint64) *job.EndedByWait {
	for _, p := range item.GetPrevious() {
		switch {
		case p.Generation != generation: // another attempt
		case leaseinfo.Suspension(p) != "":
			return &job.EndedByWait{Verdict: job.Suspend, Reason: p.Reason}
		case strings.HasPrefix(p.Reason, endedAtWait):
			return &job.EndedByWait{Verdict: job.Fail, Reason: p.Reason}
		}
	}
	return nil
}

// notDoneYet is the error of "raftboard run" if its job waits. Status 0 would let "run … && deploy" go on.
func (a *app) notDoneYet(key string) error {
	a.console.WarnOfLoss("%s", a.console.Hint("waiting $key, which used no attempt; {waits $key} shows for what. "+
		"To go on when the wait is over, repeat this command with --wait forever", key))
	return &exitcode.Silent{Status: exitcode.State}
}
