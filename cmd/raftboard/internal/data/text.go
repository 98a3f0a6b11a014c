package data

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/platform"
)

// compact returns a JSON document on one line, with its numbers and escapes as they were written.
func compact(value []byte) []byte {
	var line bytes.Buffer
	_ = json.Compact(&line, value) // the board or the caller has checked it
	return line.Bytes()
}

// textOf returns the text of a string, and the JSON of any other value.
func textOf(value []byte) string {
	if typeOf(value) == stringType {
		return render.Raw(value).Text()
	}
	return string(compact(value))
}

// withNewline ends a text with a newline, without which a shell's read fails.
func withNewline(text string) string { return strings.TrimSuffix(text, "\n") + "\n" }

func (a *app) printText(value []byte) error {
	const addNewline = true
	return a.console.Raw([]byte(strings.TrimSuffix(textOf(value), "\n")), addNewline)
}

// checkBesideText refuses the flags that ask for another output than --text does.
func (a *app) checkBesideText(text bool) error {
	for _, flag := range []string{"raw", "meta", "diff", "output"} {
		if text && a.g.Typed(flag) {
			return exitcode.Usagef("leave out one of them", "--text and --%s exclude each other", flag)
		}
	}
	return nil
}

// noteCapturedTable suggests --text if get prints a table into a pipe or a file, although the user did not ask for a table.
// The author of x=$(raftboard get KEY) expects the bare value.
func (a *app) noteCapturedTable(key string, f getFlags) {
	flags := a.console.Command.Flags()
	wantsTable := flags.Changed("output") || flags.Changed("no-headers") || f != getFlags{}
	seesTable := a.console.StdoutTerminal || isSameFile(a.console.Stdout, a.console.Stderr)
	if !wantsTable && !seesTable {
		a.console.Suggest("note: this is a table; {get $key --text} prints only the value", key)
	}
}

func isSameFile(x, y io.Writer) bool {
	first, isFile := x.(*os.File)
	second, isFileToo := y.(*os.File)
	return isFile && isFileToo && platform.SameStream(first, second)
}
