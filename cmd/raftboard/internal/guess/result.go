package guess

import (
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/format/units"
)

// This file corrects attempts to post an item and wait for its result. That takes post --result, where many users try
// --wait.

// isBareWait recognizes a post's --wait that no duration follows. s.args has the arguments before the flag, and s.rest has the
// words after it.
func (s *scanner) isBareWait(f *pflag.Flag) bool {
	if !s.is("post") || f.Name != "wait" {
		return false
	}
	next := cli.First(s.rest)
	// A number after --wait is taken for the item's value, and not for a duration, if the post has no other value.
	if number.MatchString(next) {
		hasInput := s.has("from") || s.has("file") || s.has("attach")
		onlyKeyAndNumber := len(s.args) == 1 && len(s.rest) == 1
		return onlyKeyAndNumber && !hasInput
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
		// Give this advice only for a line that was corrected. For the line as it was typed, post's own error has given it.
		if l.changed {
			l.note("to wait for the items of a file, post it, and then run raftboard results PATTERN --wait forever")
		}
		return false
	case l.has("wait") && !l.has("from"):
		l.askForResult()
	}
	return true
}
