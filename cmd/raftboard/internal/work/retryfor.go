package work

import (
	"errors"
	"time"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/worker/workerlimit"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

// checkRetryFor refuses a --retry-for that is out of range, or that another flag contradicts.
func checkRetryFor(flags *pflag.FlagSet, opts client.WorkOptions) error {
	switch {
	case !flags.Changed("retry-for"): // there is nothing to check
	case opts.RetryFor <= 0 || opts.RetryFor > 24*time.Hour:
		return exitcode.Usagef("--retry-for 30m", "--retry-for %v must be above zero and at most 24h", opts.RetryFor)
	case opts.MaxAttempts == 1:
		return exitcode.Usagef("leave out --max-attempts, or give 2 or more", "--retry-for tries a failed item again, and --max-attempts 1 forbids that")
	case flags.Changed("retry-after"):
		return exitcode.Usagef("leave out --retry-after", "with --retry-for the board chooses the pauses, so --retry-after cannot fix them")
	}
	return nil
}

// withKind marks the failures of a command that get no extra tries under --retry-for.
func withKind(err error) error {
	if exit, exited := errors.AsType[*job.ExitError](err); exited && exit.Crashed() {
		return workerlimit.AsCrash(err)
	}
	return err
}

// statusNotFound is the exit status of a shell that did not find a program.
const statusNotFound = 127

// lacksProgram tells whether this machine seems unable to run the job at all: a program was not found, and no job has
// succeeded yet. It applies only under --retry-for, which would take such failures for an outage, and retry for its whole
// time.
func (w *workRun) lacksProgram(err error) bool {
	exit, exited := errors.AsType[*job.ExitError](err)
	notFound := exited && exit.Status == statusNotFound
	return notFound && w.retryFor > 0 && !w.hasSucceeded.Load()
}

// missingProgramError stops the worker in the same way as a command that cannot start.
type missingProgramError struct{ exit error }

func (e missingProgramError) Error() string {
	return e.exit.Error() + " (127 means that a program was not found; install it, or add its directory to PATH)"
}

func (missingProgramError) Unwrap() error { return job.ErrNotStarted }

// retryRules returns the lines of an agent's prompt that tell it to park a bad item. Without them, --retry-for would start
// the agent many times for an item that the agent knows to be bad.
func (w *workRun) retryRules() string {
	if w.retryFor == 0 {
		return ""
	}
	return "A failed item is tried again many times. If the item itself is at fault, so that another attempt cannot help, " +
		"end it with action park and the reason instead.\n"
}
