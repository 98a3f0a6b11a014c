package itemarg

import (
	"slices"
	"strings"

	"raftboard/internal/lazyregexp"
)

// This file finds out whether the script of "sh -c" reads its arguments.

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
