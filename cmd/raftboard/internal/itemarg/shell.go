package itemarg

import (
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/errors/hint"
	"raftboard/internal/system/lazyregexp"
)

// This file reads and rewrites the script of "sh -c", so that an item's input reaches it as a variable and not as code.

// Line writes words so that the user's shell reads them back.
func Line(words ...string) string { return program.Line(words...) }

// quoting tells for each byte of a shell's script what quotes it: a single quote, a double quote, a backslash, or 0 for nothing.
func quoting(code string) []byte {
	quotes := make([]byte, len(code)+1)
	var open byte
	var outer []byte // the quotes around each $( that is open
	for i := 0; i < len(code); i++ {
		quotes[i] = open
		switch c := code[i]; {
		case c == open:
			open = 0
		// Within single quotes, no other byte is special.
		case open == '\'':
		case c == '\\':
			i++
			quotes[i] = c
		case strings.HasPrefix(code[i:], "$("):
			outer = append(outer, open)
			open = 0
		// Within double quotes, the bytes of the remaining cases are not special.
		case open == '"':
		case c == '\'' || c == '"':
			open = c
		case c == ')' && len(outer) > 0:
			open = outer[len(outer)-1]
			outer = outer[:len(outer)-1]
		}
	}
	return quotes
}

// withVariable replaces a placeholder in a shell's script with a variable, quoted so that it stays one word.
func withVariable(code, placeholder, variable string) string {
	var out strings.Builder
	quotes := quoting(code)
	for i := 0; i < len(code); {
		if !strings.HasPrefix(code[i:], placeholder) {
			out.WriteByte(code[i])
			i++
			continue
		}
		switch quotes[i] {
		case '"':
			out.WriteString("${" + variable + "}")
		case '\'':
			out.WriteString(`'"$` + variable + `"'`)
		default:
			out.WriteString(`"$` + variable + `"`)
		}
		i += len(placeholder)
	}
	return out.String()
}

// asScript writes a command as a shell's script that has a variable in place of the placeholder.
// The pairs are placeholders, each followed by its variable.
func asScript(argv []string, pairs ...string) string {
	variables := map[string]string{}
	var replacements []string
	for pair := range slices.Chunk(pairs, 2) {
		variables[pair[0]] = pair[1]
		replacements = append(replacements, pair[0], "${"+pair[1]+"}")
	}
	escape := strings.NewReplacer(append(replacements, `\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")...)
	words := slices.Clone(argv)
	for i, word := range argv {
		switch escaped := escape.Replace(word); {
		case variables[word] != "":
			words[i] = `"$` + variables[word] + `"`
		case escaped != word || hint.QuotePOSIX(word) != word:
			words[i] = `"` + escaped + `"`
		}
	}
	return strings.Join(words, " ")
}

// Each pattern is a constant: it matches a part of a shell's script. firstArgument matches a use of the first argument, and anyArgument
// every way to read an argument. ownArguments matches a function or a "set", after which $1 need not come from the command line.
var (
	firstArgument = lazyregexp.New(`\$[1@*]|\$\{[1@*][}%#/]`)
	anyArgument   = lazyregexp.New(`\$\{?[#!]?[0-9@*#]|\b(for|getopts|source)\b|(^|\s)\. `)
	ownArguments  = lazyregexp.New(`\(\s*\)|\bfunction\s|\bset\s+(--|[^-+])`)
)

func readsFirstArgument(code string) bool {
	quotes := quoting(code)
	expands := func(at []int) bool { return quotes[at[0]] == 0 || quotes[at[0]] == '"' }
	return slices.ContainsFunc(firstArgument.FindAllStringIndex(code, -1), expands) && !ownArguments.MatchString(code)
}

// passesAsData tells whether a variable in place of the placeholder makes a shell's script safe. It does not
// if the script hands the text on as code, as in "eval {}".
func passesAsData(code, placeholder string) bool {
	for _, words := range commandsOf(code) {
		// Skip the keywords and assignments that stand before the program.
		for len(words) > 1 && (oneOf(words[0], "exec command if then else do while until ! {") || assignment.MatchString(words[0])) {
			words = words[1:]
		}
		c := Command{Argv: words, Placeholder: placeholder}
		if !c.mentions(words...) || assignment.MatchString(words[0]) {
			continue
		}
		// A program such as ssh joins its arguments from firstJoined on into a line for another shell.
		_, firstJoined := joinedFrom(words)
		_, inInnerScript := c.scriptWithInput()
		isRun := oneOf(words[0], "eval source .") || c.mentions(words[programOf(words)])
		if isRun || inInnerScript || c.mentions(words[firstJoined:]...) {
			return false
		}
	}
	return true
}

// commandsOf splits a shell's script roughly into commands, and those into words that keep their quotes.
func commandsOf(code string) (commands [][]string) {
	var words []string
	quotes, start := quoting(code), 0
	for i, c := range []byte(code + "\n") {
		if quotes[i] != 0 || strings.IndexByte(" \t\n;|&(`", c) < 0 {
			continue
		}
		if i > start {
			words = append(words, code[start:i])
		}
		start = i + 1
		if c != ' ' && c != '\t' && len(words) > 0 {
			commands, words = append(commands, words), nil
		}
	}
	return commands
}
