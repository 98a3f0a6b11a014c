package land

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A command may merge another branch into its work. Its work then lands as a merge commit, with the merged commits as
// further parents. This file finds those parents, and carries them over to the item's next attempt.

// findMerged lists the newest commits in a range that are also on a branch of the remote. They must stay parents of the
// work, or a later merge would meet the same conflicts again. It asks the remote, because a command can write the
// clone's own refs.
func (a *attempt) findMerged(ctx context.Context, commits []string) ([]string, error) {
	branches := mirror(a.home) + filepath.Base(a.tree.Dir) + "/"
	if err := a.clone.fetch(ctx, "+refs/heads/*:"+branches+"*"); err != nil {
		return nil, err
	}
	q := a.tree.git.inquire(ctx)
	// The private commits are those of the range that no branch of the remote has. All others were merged.
	private := strings.Fields(q.run(slices.Concat([]string{"rev-list"}, commits, []string{"--not", "--glob=" + branches, "--"})...))
	var merged, theirParents []string
	for line := range strings.Lines(q.run(slices.Concat([]string{"rev-list", "--parents"}, commits, []string{"--"})...)) {
		fields := strings.Fields(line)
		commit, parents := fields[0], fields[1:]
		if !slices.Contains(private, commit) {
			merged = append(merged, commit)
			theirParents = append(theirParents, parents...)
		}
	}
	newest := without(merged, theirParents)
	return newest, cmp.Or(q.err, a.clone.deleteRefs(ctx, branches))
}

func isMerge(move refMove) bool {
	return strings.HasPrefix(move.how, "merge") || strings.HasPrefix(move.how, "pull")
}

// adoptMerged sets t.Merged to the parents of a saved commit, except the first.
func (t *tree) adoptMerged(ctx context.Context, commit string) error {
	parents, err := t.git.run(ctx, "rev-parse", commit+"^@")
	_, further, _ := strings.Cut(parents, "\n")
	t.Merged = strings.Fields(further)
	return err
}

// earlierMerge is what the work of an earlier attempt had merged.
type earlierMerge struct {
	parents []string
	brought map[string][]string // maps each file to the lines of the work's patch that came from those parents
}

// patchLines lists by file the lines that a diff adds and removes. For a file without such lines, as a binary one, the
// diff's header stands in as a single line.
func patchLines(q *inquiry, command ...string) map[string][]string {
	files := map[string][]string{}
	for patch := range strings.SplitSeq("\n"+q.run(append(command, "--patch", "--unified=0", "--no-renames", "--full-index", "--")...), "\ndiff --git ") {
		name, rest, found := strings.Cut(patch, "\n")
		if _, hunks, isText := strings.Cut(rest, "\n@@"); isText {
			files[name] = slices.DeleteFunc(strings.Split(hunks, "\n")[1:], func(line string) bool { return strings.HasPrefix(line, "@@") })
		} else if found && name != "" {
			files[name] = []string{rest}
		}
	}
	return files
}

// common returns the strings that are in both lists, without repeats.
func common(some, others []string) []string { return without(some, without(some, others)) }

// noteEarlierMerge records which lines the earlier work's merge has brought, for keepEarlierMerge to compare after the
// command.
func (t *tree) noteEarlierMerge(ctx context.Context) error {
	m := earlierMerge{parents: t.Merged, brought: map[string][]string{}}
	q := t.git.inquire(ctx)
	for _, parent := range m.parents {
		// The merge has brought the lines that both the parent's branch and the staged work change.
		forkPoint := cmp.Or(q.lookUp("merge-base", t.Start, parent), t.Start)
		theirs := patchLines(q, "diff-tree", forkPoint, parent)
		for name, staged := range patchLines(q, "diff-index", "--cached", t.Start) {
			if theirs[name] == nil {
				delete(m.brought, name)
				continue
			}
			m.brought[name] = common(staged, theirs[name])
			if len(m.brought[name]) == 0 { // the resolution of a conflict has rewritten the parent's lines, so all staged lines count
				m.brought[name] = without(staged, nil) // this only removes repeats
			}
		}
	}
	t.earlierMerge = m
	return q.err
}

// keepEarlierMerge keeps the parents that the earlier work had merged, unless the command has thrown most of their
// changes away. Git would take such a merge for a revert, and remove the changes from their own branch at the next
// merge.
func (a *attempt) keepEarlierMerge(ctx context.Context) error {
	t := a.tree
	m := t.earlierMerge
	q := t.git.inquire(ctx)
	if len(m.parents) == 0 {
		return nil
	}
	staged := patchLines(q, "diff-index", "--cached", t.Start)
	undone := 0 // counts the files that have lost more than half of the merged lines
	for name, lines := range m.brought {
		gone := without(lines, staged[name])
		if 2*len(gone) > len(lines) {
			undone++
		}
	}
	if 2*undone > len(m.brought) && q.err == nil {
		a.log("the command has undone most of what the earlier attempt had merged, so that merge does not land")
		return nil
	}
	for _, parent := range m.parents {
		isIncluded := slices.ContainsFunc(t.Merged, func(newer string) bool { return q.contains(newer, parent) })
		if !isIncluded && q.err == nil {
			t.Merged = append(t.Merged, parent)
		}
	}
	return q.err
}

// beginMerge makes the next "git commit" a merge, if the work is one.
func (t *tree) beginMerge() error {
	if len(t.Merged) == 0 {
		return nil
	}
	return cmp.Or(os.WriteFile(t.own("MERGE_HEAD"), []byte(strings.Join(t.Merged, "\n")+"\n"), 0o666), os.WriteFile(t.own("MERGE_MODE"), []byte("no-ff"), 0o666))
}

// cameByMerge tells whether a merged branch has the file as the change leaves it.
func (t *tree) cameByMerge(q *inquiry, c change) bool {
	return slices.ContainsFunc(slices.Concat(t.Merged, t.earlierMerge.parents), func(parent string) bool {
		return strings.HasSuffix(c.after, " "+q.objectOf(parent+":"+c.path)) // c.after has the form "MODE OBJECT"
	})
}
