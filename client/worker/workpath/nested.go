package workpath

import (
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A path is named from the top directory of its Git work tree. When one work tree lies inside another, this file chooses
// which top counts. Resolve states the rules.

// countFrom returns the top from which the absolute path full is named, for a caller in the directory base.
// It begins at top, the nearest one, and climbs outwards.
func countFrom(top, base, full string) string {
	home, inTree := topOf(base)
	if inTree {
		home = outsideSubmodules(home)
	}
	for {
		top = outsideSubmodules(top)
		outer, nested := around(top)
		// Stop at the outermost tree, or at a tree that the caller is in.
		if _, entered := below(top, base); !nested || entered {
			return top
		}
		_, inHome := below(home, top)
		// A nested repository is a top of its own if it lies outside the caller's tree (home), or is a linked work tree. But a
		// path that is the nested top itself is always named from the tree around it, because its own name, ".", would cover
		// everything.
		outsideCallersTree := !inTree || !inHome
		if top != full && (outsideCallersTree || isLinked(top)) {
			return top
		}
		top = outer
	}
}

func outsideSubmodules(top string) string {
	for {
		outer, nested := around(top)
		if !nested || !isSubmodule(outer, top) {
			return top
		}
		top = outer
	}
}

// around finds the work tree that contains another.
func around(top string) (outer string, nested bool) {
	outer, nested = topOf(filepath.Dir(top))
	return outer, nested && outer != top
}

// isSubmodule also reads .gitmodules, because a clone that was added in place keeps its .git directory.
func isSubmodule(outer, top string) bool {
	rel, _ := below(outer, top)
	listed, _ := os.ReadFile(filepath.Join(outer, ".gitmodules")) // most trees have none
	for line := range strings.Lines(string(listed)) {
		if name, value, _ := strings.Cut(line, "="); strings.TrimSpace(name) == "path" && strings.Trim(strings.TrimSpace(value), `"`) == rel {
			return true
		}
	}
	return strings.Contains(gitDir(top), ".git/modules/") && !isLinked(top)
}

// isLinked tells whether `git worktree add` has made this work tree.
func isLinked(top string) bool { return path.Base(path.Dir(gitDir(top))) == "worktrees" }

// gitDir is where a .git file points, with slashes. It is empty for a .git directory.
func gitDir(top string) string {
	text, _ := os.ReadFile(filepath.Join(top, ".git"))
	return filepath.ToSlash(strings.TrimSpace(strings.TrimPrefix(string(text), "gitdir:")))
}
