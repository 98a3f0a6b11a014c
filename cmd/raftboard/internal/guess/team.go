package guess

import (
	"encoding/json"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/errors/hint"
	"raftboard/internal/messages/recipient"
)

// spareArguments is a constant: for each command, the number of arguments that it takes (after), and the flag that the user probably
// meant any further words for.
var spareArguments = map[string]struct {
	after int
	flag  string
}{
	"inbox": {0, "of"}, "complete": {1, "result"},
	"fail": {1, "reason"}, "release": {1, "reason"}, "invalidate": {1, "reason"},
}

// placeSpareArguments finds a place for the words that a command does not take as arguments.
func (l *Line) placeSpareArguments() {
	spare, takesSome := spareArguments[l.verb()]
	if !takesSome || len(l.args) <= spare.after || l.has(spare.flag) {
		return
	}
	words := l.args[spare.after:]
	if isKey := strings.Contains(words[0], "/") && !strings.ContainsAny(words[0], ` "`); isKey {
		return
	}
	l.add(spare.flag, strings.Join(words, " "))
	l.args = l.args[:spare.after]
}

// mendTeamCommand corrects the commands with which agents talk, wait and hand in their work.
func (l *Line) mendTeamCommand() {
	subject := cli.First(l.args)
	switch {
	case l.is("send") && slices.Contains([]string{"everyone", "everybody", "*"}, subject):
		l.args[0] = recipient.All
		l.changed = true
	case l.is("diff") && (len(l.args) > 1 || strings.Contains(subject, "@")):
		key, _, _ := strings.Cut(subject, "@")
		l.cmd, _ = findCommand(l.cmd.Root(), []string{"history"})
		l.args = []string{key}
		l.add("diff")
		l.note("this compares the newest two versions; for others: " + hint.Local.Choose("diff <(raftboard get KEY@1 --text) <(raftboard get KEY@2 --text)",
			`Compare-Object -CaseSensitive (raftboard get KEY@1 --text) (raftboard get KEY@2 --text)`))
	case l.is("who") && len(l.args) == 1 && strings.Contains(subject, "/"):
		l.askAbout()
	case l.is("wait") && len(l.args) == 1 && !l.has("loop"):
		if isKey := strings.Index(subject, "/") > 0 && !strings.Contains(subject, ":"); isKey {
			l.cmd, _ = findCommand(l.cmd.Root(), []string{"watch"})
			l.keepGlobalFlags()
			l.add("count", "1")
			l.note("this waits for the next change; results PATTERN --wait forever waits for items to end")
		}
	case l.is("complete") && l.has("result") && !l.has("text"):
		// A result that is not JSON needs --text, unless it begins like JSON, @FILE or -.
		result := l.valueOf("result")
		beginsLikeJSONOrFile := strings.IndexAny(result, `{["@-`) == 0
		if !json.Valid([]byte(result)) && !beginsLikeJSONOrFile {
			l.add("text")
		}
	}
	lacksLease := !l.has("loop") && !l.has("gen") && cli.Getenv("RAFTBOARD_LOOP") == ""
	if l.changed && l.is("complete", "fail", "release", "heartbeat") && lacksLease {
		l.note("add the --loop that claim has printed")
	}
}
