package hint

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// Shell renders a hint as text with commands for a POSIX shell, as a node sends it.
func Shell(w *boardpb.Wording) string { return POSIX.word(w, nil) }

// GlobalFlags returns the flags that go after a command, each with a space before it.
type GlobalFlags func(command string, wanted Flags) string

// ShellWith renders a hint for the user's shell, with global flags in each command.
func ShellWith(w *boardpb.Wording, flags GlobalFlags) string { return Local.word(w, flags) }

// word renders a hint with commands in this syntax. The flags may be nil.
func (s Syntax) word(w *boardpb.Wording, flags GlobalFlags) string {
	return s.render(w, func(name string, words []word) string { return s.command(name, words, flags) })
}

// HTTP renders a hint with routes. An action stays a command if it has no route, or has more words than placeholders.
func HTTP(w *boardpb.Wording) string {
	return POSIX.render(w, func(name string, words []word) string {
		a := Actions[name]
		if a.Route == "" || len(words) > a.slots() {
			return POSIX.command(name, words, nil)
		}
		route, body, hasBody := strings.Cut(withoutEmptyParts(a.Route, words), " with ")
		route = fillSlots(route, words, escapeURL)
		if hasBody {
			route += " with " + fillSlots(body, words, quoteJSON)
		}
		return route
	})
}

// Program renders a hint for the user of a client library, who works on this board. Commands stand between backticks, and other
// words need no quotes.
func Program(w *boardpb.Wording, board string) string {
	withBoard := func(_ string, wanted Flags) string {
		if wanted&Board == 0 || board == "default" {
			return ""
		}
		return " -b " + POSIX.Quote(board)
	}
	return POSIX.render(w, func(name string, words []word) string {
		if a, known := Actions[name]; known && a.Command == "" {
			return fillSlots(a.Args, words, func(text string) string { return text })
		}
		return "`" + POSIX.command(name, words, withBoard) + "`"
	})
}

// HTTPFor takes the text of a hint that was rendered for a shell. If that text was made from one of the candidates, HTTPFor
// renders that candidate with routes. Otherwise it returns the text as it is.
func HTTPFor(text string, candidates ...*boardpb.Wording) string {
	if w := Behind(text, candidates...); w != nil {
		return HTTP(w)
	}
	return text
}

// Tools renders a hint for a model. The braces in its template hold the names of tools, and wordTool returns the name by which
// the model knows each tool.
func Tools(w *boardpb.Wording, wordTool func(tool string) string) string {
	return POSIX.render(w, func(name string, _ []word) string { return wordTool(name) })
}

func (s Syntax) command(name string, words []word, flags GlobalFlags) string {
	a, known := Actions[name]
	if !known { // a newer node may name it
		return "{" + name + "}"
	}
	form := withoutEmptyParts(a.Args, words)
	args, given := fillSlots(form, words, s.Quote), strings.Fields(form)
	for _, extra := range words[min(a.slots(), len(words)):] {
		args += " " + extra.escaped(s.Quote)
		if extra.literal {
			given = append(given, extra.text)
		}
	}
	if a.Command == "" {
		return args
	}
	line := "raftboard " + a.Command
	if flags != nil {
		line += flags(a.Command, a.Flags.without(given))
	}
	if args == "" {
		return line
	}
	return line + " " + strings.TrimPrefix(args, " ")
}

// without leaves out the flags that are among the given words of a command. --as also removes --loop, because a command for
// another principal does not run in the caller's loop (its session).
func (f Flags) without(given []string) Flags {
	for flag, covered := range map[string]Flags{"-b": Board, "--loop": Loop | NeedsLoop, "--as": As | Loop} {
		if slices.Contains(given, flag) {
			f &^= covered
		}
	}
	return f
}

// Each pattern is a constant: a placeholder of an action, such as $1; an optional part of an
// action; and a character that has a meaning of its own in a URL or may not stand in one.
var (
	slot         = lazyregexp.New(`\$[1-9]`)
	optionalPart = lazyregexp.New(`\[[^]]*]`)
	urlSpecial   = lazyregexp.New(`[^\w@:*./-]`)
)

// slots is the number of the highest placeholder in Args.
func (a Action) slots() (n int) {
	for _, s := range slot.FindAllString(a.Args, -1) {
		n = max(n, int(s[1]-'0'))
	}
	return n
}

func wordFor(slot string, words []word) word {
	if i := int(slot[1] - '1'); i < len(words) {
		return words[i]
	}
	return word{}
}

func withoutEmptyParts(form string, words []word) string {
	return optionalPart.ReplaceAllStringFunc(form, func(part string) string {
		if wordFor(slot.FindString(part), words).text == "" {
			return ""
		}
		return part[1 : len(part)-1]
	})
}

func fillSlots(form string, words []word, escape func(string) string) string {
	return slot.ReplaceAllStringFunc(form, func(s string) string { return wordFor(s, words).escaped(escape) })
}

// escapeURL keeps slashes, because a key in a path keeps them too.
func escapeURL(text string) string {
	return urlSpecial.ReplaceAllStringFunc(text, func(char string) (escaped string) {
		for _, b := range []byte(char) {
			escaped += fmt.Sprintf("%%%02X", b)
		}
		return escaped
	})
}

func quoteJSON(text string) string {
	quoted, _ := json.Marshal(text) // every string can be encoded
	return string(quoted)
}
