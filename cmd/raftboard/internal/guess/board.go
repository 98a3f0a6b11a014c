package guess

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
)

const dryRunNote = "the line below only shows what matches; leave out --dry-run to go ahead"

// verbs is a constant: what each command does with its first argument.
var verbs = map[string]mend.Verb{
	"set": mend.Set, "mutate": mend.Set, "append": mend.Append, "post": mend.Post, "post --to": mend.PostTo, "delete": mend.Delete,
	"get": mend.Get, "history": mend.Get, "list": mend.List, "dump": mend.List,
	"claim": mend.Get, "why": mend.Get, "logs": mend.Get, "watch": mend.Get,
	"work": mend.Queue, "results": mend.Queue, "claims": mend.Queue, "claim --next": mend.Queue, "run --next": mend.Queue, "failures": mend.Queue,
	"retry": mend.Queue, "cancel": mend.Queue, "purge": mend.Queue,
	"queue list": mend.Queue, "queue pause": mend.Queue, "queue resume": mend.Queue, "queue limit": mend.Queue,
}

// Mend asks the board why the command line would still be refused, and corrects it where it can: its key, its pattern or its command. If
// no correction works, it sets l.cmd to nil, so that no line is suggested. refused is the error of the line as it was typed. The console
// must have been prepared for this line.
func (l *Line) Mend(ctx context.Context, con *cli.Console, remote *cli.Remote, refused error) {
	l.widenFlags(refused)
	verb, known := verbs[strings.TrimSpace(l.verb()+" "+l.lead)]
	if !known || len(l.args) == 0 || placeholder.MatchString(l.args[0]) {
		return
	}
	if verb == mend.Queue && l.args[0] == "" { // an empty variable must not become every queue
		l.cmd = nil
		return
	}
	if l.is("set", "append", "post") && !l.mendValue(con, refused) {
		l.cmd = nil
		return
	}
	name, isPrefix := strings.CutSuffix(l.args[0], "*")
	isWord := name != "" && !strings.ContainsAny(name, "/:*")
	if isWord && isPrefix && l.is("list") {
		l.args[0] = name + "*/**"
		l.changed = true
		l.note("* stops at a slash, and ** does not")
	}
	ctx, cancel := context.WithTimeout(ctx, mend.Patience)
	defer cancel()
	defer remote.Close()
	b, _ := remote.Board(ctx) // without a node, the form of the line is still worth correcting
	call := mend.Call{Verb: verb, Key: l.args[0], HasVersion: l.has("if-version") || l.is("mutate")}
	fix, fixWorks := mend.Of(ctx, b, call)
	argIsPlain := l.lead == "" // the first argument is not the value of --to or --next
	if argIsPlain && l.is("claim", "why", "logs", "watch") {
		l.widen(fix.Key)
		return
	}
	if !fixWorks || !l.takes(call, fix) {
		l.cmd = nil
		return
	}
	l.Notes = append(l.Notes, fix.Notes...)
	l.apply(call, fix)
	if fix.Pattern != "" { // the board lacks the namespace, so a command that adds it must run first
		l.first = con.Hint("{board-settings $namespace}", fix.Pattern+":mode="+fix.Mode)
		l.changed = true
	}
	readsInput := l.is("set", "append", "post") && slices.Contains(l.Words(), userfile.Standard)
	bringsOwnInput := l.feed != nil // the suggested line pipes the input in
	if l.changed && readsInput && !bringsOwnInput {
		l.note("give " + l.verb() + " the same standard input again")
	}
}

// widenFlags turns a bare name into NAME/** where a flag takes a pattern. It always does so for --in, and for --after and --on only if
// the board has refused that name.
func (l *Line) widenFlags(err error) {
	undeclared := ""
	if refused, is := errors.AsType[*exitcode.Refused](err); is {
		undeclared = refused.Result.Key
	}
	for _, o := range l.flags {
		name := cli.First(o.words[1:])
		isBare := name != "" && !strings.ContainsAny(name, "/*")
		wasRefused := name == undeclared && slices.Contains([]string{"post after", "trigger add on"}, l.verb()+" "+o.name)
		if isBare && (wasRefused || o.name == "in") {
			o.words[1] = name + "/**"
			l.changed = true
		}
	}
}

// widen corrects a command that takes one key, but was given a queue or a pattern.
func (l *Line) widen(pattern string) {
	// A key such as claims/ comes from an empty variable in a script, and must not become a claim of any item.
	lacksName := l.is("claim") && strings.HasSuffix(l.args[0], "/")
	if lacksName || len(l.args) > 1 || !strings.Contains(pattern, "*") {
		return
	}
	l.changed = l.changed || pattern != l.args[0]
	l.args[0] = pattern
	switch {
	case l.is("claim"):
		l.lead = "--next"
		l.changed = true
	case l.is("why", "logs"):
		l.note(l.verb() + " takes the key of one item, and the line below lists the keys")
		l.cmd, _ = findCommand(l.cmd.Root(), []string{"claims"})
		l.keepGlobalFlags()
		l.add("all")
	}
}

func (l *Line) keepGlobalFlags() {
	l.flags = slices.DeleteFunc(l.flags, func(o option) bool { return l.cmd.Root().Flag(o.name) == nil })
}

// takes tells whether the line's command can use the correction.
func (l *Line) takes(call mend.Call, fix mend.Fix) bool {
	switch {
	case l.is("mutate"):
		return fix.Verb == call.Verb
	case l.is("history"):
		return !strings.Contains(fix.Key, "*")
	}
	return true
}

// apply rewrites the line so that it makes the corrected call, fix, instead of call.
func (l *Line) apply(call mend.Call, fix mend.Fix) {
	l.args[0] = fix.Key
	sameKey := fix.Key == call.Key || fix.Key == cli.AsPattern(call.Key) && call.Verb == mend.List
	l.changed = l.changed || !sameKey || fix.Verb != call.Verb
	if fix.Verb == mend.PostTo {
		l.lead = "--to"
	} else if fix.Verb != call.Verb || fix.Key == "" {
		l.cmd, _ = findCommand(l.cmd.Root(), []string{string(fix.Verb)})
	}
	if fix.Key == "" {
		l.args = nil
		l.keepGlobalFlags()
	}
	if l.is("delete") && fix.Key != call.Key { // the user agreed to delete something else, and must see the matches first
		l.drop("yes")
	}
	newPattern := fix.Key != call.Key && strings.Contains(fix.Key, "*")
	if newPattern && l.is("cancel", "retry", "purge") && !l.has("dry-run") { // these commands do not ask
		l.add("dry-run")
		l.note(dryRunNote)
	}
	if fix.Version > 0 {
		l.add("if-version", strconv.FormatUint(fix.Version, 10))
	}
}

// mendValue adds --text if the value is prose. It returns false if the value is broken JSON, which must not be stored as a string.
func (l *Line) mendValue(con *cli.Console, refused error) bool {
	given := cli.First(l.args[1:])
	if con.Command.Flag("text").Value.String() == "true" || placeholder.MatchString(given) {
		return true
	}
	if len(l.args) > 1 && given != userfile.Standard && !strings.HasPrefix(given, "@") {
		// The value is on the command line, so check it here. The line may have been refused for another reason.
		refused = userfile.Value{Field: "value", Argument: true, TextFlag: true}.Check([]byte(given))
	}
	invalid, prose := userfile.RefusesValue(refused)
	if prose {
		if file, isFile := strings.CutPrefix(given, "@"); isFile { // with --text, @FILE would be refused
			l.args = slices.Delete(l.args, 1, 2)
			l.add("file", file)
		}
		l.add("text")
		if info, err := os.Stat(given); err == nil && !info.IsDir() {
			l.note(given + hint.Local.Reword(" is a file, and this stores only its name; --file FILE reads its content, and --attach FILE sends it as a file"))
		}
	}
	return prose || !invalid
}
