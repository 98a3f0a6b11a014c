package team

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/render"
	"raftboard/internal/worker/workpath"
)

// noteMistyped warns of a path to lock that is probably a mistake. A locked path need not exist, so it cannot
// be refused. The path gets a note if it names no file, but would name one if it were split at commas or taken from the top of the work
// tree.
func (a *app) noteMistyped(arg string) {
	if exists(arg) {
		return
	}
	if strings.Contains(arg, ",") && slices.ContainsFunc(strings.Split(arg, ","), exists) {
		a.console.Warn("note: %s counts as one path; put spaces between paths, not commas", render.Safe(arg))
		return
	}
	if _, is := workpath.RepeatsDir("", arg); is {
		a.console.Warn("note: %s counts from the top of the work tree, because it begins with the working directory; ./%[1]s counts from here", render.Safe(arg))
		return
	}
	top, found := workpath.Top()
	if !found || !filepath.IsLocal(arg) || strings.HasPrefix(arg, "./") {
		return
	}
	// The path was probably typed from the top if it exists there, or if its directory exists only there.
	if dir := filepath.Dir(arg); exists(filepath.Join(top, arg)) || !exists(dir) && exists(filepath.Join(top, dir)) {
		a.console.Warn("note: %s means %s here, which does not exist; type paths from the working directory, not from the top of the work tree",
			render.Safe(arg), render.Safe(workpath.Resolve("", arg)))
	}
}

// noteMissingDashes warns if one of the paths of lock seems to be a command that lacks the -- before it.
func (a *app) noteMissingDashes(args []string, literal bool) {
	if literal {
		return
	}
	for _, arg := range args[1:] {
		if exists(arg) {
			continue
		}
		if _, err := exec.LookPath(arg); err == nil {
			a.console.Warn("note: %s counts as a path; to run it as a command, put -- before it", render.Safe(arg))
		}
		return // a command would begin with the first word that names no file
	}
}
