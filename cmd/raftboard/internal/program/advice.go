package program

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// errBatch refuses arguments that cmd would change on their way to a batch file, such as those with " or %.
var errBatch = errors.New("a .cmd or .bat file cannot get this command as it was typed")

// Advise says what to do about a command that Find has refused.
func Advise(argv []string, refusal error) string {
	const partsOfCmd = "call cd copy date del dir echo erase exit for if md mkdir mklink move rd ren rename rmdir set start time type ver"
	name := argv[0]
	shell := strings.Join(Shell("")[:2], " ")
	_, errHere := Find("./" + name)
	_, errFile := os.Stat(name)
	switch {
	case errors.Is(refusal, errBatch):
		return "name the program that the file starts, or pass the text in a file or an environment variable"
	case errHere == nil && filepath.Base(name) == name:
		return "a program in this folder needs ./ before its name"
	case errFile == nil && interpreterOf(name) != nil:
		return "this script needs its interpreter: put " + strings.Join(interpreterOf(name), " ") + " before it"
	case onWindows && name == "python3":
		return "on Windows, Python is called " + interpreterOf(".py")[0]
	case onWindows && slices.Contains(strings.Fields(partsOfCmd), strings.ToLower(name)):
		return name + " is built into cmd: put cmd /c before it"
	case strings.ContainsAny(name, " \t\n|;="):
		return "a line of shell needs " + shell + " before it; a program's arguments need no quotes around them all"
	case onWindows:
		return `name an executable file, such as ./worker.bat; for a line of shell use cmd /c "…"`
	}
	return "name an executable file, such as ./worker.sh; for a line of shell use sh -c '…'"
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
