package steps

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// ErrFinal marks an error of a wait that every attempt would meet, so its item is to be parked.
var ErrFinal = errors.New("no further attempt can mend this")

type finalError struct{ error }

func (e finalError) Unwrap() []error { return []error{e.error, ErrFinal} }

// Final marks an error with ErrFinal, and keeps its text.
func Final(err error) error { return finalError{err} }

// WaitInStep refuses a wait inside a step. A wait begins only when no step runs, so that step would hold it up.
func WaitInStep(name, step string) error {
	return Final(fmt.Errorf("the wait %q is inside the step %q, which could not be stored; wait before or after that step", name, step))
}

// WaitInBatch refuses a wait that would end the job of other items too.
func WaitInBatch(name string) error {
	return Final(fmt.Errorf("the wait %q would suspend a whole batch; use a worker that takes one item at a time", name))
}

// WaitRepeated refuses a second wait of the same name. It would return at once, so a loop in the job would spin.
func WaitRepeated(name string) error {
	return Final(fmt.Errorf("the wait %q is already over in this attempt; put the index of the loop in its name, or postpone the item to poll", name))
}

// WaitAfterFiles refuses a wait that would lose output files.
func WaitAfterFiles(name string) error {
	return Final(fmt.Errorf("the wait %q would lose the job's output files; write them after the last wait", name))
}

// WaitAfterChanges refuses a wait that would lose work in a Git tree.
func WaitAfterChanges(name string) error {
	return Final(fmt.Errorf("the wait %q would lose the job's changes to its Git tree; make them after the last wait", name))
}

// SleepOverlaps refuses a race between a sleep and another wait, which would run one after the other.
func SleepOverlaps(name string) error {
	return Final(fmt.Errorf("the sleep %q overlaps another wait; give that wait a timeout instead, or sleep before or after it", name))
}

// WaitHeldUp is the warning about a wait that has not begun after Grace.
func WaitHeldUp(name string) string {
	return fmt.Sprintf("the wait %q has not begun after %v, because steps or posts still run; if one of those steps has started it, move it out of that step", name, Grace)
}

// CheckInheritedWait refuses a wait that cannot work in the job for which a worker has started this process.
func CheckInheritedWait(name string) error {
	switch step := os.Getenv(StepVariable); {
	case step != "":
		return WaitInStep(name, step)
	case os.Getenv("RAFTBOARD_BATCH_ITEM") != "":
		return WaitInBatch(name)
	case hasFiles(os.Getenv("RAFTBOARD_OUT")):
		return WaitAfterFiles(name)
	}
	return checkTree(name)
}

// checkTree refuses a wait if the job has changed its Git tree. Only a worker with --git knows what the tree held before the job,
// so checkTree runs that worker's binary to find out.
func checkTree(name string) error {
	self := os.Getenv("RAFTBOARD_TREE_CHECK") // the raftboard binary, not a user's program
	if self == "" {
		return nil
	}
	changes, err := exec.Command(self, "tree-changes").Output()
	if failed, is := errors.AsType[*exec.ExitError](err); is {
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	switch {
	case err != nil:
		return fmt.Errorf("the wait %q did not begin, because the Git tree could not be checked for changes: %w", name, err)
	case len(changes) > 0:
		return WaitAfterChanges(name)
	}
	return nil
}

func hasFiles(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // a missing directory has none
		found = err == nil && !entry.IsDir()
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

type failedWaitError struct {
	error
	name string
}

func (e failedWaitError) Unwrap() error { return e.error }

// OfFailedWait notes in an error that the wait of this name lacks results, and keeps its text.
func OfFailedWait(name string, err error) error { return failedWaitError{err, name} }

// FailedWait returns the name that OfFailedWait has noted in err, or "".
func FailedWait(err error) string {
	failed, _ := errors.AsType[failedWaitError](err)
	return failed.name
}
