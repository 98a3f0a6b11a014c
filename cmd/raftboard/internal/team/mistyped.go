package team

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/hint"
)

// refuseAmbiguous refuses a path that would probably lock something else than was meant, and so keep nobody out. A locked path need
// not exist, so ./ before it always settles the matter.
func (a *app) refuseAmbiguous(arg string) error {
	if exists(arg) || saysWhereItStarts(arg) {
		return nil
	}
	if strings.Contains(arg, ",") && slices.ContainsFunc(strings.Split(arg, ","), exists) {
		return exitcode.Usagef("put spaces between paths; for a new file of that name, write "+hint.Quote("./"+arg), "%q would count as one path", arg)
	}
	if _, is := workpath.RepeatsDir("", arg); is {
		a.console.Warn("note: %s counts from the top of the work tree, because it begins with the working directory; ./%[1]s counts from here", render.Safe(arg))
		return nil
	}
	if dependsOnDirectory(arg) {
		return exitcode.Usagef("for a new file in this directory, write "+hint.Quote("./"+arg)+"; for a plain name, or a path from the top, add --literal",
			"%q does not exist here, and would mean another lock in each directory of the work tree", arg)
	}
	return nil
}

// dependsOnDirectory tells whether an argument that may be a plain name, such as "deploy", would count from a subdirectory.
func dependsOnDirectory(arg string) bool {
	first, _, _ := strings.Cut(filepath.ToSlash(arg), "/")
	return !saysWhereItStarts(arg) && !exists(first) && workpath.Resolve("", ".") != "."
}

func saysWhereItStarts(arg string) bool {
	return !filepath.IsLocal(arg) || strings.HasPrefix(filepath.ToSlash(arg), "./")
}

// refuseMissingDashes refuses paths among which a command seems to begin, without the -- before it.
func refuseMissingDashes(args []string, literal bool) error {
	// A command would begin with the first word that names no file.
	i := slices.IndexFunc(args[1:], func(arg string) bool { return !exists(arg) })
	if literal || i < 0 {
		return nil
	}
	word := args[1+i]
	if _, err := exec.LookPath(word); err == nil {
		return exitcode.Usagef("to run it under the lock, put -- before it; to lock a new file of that name, write "+hint.Quote("./"+word),
			"%q is a program, and no file here", word)
	}
	return nil
}
