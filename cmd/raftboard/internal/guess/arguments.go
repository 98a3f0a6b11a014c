package guess

import (
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/system/lazyregexp"
)

// This file rearranges the arguments of a mistaken command line, mostly from the way that another tool takes them.

// theirs tells whether the user typed one of these commands of other tools. The names are separated by spaces.
func (l *Line) theirs(names string) bool {
	return slices.Contains(strings.Fields(names), strings.ToLower(l.Unknown))
}

// absorb moves the arguments that another tool's command has after its key, such as the amount of Redis's INCRBY, to
// where our command needs them. form is our counterpart from the table Words.
func (l *Line) absorb(form *Line) {
	if l.theirs("broadcast announce") {
		l.args = slices.Insert(l.args, 0, form.args[0]) // the recipient "all"
	}
	if l.theirs("ask") && len(l.args) == 1 && strings.ContainsAny(l.args[0], " ?") {
		l.args = slices.Insert(l.args, 0, "human")
	}
	if len(l.args) < 2 {
		return
	}
	rest := l.args[1:]
	allNumbers := !slices.ContainsFunc(rest, func(word string) bool { return !number.MatchString(word) })
	isAmount := allNumbers && len(rest) == 1
	// jq makes the suggested command run jq with these words, and drops the notes so far.
	jq := func(words ...string) {
		form.child = append([]string{"jq"}, words...)
		l.Notes = nil
	}
	switch {
	case isAmount && l.theirs("incr inc increment counter incrby incrbyfloat"):
		jq(". + " + rest[0])
	case isAmount && l.theirs("decr decrement decrby"):
		jq(". - " + rest[0])
	case l.theirs("hincrby") && len(rest) == 2 && number.MatchString(rest[1]):
		jq(".[" + strconv.Quote(rest[0]) + "] += " + rest[1])
	case l.theirs("hdel") && len(rest) == 1:
		jq("del(.[" + strconv.Quote(rest[0]) + "])")
	case l.theirs("hset hmset") && len(rest)%2 == 0:
		var fields []string
		for pair := range slices.Chunk(rest, 2) {
			flag := "--arg"
			if n, err := strconv.ParseInt(pair[1], 10, 53); err == nil && strconv.FormatInt(n, 10) == pair[1] {
				flag = "--argjson" // jq keeps such a number exactly, and can add to it later
			}
			fields = append(fields, flag, pair[0], pair[1])
		}
		jq(append(fields, ". + $ARGS.named")...)
	case l.theirs("patch merge") && len(rest) == 1 && isObject(rest[0]):
		jq(". + " + rest[0])
	case l.theirs("assign reassign handoff") && len(rest) == 1:
		l.add("for", rest[0])
	// The further arguments are dropped. The note in the table Words says how to name the version.
	case l.theirs("rollback revert undo"):
	// Likewise, the note in the table Words says how to pick the field.
	case l.theirs("hget hmget hexists"):
	case l.theirs("lrange xrange xrevrange"):
		l.note("this takes no range, but --limit shortens the list")
	case isAmount && l.theirs("blpop brpop"):
		l.note("with --wait and a duration, claim waits for an item")
	default:
		return
	}
	l.args = l.args[:1]
}

// feedValues rewrites a post with several values so that they are piped to --from -, and each becomes an item. It returns false unless
// the values are clearly separate, and not the words of one text.
func (l *Line) feedValues() bool {
	values := l.args[1:]
	allJSON := !slices.ContainsFunc(values, func(v string) bool { return !json.Valid([]byte(v)) })
	allFiles := !slices.ContainsFunc(values, func(v string) bool { _, err := os.Stat(v); return err != nil })
	hasTo := l.lead != "" // the post has --to
	// The values are the names of files, as after the shell has expanded docs/*.txt.
	if allFiles && hasTo && !slices.ContainsFunc([]string{"result", "attach", "from"}, l.has) {
		l.drop("text")
		l.note("this posts the names; add --attach-from line to send the files too")
	}
	standAlone := allJSON || allFiles
	areItems := l.theirs("lpush rpush") || hasTo && standAlone
	fitLines := !slices.ContainsFunc(values, func(v string) bool { return v == "" || strings.Contains(v, "\n") })
	takesOneValue := slices.ContainsFunc([]string{"result", "text", "attach", "from"}, l.has)
	if !areItems || !fitLines || takesOneValue {
		return false
	}
	format := "lines"
	if allJSON {
		format = "jsonl"
	}
	l.feed, l.args = slices.Clone(values), l.args[:1]
	l.add("from", "-")
	l.add("format", format)
	return true
}

// askAbout handles a command that takes no queue or item, but was given one. It replaces the command with why for an item, and with
// claims for a queue.
func (l *Line) askAbout() {
	subject := cli.First(l.args)
	isItem := strings.Contains(strings.Trim(subject, "/"), "/") && !strings.Contains(subject, "*")
	name := "claims"
	if isItem {
		name = "why"
	}
	l.cmd, _ = findCommand(l.cmd.Root(), []string{name})
	l.changed = true
	if !isItem {
		l.add("all")
	}
	l.note("claims lists and counts the items of a queue, and why KEY explains one item")
}

// Finish corrects the further mistakes for which the suggested command would be refused or misunderstood, so that the user need not go
// through a second error.
func (l *Line) Finish() {
	isPattern := strings.Contains(cli.First(l.args), "*") || cli.First(l.args) == "PATTERN"
	if l.is("delete") && isPattern && !l.has("yes") {
		l.note("the line below only shows what matches; add --yes to delete it")
	}
	hasValue := len(l.args) != 1 || slices.ContainsFunc([]string{"file", "from", "attach"}, l.has)
	if l.is("set", "append", "post") && !hasValue && hasRedirectedInput() {
		l.args = append(l.args, "-")
		l.note("- reads the value from standard input, so give that again")
	}
	if !l.is("work", "run") || len(l.child) == 0 {
		return
	}
	if l.has("timeout") && !l.has("time-limit") {
		l.add("time-limit", l.valueOf("timeout"))
		l.drop("timeout")
		l.note("--time-limit limits the command, and --timeout only each call to the board")
	}
	l.mendChild()
}

func isObject(text string) bool { return strings.HasPrefix(text, "{") && json.Valid([]byte(text)) }

func hasRedirectedInput() bool {
	info, err := os.Stdin.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice == 0
}

// postedLine is a constant: what post prints for a person.
var postedLine = lazyregexp.New(`^posted (\S+) +version \d+ +rev \d+$`)

// takeKeyOfPost handles a script that passed the whole output of post where a key belongs. It keeps only the key.
func (l *Line) takeKeyOfPost() {
	if match := postedLine.FindStringSubmatch(strings.Join(l.args, " ")); match != nil {
		l.args, l.changed = match[1:], true
		l.note("with -o name, post prints only the key")
	}
}
