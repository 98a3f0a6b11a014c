package program

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/internal/errors/hint"
)

// errBatch refuses arguments that cmd would change on their way to a batch file, such as those with " or %.
var errBatch = errors.New("a .cmd or .bat file cannot get this command as it was typed")

// Advice says what to do about a command that Find has refused.
type Advice struct {
	Text string
	Argv []string // the corrected command, if one is known
}

// String words the advice as a hint. It shows only the end of the corrected command line, from "--" on.
func (a Advice) String() string {
	if a.Argv == nil {
		return a.Text
	}
	return a.Text + ", so end the line with: -- " + Line(a.Argv...)
}

// IsAboutArguments tells whether Find has found the program, and has refused only how it is called.
func IsAboutArguments(err error) bool { return errors.Is(err, errBatch) }

// Advise guesses what was meant by a command that Find has refused.
func Advise(argv []string, refusal error) Advice {
	if IsAboutArguments(refusal) {
		return Advice{Text: "name the program that the file starts, or pass the text in a file or an environment variable"}
	}
	if advice := CorrectName(argv); advice.Argv != nil {
		return advice
	}
	if strings.ContainsAny(argv[0], " \t\n|;=") {
		shell := Shell(strings.TrimSpace(argv[0] + " " + Line(argv[1:]...)))
		return Advice{"a line of shell needs " + strings.Join(shell[:2], " "), shell}
	}
	if onWindows {
		return Advice{Text: `name an executable file, such as ./worker.bat; for a line of shell use cmd /c "…"`}
	}
	return Advice{Text: "name an executable file, such as ./worker.sh; for a line of shell use sh -c '…'"}
}

// CorrectName corrects a command whose first word is not a program on PATH, but a local file, a built-in of cmd, or python3 on Windows.
// For other commands it returns no advice.
func CorrectName(argv []string) Advice {
	name := argv[0]
	if _, err := Find("./" + name); err == nil && filepath.Base(name) == name {
		return Advice{"a program in this folder needs ./ before its name", slices.Concat([]string{"./" + name}, argv[1:])}
	}
	if _, err := os.Stat(name); err == nil && interpreterOf(name) != nil {
		return Advice{"this script needs its interpreter", slices.Concat(interpreterOf(name), argv)}
	}
	if onWindows && name == "python3" {
		return Advice{"Python has another name on Windows", slices.Concat(interpreterOf(".py"), argv[1:])}
	}
	const partsOfCmd = "call cd copy date del dir echo erase exit for if md mkdir mklink move rd ren rename rmdir set start time type ver"
	if onWindows && slices.Contains(strings.Fields(partsOfCmd), strings.ToLower(name)) {
		return Advice{name + " is built into cmd", slices.Concat([]string{"cmd", "/c"}, argv)}
	}
	return Advice{}
}

func interpreterOf(script string) []string {
	switch strings.ToLower(filepath.Ext(script)) {
	case ".py":
		if onWindows { // python3, and often python, only opens the Microsoft Store
			return []string{installedOr("py", "python")}
		}
		return []string{"python3"}
	case ".ps1":
		if onWindows {
			return []string{installedOr("pwsh", "powershell"), "-NoProfile", "-File"}
		}
		return []string{"pwsh", "-NoProfile", "-File"}
	case ".js", ".mjs", ".cjs":
		return []string{"node"}
	case ".sh":
		if onWindows { // bash may be that of WSL, which would not get the job's variables
			return []string{"sh"}
		}
		return []string{installedOr("bash", "sh")}
	}
	return nil
}

func installedOr(name, other string) string {
	if _, err := Find(name); err != nil {
		return other
	}
	return name
}

// Line writes words so that the user's shell reads them back.
func Line(words ...string) string {
	quoted := slices.Clone(words)
	for i, word := range words {
		// The word {} needs quotes only on Windows, where PowerShell gives it a meaning.
		if word != "{}" || onWindows {
			quoted[i] = hint.Quote(word)
		}
	}
	return strings.Join(quoted, " ")
}
