package job

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/client/worker/steps"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// StepDir is the directory through which the steps of a command, which are separate processes, talk to each other and
// to their worker. It is the directory above $RAFTBOARD_IN, and is removed with it. A "call" is one run of a step.
type StepDir string

const (
	runningSteps = "steps-running"  // has a locked file for each call that is under way
	pendingSteps = "steps-pending"  // has a file for each result that the board has not taken yet
	stepNames    = "steps-names"    // has a file of events for each step's name
	stepWarnings = "steps-warnings" // has a line for each warning that the worker is to show
	stepsStopped = "steps-stopped"  // exists once the command has failed

	// The Python and TypeScript clients create this empty file when a process of the command dies of an uncaught Permanent error.
	diedOfPermanent = "died-of-permanent"
)

// StepDirOf returns the StepDir of a command, given its $RAFTBOARD_IN. It returns NoDir unless a worker has made that directory.
func StepDirOf(in string) StepDir {
	if !madeByWorker(in) {
		return NoDir
	}
	return StepDir(filepath.Dir(in))
}

func (d StepDir) path(names ...string) string {
	return filepath.Join(string(d), filepath.Join(names...))
}

// Warn leaves a warning for the worker, whose user may not see the command's standard error.
func (d StepDir) Warn(text string) error {
	return appendToFile(d.path(stepWarnings), []byte(strings.ReplaceAll(text, "\n", " ")+"\n"))
}

// DiedOfPermanent tells whether a process of the command has died of an uncaught Permanent error. The command may have gone on.
func (d StepDir) DiedOfPermanent() bool {
	_, err := os.Lstat(d.path(diedOfPermanent))
	return d != NoDir && err == nil
}

// ForgetPermanent makes DiedOfPermanent false again.
func (d StepDir) ForgetPermanent() {
	_ = os.Remove(d.path(diedOfPermanent)) // the file is seldom there
}

// Finish is called by the worker once the command has ended, with the command's error. After a failure it lets the
// running steps finish, so that the next attempt need not pay for them again. Then it passes on the warnings of the
// steps.
func (d StepDir) Finish(ctx context.Context, ending error, warn func(string)) {
	if _, failed := errors.AsType[*ExitError](ending); failed && !d.stop(ctx) {
		warn("warning: " + steps.OutOfGrace())
	}
	text, _ := os.ReadFile(d.path(stepWarnings)) // most commands leave none
	for line := range strings.Lines(string(text)) {
		warn("warning: " + strings.TrimSpace(line))
	}
}

// stop keeps new steps from starting, and waits for the running ones. It returns false if they outlast steps.Grace.
func (d StepDir) stop(ctx context.Context) bool {
	// If this write fails, new steps may still start, but the wait below has a deadline anyway.
	_ = os.WriteFile(d.path(stepsStopped), nil, 0o644)
	for deadline := time.Now().Add(steps.Grace); time.Now().Before(deadline); {
		if !d.busy() || concurrent.Sleep(ctx, 20*time.Millisecond) != nil {
			return true
		}
	}
	return false
}

// busy tells whether any step is under way.
func (d StepDir) busy() bool {
	// The directory is missing until the first step runs.
	calls, _ := os.ReadDir(d.path(runningSteps))
	return slices.ContainsFunc(calls, func(call fs.DirEntry) bool { return d.runs(call.Name()) })
}

// runs tells whether a call is under way. On a system without locks, one that was killed seems to run on.
func (d StepDir) runs(call string) bool { return isLocked(d.path(runningSteps, call)) }

func isLocked(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	return platform.LockShared(file) != nil
}
