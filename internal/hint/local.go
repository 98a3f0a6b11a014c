package hint

import (
	"runtime"
	"strings"

	"raftboard/internal/lazyregexp"
)

// A Syntax is the way in which a kind of shell wants its commands written.
type Syntax bool

const (
	// POSIX is for sh, bash and zsh. A node sends it on every system, so that its answers do not depend on where it runs.
	POSIX Syntax = false
	// Windows is for PowerShell 5.1 and 7, and for cmd wherever one form serves both.
	Windows Syntax = true
	// Local is for the person who runs this program.
	Local Syntax = runtime.GOOS == "windows"
)

// Each pattern is a constant: first those that decide on quotes, and then those that Reword translates.
var (
	plainWord = lazyregexp.New(`^[\w@%+:,./-][\w@%+:,./=#-]*$`)
	// These words need no quotes on Windows. PowerShell reads a leading @ as a variable and commas as a list, and it splits -a.b in two.
	plainOnWindows = lazyregexp.New(`^(([\w+:./\\]|--)[\w@+:./\\=#~-]*|-\w*)$`)
	// Between double quotes, PowerShell or cmd would change these.
	unsafeInDoubleQuotes = lazyregexp.New("[\"“”„$`\r\n]|%.*%|\\\\$")
	singleQuote          = lazyregexp.New(`['‘’‚‛]`)

	quotedWord   = lazyregexp.New(`(^|[\s(=])'([^'\n]*)'\B`)
	unsetLine    = lazyregexp.New(`\bunset (RAFTBOARD_[A-Z_]+)`)
	jobVariable  = lazyregexp.New(`\$(RAFTBOARD_[A-Z_]+)`)
	fileArgument = lazyregexp.New(`(^|\s)(@FILE\b|@-)`)
)

// Quote makes any text one word of the user's shell.
func Quote(text string) string { return Local.Quote(text) }

// Quote makes any text one word.
func (s Syntax) Quote(text string) string {
	switch {
	case s == POSIX && plainWord.MatchString(text), s == Windows && plainOnWindows.MatchString(text):
		return text
	case s == Windows && !unsafeInDoubleQuotes.MatchString(text):
		return `"` + text + `"`
	case s == Windows && isDangerousInCmd(text):
		return asExpression(text)
	}
	return s.SingleQuote(text)
}

// isDangerousInCmd tells whether cmd could run a part of a line that has this text in single quotes.
func isDangerousInCmd(text string) bool {
	leavesQuoteOpen := strings.Count(text, `"`)%2 == 1
	return leavesQuoteOpen || strings.ContainsAny(text, "&|<>\r\n")
}

// asExpression writes a text as a PowerShell expression. If the line is pasted into cmd instead,
// the whole text is between double quotes, so cmd runs none of it, and raftboard refuses the
// argument.
func asExpression(text string) string {
	escapes := strings.NewReplacer(`"`, `""`, "`", "``", "$", "`$", "\r", "`r", "\n", "`n", "“", "`“", "”", "`”", "„", "`„")
	return `$("` + escapes.Replace(text) + `")`
}

// SingleQuote puts any text into single quotes. On Windows, only PowerShell understands those, and cmd does not.
func (s Syntax) SingleQuote(text string) string {
	if s == Windows {
		return "'" + singleQuote.ReplaceAllString(text, "$0$0") + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Reword translates the quotes and variables of a text that was written for a POSIX shell.
// The text must be a constant of the source, because what a user wrote must stay as it is.
func (s Syntax) Reword(constant string) string {
	if s == POSIX {
		return constant
	}
	text := quotedWord.ReplaceAllStringFunc(constant, func(found string) string {
		parts := quotedWord.FindStringSubmatch(found)
		if unsafeInDoubleQuotes.MatchString(parts[2]) {
			return found
		}
		return parts[1] + `"` + parts[2] + `"`
	})
	text = jobVariable.ReplaceAllString(text, "$$env:$1")
	text = unsetLine.ReplaceAllString(text, "Remove-Item Env:$1")
	return fileArgument.ReplaceAllString(text, `$1"$2"`)
}

// Choose picks one of two texts that differ by more than Reword translates.
func (s Syntax) Choose(posix, windows string) string {
	if s == Windows {
		return windows
	}
	return posix
}

// Export is the command that sets a variable for later commands.
func (s Syntax) Export(name, value string) string {
	return s.Choose("export "+name+"="+s.Quote(value), "$env:"+name+" = "+s.SingleQuote(value))
}

// Unset is the command that removes variables.
func (s Syntax) Unset(names ...string) string {
	return s.Choose("unset "+strings.Join(names, " "), "Remove-Item Env:"+strings.Join(names, ", Env:"))
}

// AndThen runs the second command if the first one succeeds. Windows PowerShell 5.1 has no &&.
func (s Syntax) AndThen(first, second string) string {
	return s.Choose(first+" && "+second, first+"; if ($?) { "+second+" }")
}
