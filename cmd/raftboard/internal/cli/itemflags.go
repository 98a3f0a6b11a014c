package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/fsm/state"
)

// ItemFlags say when an item can be claimed, and by whom. The commands post and edit share them.
type ItemFlags struct {
	Priority     *uint32
	Delay        LongDuration
	Needs, After []string
	Assignee     string
	Question     bool // post --ask has named the assignee

	AcceptGaps, Signal bool // only post has these
}

// ItemUsage is the help text of each of the ItemFlags.
type ItemUsage struct{ Priority, Delay, Needs, After, Assignee string }

// Declare adds the flags to a command.
func (f *ItemFlags) Declare(c *cobra.Command, comp Completer, usage ItemUsage) {
	fs := c.Flags()
	fs.Func("priority", usage.Priority, func(text string) error {
		priority, ok := userfile.Priority(text)
		if !ok {
			return errors.New("a priority is " + userfile.PriorityForms + "; 0 is claimed first")
		}
		f.Priority = &priority
		return nil
	})
	fs.Var(&f.Delay, "delay", usage.Delay)
	fs.StringSliceVar(&f.Needs, "needs", nil, usage.Needs)
	fs.StringSliceVar(&f.After, "after", nil, usage.After)
	fs.StringVar(&f.Assignee, "for", "", usage.Assignee)
	CompleteList(c, "needs", comp.Keys)
	CompleteList(c, "after", comp.Keys)
}

// Check validates the flags. It also drops empty and repeated keys, which lists made by scripts often have.
func (f *ItemFlags) Check() error {
	f.Needs, f.After = distinct(f.Needs), distinct(AsPatterns(distinct(f.After)))
	if time.Duration(f.Delay) > 366*day {
		return exitcode.Usagef("--delay 366d", "--delay is longer than 366 days")
	}
	if why := state.CheckName(f.Assignee); f.Assignee != "" && why != "" {
		return exitcode.Usagef("give the name that the worker has in its token or in --as, such as --for worker-1", "--for %q is no name: %s", f.Assignee, why)
	}
	return nil
}

func distinct(given []string) (keys []string) {
	seen := map[string]bool{"": true}
	for _, key := range given {
		if key = strings.TrimSpace(key); !seen[key] {
			seen[key], keys = true, append(keys, key)
		}
	}
	return keys
}
