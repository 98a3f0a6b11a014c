package steps

import (
	"errors"
	"fmt"
)

// ErrRepeated has the advice for a step name that is used twice. The error from RefuseRepeat wraps it.
var ErrRepeated = errors.New("give each step its own name")

// Skipped says why an attempt does not run a step.
func Skipped(name string) string {
	return "the step " + name + " has run before, so its stored result is used"
}

// RefuseRepeat is the error for a Repeat, which parks the item.
func RefuseRepeat(name string) error {
	return fmt.Errorf("the step %s has already run in this attempt; %w, for example with the index of the loop, and then retry the item", name, ErrRepeated)
}

// Overlapped is the warning about an Overlap.
func Overlapped(name string) string {
	return fmt.Sprintf("several steps named %s run side by side, so none of them is stored; %v", name, ErrRepeated)
}

// OutOfGrace is the warning about steps that have outlasted Grace.
func OutOfGrace() string {
	return fmt.Sprintf("some steps were still running %v after their job had failed, and are not stored; let the job wait for its steps", Grace)
}
