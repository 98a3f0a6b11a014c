package winshell

import (
	"encoding/json"
	"os"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/lazyregexp"
)

// A shell is the file name of the program that has started this one.
type shell string

const (
	cmd         shell = "cmd.exe"
	powerShell5 shell = "powershell.exe"
	editor5     shell = "powershell_ise.exe"
	powerShell7 shell = "pwsh.exe"
)

func (s shell) isPowerShell5() bool { return s == powerShell5 || s == editor5 }

// PipedByPowerShell5 tells whether standard input has passed through Windows PowerShell, which encodes it anew.
func PipedByPowerShell5() bool {
	info, err := os.Stdin.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0 && caller().isPowerShell5()
}

// Arguments returns this program's arguments as the user typed them, or an error if a shell has left that in doubt.
func Arguments() ([]string, error) {
	if s := caller(); s == cmd || s == powerShell7 || s.isPowerShell5() {
		return s.arguments(commandLine())
	}
	return os.Args[1:], nil
}

func (s shell) arguments(line string) ([]string, error) {
	program := usualWord(line)
	words := s.split(line[len(program.typed):])
	// Windows users ask for help with "/?". It counts as --help if it ends a line of one or two words.
	if last := len(words) - 1; last >= 0 && last < 2 && words[last].typed == "/?" {
		words[last].value = "--help"
	}
	if s == cmd {
		return fromCmd(words)
	}
	return fromPowerShell(words)
}

// Each pattern is a constant: a way in which a word is quoted.
var (
	opensSingleQuote = lazyregexp.New(`^(--[\w-]+=)?'`)
	opensJSON        = lazyregexp.New(`^(--[\w-]+=)?'[{[]"`)
	quotedPattern    = lazyregexp.New(`^(--[\w-]+=)?'([\w./:=,-]*\*[\w./:=,*-]*)'$`)
	// A word whose only unescaped quotes stand around all of it, or around the value of a flag.
	wellQuoted = lazyregexp.New(`(?s)^((\\.|[^"\\])*\\?|(-[\w-]+[=:])?"(\\.|[^"\\])*")$`)
	// A quoted word whose last backslash has escaped the closing quote, as in "C:\dir\".
	escapedEnd = lazyregexp.New(`^"[^"]*[^"\\]\\"([ \t][^"]*)?$`)
	// Quotes around a word without a space. PowerShell does not add such quotes, so the user has written them.
	needlessQuotes = lazyregexp.New(`^(?:--[\w-]+=)?"([^\s\v\x{85}\pZ"]+)"$`) // PowerShell quotes for any space of Unicode
	// Our own hints write a word as $("...") if cmd would run a part of the usually quoted word as a command.
	powerShellExpression = lazyregexp.New(`^(--[\w-]+=)?\$\("`)
)

// readsSingleQuotes is a constant: the programs that remove single quotes themselves, or pass them to a shell that does.
var readsSingleQuotes = lazyregexp.New(`(?i)(^|[/\\])(ssh|plink|wsl|sh|bash|powershell|pwsh)(\.exe)?$`)

// fromCmd checks the words of a line that cmd has passed on. Errors name an argument by its number, because it may be a secret.
func fromCmd(words []word) ([]string, error) {
	args := values(words)
	closesSingleQuote := func(w word) bool { return strings.HasSuffix(w.typed, "'") }
	dash := slices.Index(args, "--")
	for i, w := range words {
		isForProgram := dash >= 0 && i > dash+1 // the word after "--" names a program, and this word is one of its arguments
		switch {
		case w.isJSON: // it has arrived as the user meant it
		case escapedEnd.MatchString(w.typed):
			return nil, endsInBackslash(i + 1)
		case powerShellExpression.MatchString(w.typed):
			return nil, exitcode.Usagef("run this line in PowerShell", "argument %d is written for PowerShell, and not for cmd", i+1)
		// The word goes to a program after "--" that understands single quotes, so they may stay.
		case isForProgram && slices.ContainsFunc(args[dash+1:i], readsSingleQuotes.MatchString):
		case quotedPattern.MatchString(w.typed): // the manual, the dashboard and the libraries write patterns so
			args[i] = strings.ReplaceAll(w.value, "'", "")
		case opensJSON.MatchString(w.typed):
			return nil, exitcode.Usagef(`in JSON, write \\ for each backslash, and true, false and null in lower case; put other text in double quotes`,
				"argument %d is not valid JSON, and cmd does not remove its single quotes", i+1)
		case opensSingleQuote.MatchString(w.typed) && slices.ContainsFunc(words[i:], closesSingleQuote):
			return nil, exitcode.Usagef(`use double quotes, as in "two words" --text; if the single quotes belong to the text, write "'text'"`,
				"argument %d is in single quotes, which cmd does not remove", i+1)
		}
	}
	return args, nil
}

// fromPowerShell checks the words of a line that PowerShell has passed on. Before version 7.3, it does not escape the double quotes
// inside an argument, so they would get lost.
func fromPowerShell(words []word) ([]string, error) {
	args := values(words)
	if slices.Contains(args, "-encodedCommand") && slices.Contains(args, "-inputFormat") {
		return nil, exitcode.Usagef(`put that argument in quotes, as in "{}" or "claims/{id}"`, "PowerShell took the braces of an argument for a script block")
	}
	takesText := slices.Contains(args, "--text")
	// Users of Start-Process often quote paths, or every word. So needless quotes are an error only where they may be part of a value:
	// with --text, or around valid JSON.
	quotesEveryWord := len(words) > 0 && needlessQuotes.MatchString(words[0].typed)
	for i, w := range words {
		inside := needlessQuotes.FindStringSubmatch(w.typed)
		mayBeValue := inside != nil && (takesText || json.Valid([]byte(inside[1])))
		changesValue := mayBeValue && !quotesEveryWord
		hasTripledQuotes := strings.Contains(w.typed, `"""`) && json.Valid([]byte(w.value)) // a common escape in 5.1
		switch {
		// These words have arrived as the user meant them.
		case w.isJSON && !changesValue, hasTripledQuotes:
		case escapedEnd.MatchString(w.typed):
			return nil, endsInBackslash(i + 1)
		case changesValue, !wellQuoted.MatchString(w.typed):
			return nil, exitcode.Usagef(`write \" for each of them, or read the text from a file, or use PowerShell 7.3 or later`,
				"an argument would lose its double quotes, because this PowerShell does not escape them; it is number %d or an earlier one", i+1)
		}
	}
	return args, nil
}

func endsInBackslash(number int) error {
	return exitcode.Usagef("leave out that backslash, or double it", "argument %d ends in a backslash, which Windows takes as an escape of the closing quote", number)
}

func values(words []word) []string {
	args := make([]string, len(words))
	for i, w := range words {
		args[i] = w.value
	}
	return args
}
