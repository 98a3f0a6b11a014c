package program

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf16"

	"raftboard/internal/lazyregexp"
)

// longestBatchLine leaves some of cmd's 8,191 characters for the line in the batch file that passes the arguments on.
const longestBatchLine = 7500

var plainWord = lazyregexp.New(`^[\pL\pN_./\\:@+*?#$-]+$`) // constant: cmd neither splits nor interprets it

// batchLine returns the command line that makes cmd run the batch file at path. text is that file's content. A batch file may read an
// argument as "%~1", or pass it on with %*. batchLine refuses an argument that would not arrive as typed in both ways.
func batchLine(path, text string, args []string) (string, error) {
	if strings.Contains(path, "%") {
		return "", fmt.Errorf("%w: the path %s contains a percent sign", errBatch, path)
	}
	expandsLate := strings.Contains(strings.ToLower(text), "enabledelayedexpansion")
	words := []string{`"` + path + `"`}
	for i, arg := range args {
		// The error gives only the argument's number, because the argument may be a secret.
		if flaw := flawOf(arg, expandsLate); flaw != "" {
			return "", fmt.Errorf("%w: argument %d of %s %s", errBatch, i+1, filepath.Base(path), flaw)
		}
		if !plainWord.MatchString(arg) {
			arg = `"` + arg + `"`
		}
		words = append(words, arg)
	}
	// The options override what the registry may say: no AutoRun command, the usual syntax, and no meaning for "!".
	// Without /q, a file that lacks "@echo off" would print its commands into its result.
	line := `cmd.exe /d /q /e:on /v:off /s /c "` + strings.Join(words, " ") + `"`
	if length := len(utf16.Encode([]rune(line))); length > longestBatchLine {
		return "", fmt.Errorf("%w: the command has %d characters, and only %d fit", errBatch, length, longestBatchLine)
	}
	return line, nil
}

// flawOf says why even quotes cannot get an argument through cmd unchanged, or returns "". expandsLate says that the batch file uses
// delayed expansion, which gives "!" a meaning.
func flawOf(arg string, expandsLate bool) string {
	switch {
	case strings.ContainsAny(arg, "\r\n\x1a"): // cmd reads Ctrl-Z as a line break too
		return "contains a line break"
	case strings.Contains(arg, `"`):
		return "contains a double quote"
	case strings.Contains(arg, "%"):
		return "contains a percent sign"
	case expandsLate && strings.Contains(arg, "!"):
		return "contains an exclamation mark, and the file uses EnableDelayedExpansion"
	case strings.HasSuffix(arg, `\`) && !plainWord.MatchString(arg):
		return "needs quotes and ends with a backslash"
	}
	return ""
}
