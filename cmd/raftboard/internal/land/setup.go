package land

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/mcpconfig"
	"raftboard/fsm/landnote"
	"raftboard/internal/lazyregexp"
)

// This file separates the command's changes, which land, from what --setup or a post-checkout hook has written into the
// work tree, which does not.

// watchSetup records what the setup writes, which is no part of the work. It stores the Git trees from before and after the
// setup in t.SetUp[0] and t.SetUp[1].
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
	return cmp.Or(t.noteIgnored(ctx), t.git.do(ctx, "read-tree", "--reset", t.SetUp[0]))
}

// noteIgnored records what Git ignores before the command runs. A copy of .env must not land even if the command
// replaces .gitignore.
func (t *tree) noteIgnored(ctx context.Context) error {
	status, err := t.git.paths(ctx, "status", "-z", "--porcelain", "--no-renames", "--untracked-files=normal", "--ignored=matching")
	for _, entry := range status {
		if name, ignored := strings.CutPrefix(entry, "!! "); ignored {
			t.Ignored = append(t.Ignored, name)
		}
	}
	slices.Sort(t.Ignored)
	return err
}

// wasIgnored tells whether t.Ignored has a path, or a directory above it.
func (t *tree) wasIgnored(path string) bool {
	i, found := slices.BinarySearch(t.Ignored, path)
	if found || i == 0 {
		return found
	}
	before := t.Ignored[i-1]
	return strings.HasSuffix(before, "/") && strings.HasPrefix(path, before)
}

// changesByPath compares two Git trees.
func (t *tree) changesByPath(ctx context.Context, from, to string) (map[string]change, error) {
	if from == to {
		return nil, nil
	}
	list, err := t.git.changes(ctx, "diff-tree", from, to)
	changes := map[string]change{}
	for _, c := range list {
		changes[c.path] = c
	}
	return changes, err
}

// writtenBySetup lists the setup's changes that are no part of the work.
func (t *tree) writtenBySetup(ctx context.Context) (map[string]change, error) {
	written, err := t.changesByPath(ctx, t.SetUp[0], t.SetUp[1])
	for _, name := range t.OfWork {
		delete(written, name)
	}
	return written, err
}

// constant: the lock files of package managers. They are the only new files of a setup that can be a part of the work. Any other may be
// a secret that the work has removed from .gitignore.
var lockFile = lazyregexp.New(`(\.lockb?|[.-]lock\.(json|yaml|hcl)|(^|/)go\.sum)$`)

// mergeSetupAndWork sorts the changes of a setup that ran on top of earlier work. What the setup writes only because of
// that work, such as the lock file of a new dependency, becomes a part of the work. What it would write anyway is
// undone where it has overwritten the work.
func (a *attempt) mergeSetupAndWork(ctx context.Context) error {
	t := a.tree
	written, err := t.writtenBySetup(ctx)
	if err != nil || len(written) == 0 {
		return err
	}
	earlier, err := t.changesByPath(ctx, t.Start, t.SetUp[0])
	// effects is narrowed down to what the setup has written only because of the earlier work.
	effects := maps.Clone(written)
	maps.DeleteFunc(effects, func(name string, c change) bool { return c.isNew() && !lockFile.MatchString(name) })
	err = cmp.Or(err, a.dropUsualChanges(ctx, effects))
	for name, c := range written {
		switch {
		// The setup wrote the file only because of the earlier work, so it stays as written and belongs to the work.
		case effects[name].path != "":
		// The setup has overwritten nothing of the earlier work.
		case earlier[name].path == "" || c.isNew():
			continue
		// The setup has overwritten the earlier work, so the work's version is put back.
		default:
			err = cmp.Or(err, t.git.do(ctx, "checkout-index", "--force", "--", name))
		}
		t.OfWork = append(t.OfWork, name)
	}
	return err
}

// dropUsualChanges removes from changes what the setup also writes without the earlier work. To learn that, it runs the
// setup in a scratch tree. If changes remain, it runs the setup there once more, to find the files that differ in each
// run.
func (a *attempt) dropUsualChanges(ctx context.Context, changes map[string]change) (err error) {
	var before map[string]change // what the previous round's run has written
	unsure := len(changes) > 0   // some change may still turn out to be usual
	for round := 0; round < 2 && unsure && err == nil; round++ {
		var bare map[string]change // what this round's run writes, without the earlier work
		err = a.inScratchTree(ctx, a.tree.Start, a.Env, func(s *attempt) (err error) {
			err = cmp.Or(s.tree.updateSubmodules(ctx), s.tree.copySettings(ctx))
			if err = cmp.Or(err, s.tree.watchSetup(ctx, func() error { return s.setUp(ctx) })); err == nil {
				bare, err = s.tree.writtenBySetup(ctx)
			} else if !is[*gitError](err) {
				// The setup fails without the earlier work, which may be what mends it. With nothing to compare, all its changes count as
				// usual.
				a.log("without the earlier work, %v; so nothing that it writes lands", err)
				bare, err = changes, nil
			}
			maps.DeleteFunc(changes, func(name string, _ change) bool { return s.tree.wasIgnored(name) })
			return err
		})
		unsure = false
		q := a.clone.inquire(ctx)
		for name, c := range bare {
			varies := round > 0 && c != before[name]
			writtenInEachRun := changes[name].path != "" && before[name].path != ""
			if varies && writtenInEachRun && lockFile.MatchString(name) {
				// npm may write the tree's name into a lock file, so two bare runs differ in a few lines. If the real run differs from a
				// bare one in just as many lines, the work has not changed the file.
				varies = distance(q, c, changes[name]) == distance(q, c, before[name])
			}
			if c.isNew() || c.after == changes[name].after || varies {
				delete(changes, name)
			}
			unsure = unsure || changes[name].path != ""
		}
		before, err = bare, cmp.Or(err, q.err)
	}
	return err
}

// distance says in how many lines two changes of a file differ.
func distance(q *inquiry, x, y change) string {
	return q.run("diff", "--shortstat", strings.Fields(x.after)[1], strings.Fields(y.after)[1])
}

// disownCheckout keeps what a post-checkout hook has written out of the work.
func (t *tree) disownCheckout(ctx context.Context) (err error) {
	if !t.clone.hasHook("post-checkout") {
		return nil
	}
	if err = cmp.Or(t.noteIgnored(ctx), t.git.do(ctx, "add", "--all")); err != nil {
		return err
	}
	written, err := t.git.changes(ctx, "diff-index", "--cached", t.Start)
	if err != nil || len(written) == 0 {
		return err
	}
	t.Checkout = map[string]string{}
	for _, c := range written {
		t.Checkout[c.path] = c.after
	}
	return cmp.Or(t.git.do(ctx, "read-tree", "--reset", t.Start), t.reset(ctx, t.Start)) // earlier work does not apply to changed files
}

func (t *tree) listIgnored(ctx context.Context) ([]string, error) {
	return t.git.paths(ctx, "ls-files", "-z", "--others", "--ignored", "--exclude-standard")
}

// newIgnored names the command's new files that Git ignores. Many files in one place are named by their directory or a pattern. Single
// files come first, because they are more likely to be written by hand.
func (t *tree) newIgnored(ctx context.Context) ([]string, error) {
	const many = 4
	all, err := t.listIgnored(ctx)
	all = slices.DeleteFunc(without(all, t.ignoredBefore), func(name string) bool { return strings.HasSuffix(name, mcpconfig.HookFile) || t.isLFSHook(name) })
	if err != nil || len(all) == 0 {
		return nil, err
	}
	dirs, err := t.git.paths(ctx, "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
	groups := map[string][]string{}
	for _, name := range all {
		group := path.Join(path.Dir(name), "*"+path.Ext(name))
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if _, whole := slices.BinarySearch(dirs, dir+"/"); whole {
				group = dir + "/"
			}
		}
		groups[group] = append(groups[group], cut(name, 100))
	}
	var names []string
	smallestFirst := func(x, y string) int { return cmp.Or(len(groups[x])-len(groups[y]), cmp.Compare(x, y)) }
	for _, group := range slices.SortedFunc(maps.Keys(groups), smallestFirst) {
		if len(groups[group]) < many {
			names = append(names, groups[group]...)
		} else if !t.wasIgnored(group) { // a directory that the setup made, such as node_modules, is not worth naming
			names = append(names, cut(group, 100))
		}
	}
	return names, err
}

// fitIntoNote shortens a list of names to what a note has room for.
func fitIntoNote(names []string) []string {
	for names = names[:min(len(names), landnote.MaxIgnored)]; len(asJSON(names)) > 1<<10; {
		names = names[:len(names)-1]
	}
	return names
}
