package program

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/windows"

	"raftboard/internal/lazyregexp"
)

// Each pattern is a constant: cmdOperator matches a word that is surely meant for cmd, such as && or 2>nul. mayRedirect matches a word
// such as >50, which may be a redirection or plain text.
var (
	cmdOperator = lazyregexp.New(`(?i)^(&&?|\|\|?|\d?(<|>>?)(&\d|nul)?)$`)
	mayRedirect = lazyregexp.New(`^\d?[<>]`)
)

// shellLine returns the command line for cmd itself. One word after /c is a line of shell, which is passed on as it is.
// Several words are a command with its arguments, so an argument such as "R&D" gets back the quotes that the user's shell has removed.
func shellLine(path string, args []string) (string, error) {
	// start is the index of the first word after /c, or 0 if there is no /c.
	start := 1 + slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "/c") })
	if start == 0 || start == len(args) {
		return windows.ComposeCommandLine(append([]string{path}, args...)), nil
	}
	// /d and /q keep an AutoRun command and the echo of batch files out of results, and /s has cmd remove exactly the outer quotes.
	options := windows.ComposeCommandLine(append([]string{path, "/d", "/q", "/s"}, args[:start]...))
	words := slices.Clone(args[start:])
	if len(words) == 1 {
		return options + ` "` + words[0] + `"`, nil
	}
	hasQuote := strings.Contains(strings.Join(words, ""), `"`)
	for i, word := range words {
		switch {
		case !strings.ContainsAny(word, "&|<>^") || cmdOperator.MatchString(word):
			words[i] = windows.EscapeArg(word)
		// The word needs quotes. But another quote or a final backslash could undo them, and they would disable a redirection.
		case hasQuote, mayRedirect.MatchString(word), strings.HasSuffix(word, `\`):
			return "", errors.New("cmd could take a part of these arguments for a command or a redirection; give it the whole line as one argument")
		default:
			words[i] = `"` + word + `"`
		}
	}
	return options + ` "` + strings.Join(words, " ") + `"`, nil
}
