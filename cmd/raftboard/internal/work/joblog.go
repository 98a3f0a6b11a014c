package work

import (
	"context"
	"errors"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
)

const noLogsUsage = "keep no log of CMD's output on the board"

// logOf sends a command's output to the log of an attempt.
func (a *app) logOf(held *client.Lease, show func(lines []byte)) job.Log {
	return job.Log{Show: show, Stdout: held.Stdout(), Stderr: held.Stderr(), Mask: a.g.Mask,
		IsPrivate: func() bool { return !held.IsLogged(context.Background()) }}
}

// stillToLog is for a command that has ended its own attempt on the board. ended says how it did so, and ending is the error
// with which the command then exited. stillToLog returns the part of that error that the attempt's log should still get, or
// nil.
func stillToLog(ended client.Attempt, ending error) error {
	// An UnfinishedError means that the command exited with 0. A command whose attempt waits was stopped on purpose. Neither
	// has failed.
	if _, exitedWell := errors.AsType[*job.UnfinishedError](ending); exitedWell || ended.Outcome == client.AttemptWaiting {
		return nil
	}
	if exit, is := errors.AsType[*job.ExitError](ending); is {
		ending = &job.ExitError{Status: exit.Status} // leave out the command's output, which the log already has
	}
	if ended.Outcome == client.AttemptDone {
		return afterCompletion(ending)
	}
	return ending
}
