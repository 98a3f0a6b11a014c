package guess

import (
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/format/units"
)

// This file corrects attempts to post an item and wait for its result. That takes post --result, where many users try
// --wait.

// isBareWait recognizes a post's --wait that no duration follows.
func (s *scanner) isBareWait(f *pflag.Flag) bool {
	if !s.is("post") || f.Name != "wait" {
		return false
	}
	next := cli.First(s.rest)
	if number.MatchString(next) { // it is the item's value if nothing else can be
		hasInput := s.has("from") || s.has("file") || s.has("attach")
		return len(s.args) == 1 && len(s.rest) == 1 && !hasInput
	}
	_, err := units.ParseDuration(next)
	return err != nil && next != "forever"
}

func (l *Line) askForResult() {
	if !l.has("result") {
		l.add("result")
	}
}

// mendWait adds --result to a post of one item with --wait. It returns false if no single command does what the line means.
func (l *Line) mendWait() bool {
	switch {
	case l.has("from") && l.has("result"):
		if l.changed { // otherwise post itself has said so
			l.note("to wait for the items of a file, post it, and then run raftboard results PATTERN --wait forever")
		}
		return false
	case l.has("wait") && !l.has("from"):
		l.askForResult()
	}
	return true
}
