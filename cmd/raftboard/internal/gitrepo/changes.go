package gitrepo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// State describes a work tree, so that two states show what has changed. It maps "HEAD" to the commit, and each file
// that differs from HEAD and is not ignored to its size, mode and time.
type State map[string]string

// StateOf reads the state of the work tree whose top is dir.
func StateOf(ctx context.Context, dir string) (State, error) {
	out, err := git(ctx, dir, "--git-dir=.git", "--work-tree=.", "--no-optional-locks",
		"status", "--porcelain=v2", "-z", "--branch", "--untracked-files=all", "--no-renames")
	if err != nil {
		return nil, err
	}
	state := State{}
	// The first word of an entry is its kind: "1" for a changed file, "u" for an unmerged one, and "?" for an untracked one.
	wordsBeforePath := map[string]int{"1": 8, "u": 10, "?": 1}
	for entry := range strings.SplitSeq(out, "\x00") {
		kind, _, _ := strings.Cut(entry, " ")
		if commit, found := strings.CutPrefix(entry, "# branch.oid "); found {
			state["HEAD"] = commit
		} else if n, isFile := wordsBeforePath[kind]; isFile {
			words := strings.SplitN(entry, " ", n+1)
			path := words[len(words)-1]
			// The path is made valid UTF-8, because a State must survive being stored as JSON.
			state[strings.ToValidUTF8(path, "?")] = versionOf(filepath.Join(dir, path))
		}
	}
	return state, nil
}

func versionOf(path string) string {
	info, err := os.Lstat(path)
	if err != nil {
		return "missing"
	}
	return fmt.Sprint(info.Size(), info.Mode(), info.ModTime().UnixNano())
}

// ChangedSince lists the names that differ between two states.
func (s State) ChangedSince(before State) (names []string) {
	for _, state := range []State{s, before} {
		for name := range state {
			if s[name] != before[name] {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
