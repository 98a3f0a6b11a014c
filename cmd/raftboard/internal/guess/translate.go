package guess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
)

// Translate takes a command line apart, and replaces the commands and flags of other tools with ours. The Line that it returns is
// suggested to the user. It asks no node.
func Translate(root *cobra.Command, typed []string) *Line {
	l := &Line{cmd: root}
	globals, words := cutGlobalFlags(root, typed)
	cmd, rest := findCommand(root, words)
	l.cmd = cmd
	typedVerb := strings.Join(words[:len(words)-len(rest)], " ")
	l.changed = l.verb() != typedVerb // the user typed it in another case
	// form is our counterpart of another tool's command, parsed from the table Words. It stays nil if the user typed one of ours.
	var form *Line
	if (cmd == root || cli.OnlyGroups(cmd)) && !l.namesQueue(rest) {
		word, length := lookUp(words)
		if cmd.Name() == "log" { // our command log is about a node's Raft log, which the user hardly means
			l.note("history KEY lists the versions of a key, logs KEY shows what a job has printed, and " + allChanges)
		}
		l.Unknown = strings.Join(words[:length], " ")
		rest = words[length:]
		l.note(hint.Local.Reword(word.Note))
		if word.Ours == "" {
			l.cmd = nil
			return l
		}
		form = parseForm(root, word.Ours)
		l.cmd, l.changed = form.cmd, true
	} else if l.changed {
		l.Unknown = typedVerb
	}
	if l.is("list") && slices.ContainsFunc(rest, stateFlag.MatchString) {
		l.cmd, _ = findCommand(root, []string{"claims"})
		l.changed = true
	}
	understood := l.scan(slices.Concat(globals, rest))
	if understood && l.is("set", "append", "post") {
		understood = l.gatherValue()
	}
	if understood {
		l.takeKeyOfPost()
		l.placeSpareArguments()
	}
	switch {
	case form != nil:
		l.absorb(form)
		l.fill(form, understood)
	case !understood:
		l.cmd = nil
	case l.is("purge") && !l.has("state") && len(l.args) == 1:
		l.cmd, _ = findCommand(root, []string{"cancel"})
		l.drop("dry-run") // so that the line does not have the flag twice
		l.add("dry-run")
		l.note("for the items that still wait, use cancel")
		l.note(dryRunNote)
	case l.is("retry", "cancel") && l.changed && len(l.args) == 0:
		l.args = []string{"PATTERN"}
		l.note(hint.Local.Reword("PATTERN names a queue's items, as in 'emails/*'"))
	case l.is("status", "stats", "queue") && len(l.args) == 1:
		l.askAbout()
	case l.is("work", "mutate") && len(l.args) == 1 && len(l.child) == 0:
		l.child, l.changed = []string{"CMD"}, true
		l.note("CMD is your program, such as cat: it reads a value on standard input, and prints the result")
	}
	if l.cmd != nil {
		l.mendTeamCommand()
	}
	return l
}

// namesQueue tells whether a queue's name follows the command queue, in place of a subcommand.
func (l *Line) namesQueue(rest []string) bool {
	if !l.is("queue") || len(rest) == 0 {
		return false
	}
	_, length := lookUp([]string{"queue", rest[0]})
	isOtherToolsCommand := length > 0
	isMistyped := func(c *cobra.Command) bool {
		return mend.IsTypo(rest[0], c.Name()) || slices.Contains(c.SuggestFor, rest[0])
	}
	return !isOtherToolsCommand && !slices.ContainsFunc(l.cmd.Commands(), isMistyped)
}

// Hint answers an unknown command with ours, or says that there is none.
func (l *Line) Hint() string {
	if l.cmd == nil {
		said := strings.Join(l.Notes, "; ")
		l.Notes = nil
		return cmp.Or(said, "commands are written in lower case")
	}
	return l.cmd.CommandPath() + "?"
}

// cutGlobalFlags splits off the flags that stand before the command, with their values.
func cutGlobalFlags(root *cobra.Command, words []string) (globals, rest []string) {
	n := 0
	for n < len(words) && isDashed(words[n]) {
		name, _, joined := splitFlag(words[n])
		if f := flagOf(root, name); !joined && (f == nil || f.NoOptDefVal == "") {
			n++ // the next word is the flag's value
		}
		n = min(n+1, len(words))
	}
	return words[:n], words[n:]
}

// findCommand follows the words as far as they name commands, in any case.
func findCommand(cmd *cobra.Command, words []string) (*cobra.Command, []string) {
	for _, sub := range cmd.Commands() {
		if strings.EqualFold(sub.Name(), cli.First(words)) {
			return findCommand(sub, words[1:])
		}
	}
	return cmd, words
}

// lookUp finds the row of the table Words for the first two words, or else for the first. length is how many words matched.
func lookUp(words []string) (row Word, length int) {
	for length = min(2, len(words)); length > 0; length-- {
		phrase := strings.ToLower(strings.Join(words[:length], " "))
		for _, row := range Words {
			if slices.Contains(strings.Split(row.Theirs, ", "), phrase) {
				return row, length
			}
		}
	}
	return Word{}, 0
}

func parseForm(root *cobra.Command, ours string) *Line {
	cmd, rest := findCommand(root, strings.Fields(ours))
	form := &Line{cmd: cmd}
	// The scan succeeds, because a test parses every row of the table Words.
	form.scan(rest)
	return form
}

// fill completes the line from form, which is our command as the table Words gives it. The user's arguments replace the
// form's placeholders. If they do not fit, the placeholders stay.
func (l *Line) fill(form *Line, understood bool) {
	takesMany := strings.HasSuffix(cli.First(form.args), "…")
	tooMany := len(l.args) > len(form.args) && !takesMany
	// The other tool's command takes a program or a file as its argument, where ours takes a queue. The user's arguments are then of no
	// use.
	otherSubject := form.has("from") || slices.Contains(form.child, "{}")
	if tooMany && l.is("delete") {
		l.note(hint.Local.Reword("delete takes one key at a time, or a pattern such as 'cache/*' with --yes"))
	}
	if !understood || tooMany || otherSubject {
		l.args, l.child = nil, nil
	}
	for _, unfilled := range form.args[min(len(l.args), len(form.args)):] {
		isOptional := strings.HasPrefix(unfilled, "[")
		if !isOptional && l.feed == nil {
			l.args = append(l.args, strings.TrimSuffix(unfilled, "…"))
		}
	}
	// In other tools, * matches every key. Our commands do that when they get no pattern.
	if l.is("list", "watch") && cli.First(l.args) == "*" {
		l.args = nil
	}
	l.lead = form.lead
	for _, o := range form.flags {
		// The form's --all is left out if the user has chosen a state.
		isNarrowed := o.name == "all" && slices.ContainsFunc([]string{"parked", "done", "free", "cancelled"}, l.has)
		if !l.has(o.name) && !isNarrowed {
			l.flags = append(l.flags, o)
		}
	}
	if len(l.child) == 0 || cli.First(form.child) != "CMD" {
		l.child = form.child
	}
}

// gatherValue reduces the arguments of set, append or post to a key and one value. It handles KEY=VALUE, a value of several words, and
// Redis's SET with its options. It returns false if it cannot tell what was meant.
func (l *Line) gatherValue() bool {
	if key, given, joined := strings.Cut(cli.First(l.args), "="); joined && len(l.args) == 1 {
		l.args, l.changed = []string{key, given}, true
	}
	if len(l.args) <= 2 {
		return true
	}
	l.changed = true
	options := strings.Fields(strings.ToLower(strings.Join(l.args[2:], " ")))
	switch {
	case l.is("post") && l.feedValues():
		return true
	case slices.Contains(options, "nx"):
		l.note("without --if-version, set only creates a key; for a key that is held for a time, use lock with --ttl")
		l.add("if-version", "0")
	case slices.Contains([]string{"ex", "px", "exat", "pxat", "keepttl"}, cli.First(options)):
		l.note(noExpiry)
	case cli.First(options) == "xx":
		l.note("set has no XX, so this line also creates a key that is missing")
	case strings.HasPrefix(l.Unknown, "kv ") && len(l.args) == 3: // nats names a bucket first
		l.args = []string{l.args[0] + "/" + l.args[1], l.args[2]}
	case l.has("attach") || strings.ContainsAny(strings.Join(l.args[1:], ""), ":{["): // a shell has split files or JSON
		return false
	default:
		l.args[1] = strings.Join(l.args[1:], " ")
		l.note("the quotes make one value of your words")
		if l.is("post") {
			l.note("for an item each, use: " + hint.Local.PrintLines("A", "B", "C") + " | raftboard post --to QUEUE --from -")
		}
	}
	l.args = l.args[:2]
	return true
}
