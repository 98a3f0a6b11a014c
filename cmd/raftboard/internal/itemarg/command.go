package itemarg

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/job"
)

// Usual is the placeholder that users of xargs and find expect.
const Usual = "{}"

// Command is a program with its arguments.
type Command struct {
	Argv        []string
	Placeholder string // the value of -I, or ""
}

// ErrOption says that an input would reach the command where options do.
var ErrOption = errors.New("the input begins with -, so the command could take it for an option")

// maxBytes is the room for the input in a command line.
func maxBytes() int {
	if runtime.GOOS == "windows" {
		return 15_000 // the whole line has 32,767 characters, and quoting can double a text
	}
	return 128<<10 - 1 // Linux allows no longer argument
}

// Filler returns the function that makes the command line for an item's value. Its errors are the item's fault.
func (c Command) Filler() func(value []byte) ([]string, error) {
	var places []int  // the indexes of the placeholder in c.Argv
	takesDash := true // the input may begin with a dash, because a -- precedes every placeholder
	for i, word := range c.Argv {
		if word == c.Placeholder {
			places = append(places, i)
			takesDash = takesDash && c.optionsEndBefore(i)
		}
	}
	room := maxBytes() / max(len(places), 1)
	return func(value []byte) ([]string, error) {
		text, hasValue := job.TextOf(value)
		switch {
		case !hasValue:
			return nil, fmt.Errorf("the item has no input to put in place of %s", c.Placeholder)
		case strings.ContainsRune(text, 0):
			return nil, errors.New("the input contains a NUL, which no argument can hold")
		case len(text) > room:
			return nil, fmt.Errorf("the input is longer than the %d bytes that fit in place of %s", room, c.Placeholder)
		case strings.HasPrefix(text, "-") && !takesDash:
			return nil, ErrOption
		}
		argv := slices.Clone(c.Argv)
		for _, i := range places {
			argv[i] = text
		}
		return argv, nil
	}
}

// optionsEndBefore tells whether a -- comes before argument i, so that the program cannot take that argument for an option. It ignores
// the -- of a wrapper, which in "sudo -- rm {}" does not protect rm.
func (c Command) optionsEndBefore(i int) bool {
	return slices.Contains(c.Argv[min(programOf(c.Argv), i):i], "--")
}

// mentions tells whether any of the words contains the placeholder.
func (c Command) mentions(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, c.Placeholder) })
}

// shellCode finds the CODE of "sh -c CODE". The field at of the result is the index of CODE in c.Argv.
func (c Command) shellCode() (script, bool) {
	for _, s := range scriptsOf(c.Argv) {
		if s.shell && s.isCode {
			return s, true
		}
	}
	return script{}, false
}

func (c Command) scriptWithInput() (script, bool) {
	for _, s := range scriptsOf(c.Argv) {
		if c.mentions(c.Argv[s.at]) {
			return s, true
		}
	}
	return script{}, false
}
