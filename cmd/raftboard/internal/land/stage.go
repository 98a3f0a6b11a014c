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

// This file builds the Git index from a work tree. It stages the command's work, and leaves out the files that only
// belong to this machine or to the setup. The setup is the command of --setup, which prepares the tree for the work.

// change is one path of a diff. before and after have the form "MODE OBJECT". The mode 160000 is a submodule, and
// 000000 means that the file is absent.
type change struct{ path, before, after string }

func (c change) submoduleCommit() (string, bool) { return strings.CutPrefix(c.after, "160000 ") }

func (c change) isNew() bool { return strings.HasPrefix(c.before, "000000 ") }

// changes runs diff-index or diff-tree.
func (g git) changes(ctx context.Context, command string, args ...string) (list []change, err error) {
	fields, err := g.paths(ctx, slices.Concat([]string{command, "-r", "-z", "--raw", "--no-renames", "--ignore-submodules=none"}, args, []string{"--"})...)
	// Each change has two fields: ":OLDMODE NEWMODE OLDOBJECT NEWOBJECT STATUS" and the path.
	for pair := range slices.Chunk(fields, 2) {
		if f := strings.Fields(strings.TrimPrefix(pair[0], ":")); len(f) == 5 && len(pair) == 2 {
			list = append(list, change{pair[1], f[0] + " " + f[2], f[1] + " " + f[3]})
		}
	}
	return list, err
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
		// Project generators run "git init". Git would store only a link to such a nested repository, so its .git is removed. That can
		// uncover further nested ones.
		for _, name := range added {
			dir, isRepository := strings.CutSuffix(name, "/")
			if !isRepository || bySetup[dir].path != "" {
				continue
			}
			own := filepath.Join(t.Dir, dir, ".git")
			if info, statErr := os.Lstat(own); statErr == nil && info.IsDir() {
				nested = true
				err = cmp.Or(err, os.RemoveAll(own))
			} else { // a linked work tree, such as an agent makes for its subagents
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

// unstageForeign takes out of the index what is not the command's work: the settings of agent hosts, the setup's files
// and the hooks of Git LFS. It returns the remaining changes, and whether it took anything out.
func (t *tree) unstageForeign(ctx context.Context, base string) (work []change, found bool, err error) {
	bySetup, err := t.writtenBySetup(ctx)
	if err != nil {
		return nil, false, err
	}
	all, err := t.git.changes(ctx, "diff-index", "--cached", base)
	var entries strings.Builder
	q := t.git.inquire(ctx)
	for _, c := range all {
		wanted := t.wantedEntry(q, c, bySetup[c.path])
		if wanted != c.after {
			fmt.Fprintf(&entries, "%s\t%s\x00", wanted, c.path)
		}
		if wanted != c.before {
			work = append(work, change{c.path, c.before, wanted})
		}
	}
	found = entries.Len() > 0
	err = cmp.Or(err, q.err)
	if err != nil || !found {
		return work, found, err
	}
	return work, true, t.git.reading(entries.String()).do(ctx, "update-index", "-z", "--index-info")
}

// wantedEntry returns the mode and object that the index should have for a changed path. bySetup is what the setup did to that
// path, if anything. A file that is left out because it belongs to this machine is noted in t.leftOut.
func (t *tree) wantedEntry(q *inquiry, c, bySetup change) string {
	local := t.belongsToMachine(c)
	// byGit is true if Git LFS or a post-checkout hook wrote the file.
	byGit := c.isNew() && t.isLFSHook(c.path) || t.Checkout[c.path] == c.after
	byCommand := !local && !byGit && bySetup.after != c.after
	switch {
	case byCommand || t.cameByMerge(q, c): // what comes from a branch that the command has merged stays too
		return c.after
	case byGit:
		return c.before
	case local:
		t.leftOut = append(t.leftOut, c.path)
		return c.before
	}
	return bySetup.before
}

// belongsToMachine tells whether a change is to the settings of an agent host, or adds a file that was ignored before.
func (t *tree) belongsToMachine(c change) bool {
	if slices.Contains(t.Settings, c.path) {
		return true
	}
	return c.isNew() && (strings.HasSuffix(c.path, mcpconfig.HookFile) || t.wasIgnored(c.path))
}

// commitIndex commits what is staged, without running hooks.
func (t *tree) commitIndex(ctx context.Context, parent, message string) (string, error) {
	q := t.git.inquire(ctx)
	content := q.run("write-tree")
	// The merged commits become further parents, unless parent contains them already.
	merged := slices.DeleteFunc(slices.Clone(t.Merged), func(commit string) bool { return q.contains(parent, commit) })
	if q.err != nil {
		return "", q.err
	}
	return t.clone.commitTree(ctx, content, message, append([]string{parent}, merged...)...)
}

// applyEarlier puts an earlier attempt's work into the files, with markers where it conflicts.
func (t *tree) applyEarlier(ctx context.Context, commit string) (conflicts []string, err error) {
	if t.Refused, err = t.clone.wasRefused(ctx, commit); err == nil {
		conflicts, err = t.pick(ctx, commit)
	}
	for _, name := range conflicts {
		// Git has merged two LFS pointers as text. Like any binary file in a conflict, the file gets the tip's version.
		if err == nil && t.isMergedPointer(name) {
			err = t.git.mechanical().do(ctx, "--literal-pathspecs", "checkout", "--ours", "--", name)
		}
	}
	if err == nil {
		err = t.updateSubmodules(ctx)
	}
	if err = cmp.Or(err, t.adoptMerged(ctx, commit)); err != nil {
		return nil, err
	}
	_ = os.Remove(t.own("MERGE_MSG")) // it has the trailers of that attempt
	work, err := t.stage(ctx, t.Start)
	if err = cmp.Or(err, t.noteEarlierMerge(ctx)); err != nil {
		return nil, err
	}
	// The earlier attempt may have left conflict markers in its files. Git applies those without a conflict, so look for them too.
	marked, err := t.markedFiles(ctx, t.Start, work)
	return slices.Compact(slices.Sorted(slices.Values(append(conflicts, marked...)))), err
}
