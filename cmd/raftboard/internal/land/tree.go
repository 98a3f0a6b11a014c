package land

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/mcpconfig"
	"raftboard/internal/platform"
)

// tree is a linked Git work tree, as "git worktree add" makes one. Its exported fields are written to a record in .git,
// from which another worker can save the work and remove the tree if this worker dies.
type tree struct {
	// No later tree reuses Dir, because a command that has lost its lease may still write there.
	Dir      string            `json:"dir"`
	Attempt  attemptID         `json:"attempt"`
	Ref      string            `json:"ref"`                // the Git ref under which work that does not land is saved
	Start    string            `json:"start"`              // the commit that was checked out
	Branch   string            `json:"branch"`             // the branch on which the work is to land
	Branches map[string]string `json:"branches"`           // the clone's branches before the command ran
	Settings []string          `json:"settings,omitempty"` // the files that came from the user's checkout
	SetUp    [2]string         `json:"set_up"`             // the Git trees before and after the setup
	Ignored  []string          `json:"ignored,omitempty"`  // the paths of the setup that Git ignored, and nested work trees
	Checkout map[string]string `json:"checkout,omitempty"` // what a post-checkout hook has written: mode and object by path
	OfWork   []string          `json:"of_work,omitempty"`  // files that the setup has written, and that belong to the earlier work
	Merged   []string          `json:"merged,omitempty"`   // the commits that the work has merged, which are its further parents
	Refused  bool              `json:"refused,omitempty"`  // a commit hook has refused the work
	InUse    bool              `json:"in_use,omitempty"`   // the command may have changed the tree
	Commit   string            `json:"commit,omitempty"`   // holds all the work; once it is set, the files do not matter

	clone         *clone
	git           git
	record        string    // the path of the record
	leftOut       []string  // changes of the command that must not land
	stash         []refMove // the entries of Git's stash before the command ran
	submodules    string    // the changes in submodules before the command ran
	earlierMerge  earlierMerge
	ignoredBefore []string // all files that Git ignored before the command ran
	message       string   // the message of the command's own commits; it is saved with refused work
	isSetUp       bool
	shared        string // the commit that Ref has on the remote
}

const treePrefix = "tree-"

func isTree(dir string) bool { return strings.HasPrefix(filepath.Base(dir), treePrefix) }

func (b *Branch) newTree(id attemptID, start string, env []string) *tree {
	name := treePrefix + randomName()
	t := &tree{Dir: filepath.Join(b.trees, name), Attempt: id, Ref: b.refs() + workRefs + id.inRef(), Start: start, Branch: b.Name}
	t.attach(b.clone, filepath.Join(b.home, name+".json"), env)
	return t
}

func (t *tree) attach(c *clone, record string, env []string) {
	// The hooks are those of the user's checkout. A relative hooks path, such as husky's, may not exist in the tree.
	t.git = c.with("core.hooksPath=" + c.hooks)
	t.git.dir = t.Dir
	t.git.env = env
	t.clone = c
	t.record = record
}

// own returns the path of a file that Git keeps for this tree below .git/worktrees.
func (t *tree) own(name string) string {
	return filepath.Join(t.clone.shared, "worktrees", filepath.Base(t.Dir), name)
}

func (t *tree) writeRecord() error {
	if err := os.WriteFile(t.record+".new", asJSON(t), 0o666); err != nil {
		return err
	}
	return os.Rename(t.record+".new", t.record)
}

// checkOut makes the tree. It has no branch, so nothing writes to the configuration that all trees share.
func (t *tree) checkOut(ctx context.Context) error {
	if err := t.writeRecord(); err != nil {
		return err
	}
	if err := t.clone.do(ctx, "worktree", "add", "--quiet", "--detach", t.Dir, t.Start); err != nil {
		return err
	}
	if t.clone.sparse { // the check must see all files
		return t.git.do(ctx, "sparse-checkout", "disable")
	}
	return nil
}

func (t *tree) hasSubmodules() bool { return exists(filepath.Join(t.Dir, ".gitmodules")) }

// updateSubmodules checks out the tree's submodules. It avoids --init, which would write to the configuration that all trees share.
func (t *tree) updateSubmodules(ctx context.Context) error {
	if !t.hasSubmodules() {
		return nil
	}
	g := t.clone.with("submodule.active=.")
	g.dir, g.silence = t.Dir, transferSilence
	return g.do(ctx, "submodule", "update", "--recursive", "--force", "--progress")
}

func (t *tree) inSubmodules(ctx context.Context, line string) (string, error) {
	if !t.hasSubmodules() {
		return "", nil
	}
	return t.git.run(ctx, "submodule", "foreach", "--quiet", "--recursive", line)
}

// copySettings copies the uncommitted settings of agent hosts from the user's checkout into the tree. It follows no
// link out of the tree.
func (t *tree) copySettings(ctx context.Context) error {
	root, err := os.OpenRoot(t.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	q := t.clone.inquire(ctx)
	for _, dir := range slices.Compact([]string{"", t.clone.subdir}) {
		for _, name := range mcpconfig.ProjectFiles() {
			name = dir + name
			content, err := os.ReadFile(filepath.Join(t.clone.dir, name))
			if err != nil {
				continue
			}
			// Skip a committed file that is unchanged. This compares hashes, because "git diff" may write the user's index.
			if exists(filepath.Join(t.Dir, name)) && q.run("hash-object", "--", name) == q.objectOf("HEAD:"+name) {
				continue
			}
			_ = root.Remove(name) // it may be a link
			if err := cmp.Or(root.MkdirAll(path.Dir(name), 0o777), root.WriteFile(name, content, 0o600)); err != nil {
				return err
			}
			t.Settings = append(t.Settings, name)
		}
	}
	return q.err
}

// reset puts the tracked files at a commit.
func (t *tree) reset(ctx context.Context, commit string) error {
	return t.git.mechanical().do(ctx, "checkout", "--quiet", "--force", "--detach", commit)
}

// clean leaves exactly what a fresh clone of a commit has.
func (t *tree) clean(ctx context.Context, commit string) error {
	t.isSetUp = false
	entries, err := t.git.paths(ctx, "ls-files", "-z", "-v")
	// Start with a new index if the old one is damaged, or if Git was told to overlook the changes of a file. ls-files tags every
	// ordinary file with H.
	if err != nil || slices.ContainsFunc(entries, func(entry string) bool { return entry[0] != 'H' }) {
		_ = os.Remove(t.own("index"))
	}
	if err := t.reset(ctx, commit); err != nil {
		return err
	}
	if err := platform.WhenWritable(t.Dir, func() error { return t.git.do(ctx, "clean", "-ffdxq") }); err != nil {
		return err
	}
	if err := t.updateSubmodules(ctx); err != nil {
		return err
	}
	_, err = t.inSubmodules(ctx, "git clean -ffdxq")
	return err
}

// pick applies what a commit changes against its first parent.
func (t *tree) pick(ctx context.Context, commit string) (conflicts []string, err error) {
	return t.conflictsAfter(ctx, t.git.mechanical().do(ctx, "cherry-pick", "--no-commit", "--mainline=1", commit))
}

// conflictsAfter explains the error of a merge by the files that conflict, if there are any.
func (t *tree) conflictsAfter(ctx context.Context, mergeErr error) ([]string, error) {
	if mergeErr == nil {
		return nil, nil
	}
	files, err := t.git.paths(ctx, "diff-files", "-z", "--name-only", "--diff-filter=U")
	if err != nil || len(files) == 0 {
		return nil, mergeErr
	}
	return slices.Compact(files), nil
}

// remove deletes the tree and its record. It does not use "git worktree remove", which refuses a tree that is damaged or only half made.
func (t *tree) remove() error {
	if !isTree(t.Dir) {
		return errors.New(t.record + " does not name a work tree; delete that file")
	}
	// The record first says that the tree has no work. Otherwise a sweep could save a half-deleted tree as work.
	t.InUse, t.Commit = false, ""
	_ = t.writeRecord()            // on a full disk, the removal matters more
	_ = os.Remove(t.own("gitdir")) // first, so that Git no longer looks at the rest
	if err := errors.Join(platform.RemoveAll(t.Dir), os.RemoveAll(t.own(""))); err != nil {
		return err
	}
	return os.RemoveAll(t.record)
}
