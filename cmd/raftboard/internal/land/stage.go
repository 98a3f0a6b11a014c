package land

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/mcpconfig"
)

// change is one path of a diff. Each side is a mode and an object.
type change struct{ path, before, after string }

func (c change) submoduleCommit() (string, bool) { return strings.CutPrefix(c.after, "160000 ") }

// changes runs diff-index or diff-tree.
func (g git) changes(ctx context.Context, command string, args ...string) (list []change, err error) {
	fields, err := g.paths(ctx, slices.Concat([]string{command, "-r", "-z", "--raw", "--no-renames", "--ignore-submodules=none"}, args, []string{"--"})...)
	for pair := range slices.Chunk(fields, 2) {
		if f := strings.Fields(strings.TrimPrefix(pair[0], ":")); len(f) == 5 && len(pair) == 2 {
			list = append(list, change{pair[1], f[0] + " " + f[2], f[1] + " " + f[3]})
		}
	}
	return list, err
}

// watchSetup records what the setup writes, which is no part of the work.
func (t *tree) watchSetup(ctx context.Context, setUp func() error) (err error) {
	if t.SetUp[0], err = t.git.run(ctx, "write-tree"); err != nil {
		return err
	}
	if err = setUp(); err != nil {
		return err
	}
	if err = t.git.do(ctx, "add", "--all"); err != nil {
		return err
	}
	if t.SetUp[1], err = t.git.run(ctx, "write-tree"); err != nil {
		return err
	}
	// The command may replace .gitignore, and a copy of .env must not land even then.
	status, err := t.git.paths(ctx, "status", "-z", "--porcelain", "--no-renames", "--untracked-files=normal", "--ignored=matching")
	for _, entry := range status {
		if name, ignored := strings.CutPrefix(entry, "!! "); ignored {
			t.Ignored = append(t.Ignored, name)
		}
	}
	slices.Sort(t.Ignored)
	return cmp.Or(err, t.git.do(ctx, "read-tree", "--reset", t.SetUp[0]))
}

func (t *tree) wasIgnored(path string) bool {
	i, found := slices.BinarySearch(t.Ignored, path)
	return found || i > 0 && strings.HasSuffix(t.Ignored[i-1], "/") && strings.HasPrefix(path, t.Ignored[i-1])
}

// writtenBySetup lists the setup's changes by their paths.
func (t *tree) writtenBySetup(ctx context.Context) (map[string]change, error) {
	if t.SetUp[0] == t.SetUp[1] {
		return nil, nil
	}
	list, err := t.git.changes(ctx, "diff-tree", t.SetUp[0], t.SetUp[1])
	written := map[string]change{}
	for _, c := range list {
		written[c.path] = c
	}
	earlier, unread := t.git.changes(ctx, "diff-tree", t.Start, t.SetUp[0])
	for _, c := range earlier { // it is a part of the work, such as a lock file whose conflict the setup has resolved
		delete(written, c.path)
	}
	return written, cmp.Or(err, unread)
}

// reclaim undoes what a stopped or careless command has done to Git's own files.
func (t *tree) reclaim() error {
	for _, name := range []string{"index.lock", "HEAD.lock", "MERGE_HEAD", "CHERRY_PICK_HEAD", "REVERT_HEAD"} {
		_ = os.Remove(t.own(name)) // it is seldom there
	}
	link := filepath.Join(t.Dir, ".git")
	if err := os.RemoveAll(link); err != nil {
		return err
	}
	return os.WriteFile(link, []byte("gitdir: "+t.own("")+"\n"), 0o666)
}

// stage puts the work into the index, and lists how that differs from base.
func (t *tree) stage(ctx context.Context, base string) ([]change, error) {
	bySetup, err := t.writtenBySetup(ctx)
	for nested := true; nested && err == nil; {
		var added []string
		added, err = t.git.paths(ctx, "ls-files", "-z", "--others", "--exclude-standard")
		nested = false
		for _, name := range added { // generators run "git init", and Git would then store a link in place of their files
			dir, isRepository := strings.CutSuffix(name, "/")
			if !isRepository || bySetup[dir].path != "" {
				continue
			}
			own := filepath.Join(t.Dir, dir, ".git")
			if info, missing := os.Lstat(own); missing == nil && info.IsDir() {
				nested, err = true, cmp.Or(err, os.RemoveAll(own))
			} else { // a further work tree, as an agent makes for its helpers
				t.Ignored = slices.Sorted(slices.Values(append(t.Ignored, dir)))
			}
		}
	}
	if err == nil {
		err = t.git.do(ctx, "add", "--all")
	}
	if err != nil {
		return nil, err
	}
	work, _, err := t.unstageForeign(ctx, base)
	return work, err
}

// unstageForeign takes the hosts' settings and the setup's files out of the index.
func (t *tree) unstageForeign(ctx context.Context, base string) (work []change, found bool, err error) {
	bySetup, err := t.writtenBySetup(ctx)
	if err != nil {
		return nil, false, err
	}
	all, err := t.git.changes(ctx, "diff-index", "--cached", base)
	var entries strings.Builder
	for _, c := range all {
		wanted, isNew := c.after, strings.HasPrefix(c.before, "000000 ")
		switch {
		case slices.Contains(t.Settings, c.path), isNew && (strings.HasSuffix(c.path, mcpconfig.HookFile) || t.wasIgnored(c.path)):
			wanted, t.leftOut = c.before, append(t.leftOut, c.path)
		case bySetup[c.path].after == c.after:
			wanted = bySetup[c.path].before
		}
		if wanted != c.after {
			fmt.Fprintf(&entries, "%s\t%s\x00", wanted, c.path)
		}
		if wanted != c.before {
			work = append(work, change{c.path, c.before, wanted})
		}
	}
	if found = entries.Len() > 0; found && err == nil {
		err = t.git.reading(entries.String()).do(ctx, "update-index", "-z", "--index-info")
	}
	return work, found, err
}

// commitIndex runs no hooks.
func (t *tree) commitIndex(ctx context.Context, parent, message string) (string, error) {
	content, err := t.git.run(ctx, "write-tree")
	if err != nil {
		return "", err
	}
	return t.clone.commitTree(ctx, content, parent, message)
}

// applyEarlier puts an earlier attempt's work into the files, with markers where it conflicts.
func (t *tree) applyEarlier(ctx context.Context, commit string) ([]string, error) {
	conflicts, err := t.conflictsAfter(ctx, t.git.mechanical().do(ctx, "cherry-pick", "--no-commit", commit))
	if err == nil {
		err = t.updateSubmodules(ctx)
	}
	if err == nil {
		_ = os.Remove(t.own("MERGE_MSG")) // it has the trailers of that attempt
		_, err = t.stage(ctx, t.Start)
	}
	if err != nil {
		return nil, err
	}
	marked, err := t.markedFiles(ctx, t.Start) // work whose markers were left in applies without a conflict
	return slices.Compact(slices.Sorted(slices.Values(append(conflicts, marked...)))), err
}
