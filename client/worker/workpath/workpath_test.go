package workpath_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/client/worker/workpath"
	"raftboard/internal/testing/needs"
)

// tree makes directories (names that end in a slash) and empty files, and returns a function that names a path in it.
func tree(t *testing.T, names ...string) (at func(string) string) {
	t.Helper()
	root := t.TempDir()
	at = func(name string) string { return filepath.Join(root, filepath.FromSlash(name)) }
	for _, name := range names {
		dir, file := filepath.Split(name)
		if err := os.MkdirAll(at(dir), 0o700); err != nil {
			t.Fatal(err)
		}
		if file != "" {
			if err := os.WriteFile(at(name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return at
}

type example struct{ dir, path, want string }

func check(t *testing.T, at func(string) string, examples []example) {
	t.Helper()
	for _, e := range examples {
		if got := workpath.Resolve(at(e.dir), e.path); got != e.want {
			t.Errorf("in %s, %q resolves to %q, want %q", e.dir, e.path, got, e.want)
		}
	}
}

func TestAPathCountsFromTheTopOfItsWorkTree(t *testing.T) {
	at := tree(t, "repo/.git/", "repo/src/a.go", "linked/.git", "linked/src/", "plain/sub/")
	check(t, at, []example{
		{"repo", "src/a.go", "src/a.go"},
		{"repo/src", "a.go", "src/a.go"},
		{"repo/src", "./new//dir/b c.go", "src/new/dir/b c.go"},
		{"repo/src", "../README.md", "README.md"},
		{"repo/src", "..x", "src/..x"},
		{"repo/src", ".", "src"},
		{"repo/src", "..", "."},
		{"repo/src", "", ""},
		{"plain", at("repo/src/a.go"), "src/a.go"},
		{"plain", at("repo"), "."},
		{"linked/src", "a.go", "src/a.go"},

		{"plain", "sub/../x", "x"},
		{"plain", at("plain/sub/x"), "sub/x"},
		{"plain/sub", "../x", "../x"},
		{"repo/src", "/deploy", "/deploy"},
		{"repo", at("plain/x"), filepath.ToSlash(at("plain/x"))},
	})
}

func TestARepositoryInsideAnotherCountsByItsKind(t *testing.T) {
	at := tree(t, "repo/.git/", "repo/src/", "repo/lib/deep/", "repo/added/.git/", "repo/vendor/sub/.git/", "repo/trees/fix/lib/", "plain/")
	for name, text := range map[string]string{
		"repo/.gitmodules":           "[submodule \"added\"]\n\tpath = added\n",
		"repo/lib/.git":              "gitdir: ../.git/modules/lib\n",
		"repo/lib/deep/.git":         "gitdir: ../../.git/modules/lib/modules/deep\n",
		"repo/trees/fix/.git":        "gitdir: " + at("repo/.git/worktrees/fix") + "\n",
		"repo/trees/fix/.gitmodules": "[submodule \"lib\"]\n\tpath = lib\n",
		"repo/trees/fix/lib/.git":    "gitdir: ../../../.git/worktrees/fix/modules/lib\n",
	} {
		if err := os.WriteFile(at(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check(t, at, []example{
		{"repo", "lib/x.c", "lib/x.c"},
		{"repo/lib", ".", "lib"},
		{"repo/lib/deep", "x.c", "lib/deep/x.c"},
		{"repo/added", "x.c", "added/x.c"},
		{"plain", at("repo/lib/x.c"), "lib/x.c"},

		{"repo", "vendor/sub/x.go", "vendor/sub/x.go"},
		{"repo/src", "../vendor/sub", "vendor/sub"},
		{"repo/lib", "../vendor/sub/x.go", "vendor/sub/x.go"},
		{"repo/vendor/sub", "x.go", "x.go"},
		{"repo/vendor/sub", "../../README.md", "README.md"},
		{"plain", at("repo/vendor/sub/x.go"), "x.go"},

		{"repo", "trees/fix/src/a.go", "src/a.go"},
		{"repo", "trees/fix/lib/x.c", "lib/x.c"},
		{"repo", "trees/fix", "trees/fix"},
		{"repo/trees/fix", ".", "."},
	})
}

func TestLinksToDirectoriesAreFollowed(t *testing.T) {
	needs.Symlinks(t)
	at := tree(t, "repo/.git/", "repo/src/a.go", "plain/sub/")
	for _, link := range []string{"short>repo/src", "repo/alias>repo/src", "repo/a.link>repo/src/a.go", "repo/loop>repo/loop", "other>plain"} {
		name, target, _ := strings.Cut(link, ">")
		if err := os.Symlink(at(target), at(name)); err != nil {
			t.Fatal(err)
		}
	}
	check(t, at, []example{
		{"short", "a.go", "src/a.go"},
		{"short", "../README.md", "README.md"},
		{"repo", "alias", "src"},
		{"repo", "alias/new/b.go", "src/new/b.go"},
		{"repo", "a.link", "a.link"},
		{"repo", "loop/x", "loop/x"},
		{"other", at("plain/sub/x"), "sub/x"},
	})
}

func TestWithoutADirectoryAPathCountsFromTheWorkingDirectory(t *testing.T) {
	t.Chdir(tree(t, ".git/", "src/")("src"))
	if got := workpath.Resolve("", "a.go"); got != "src/a.go" {
		t.Errorf("got %q", got)
	}
}

func TestAFileIsLockedUnderItsNameAndThatOfItsTarget(t *testing.T) {
	needs.Symlinks(t)
	at := tree(t, "repo/.git/", "repo/AGENTS.md", "repo/pkg/a.txt", "repo/twice/twice/", "plain/")
	for _, link := range []string{"repo/CLAUDE.md>AGENTS.md", "repo/pkg/chain>../CLAUDE.md", "repo/early>pkg/later", "repo/loop>loop",
		"repo/alias>pkg", "plain/in>../repo/AGENTS.md", "repo/out>../plain"} {
		name, target, _ := strings.Cut(link, ">")
		if err := os.Symlink(target, at(name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, e := range []example{
		{"repo", "CLAUDE.md", "CLAUDE.md AGENTS.md"},
		{"repo", "alias/chain", "pkg/chain AGENTS.md"},
		{"repo", "alias/a.txt", "pkg/a.txt"},
		{"repo", "early", "early pkg/later"},
		{"repo", "loop", "loop"},
		{"plain", "in", "in AGENTS.md"},
		{"repo/pkg", "pkg/a.txt", "pkg/a.txt"},
		{"repo/pkg", "pkg", "pkg"},
		{"repo/pkg", "./pkg/a.txt", "pkg/pkg/a.txt"},
		{"repo/pkg", "pkg2/a.txt", "pkg/pkg2/a.txt"},
		{"repo/twice", "twice/a.txt", "twice/twice/a.txt"},
	} {
		if got := strings.Join(workpath.Names(at(e.dir), e.path), " "); got != e.want {
			t.Errorf("in %s, %q has the names %q, want %q", e.dir, e.path, got, e.want)
		}
	}
	t.Chdir(at("repo/pkg"))
	if got := strings.Join(workpath.WithTargets([]string{"CLAUDE.md", "alias/b", "out/c", "./d"})[4:], " "); got != "AGENTS.md pkg/b" {
		t.Errorf("the targets are %q", got)
	}
	if got := workpath.WithTargets(strings.Fields("alias/b" + strings.Repeat(" d", workpath.PerCommand-1))); len(got) != workpath.PerCommand || got[0] != "pkg/b" {
		t.Errorf("a full command has %d paths, and begins with %s", len(got), got[0])
	}
}

func TestALockNamesAFileAsOtherSystemsDo(t *testing.T) {
	t.Chdir(tree(t, ".git/", "src/README.md")("."))
	typed, want := filepath.Join("src", "readme.md"), "src/readme.md"
	if needs.OneName(t, "a", "A") {
		want += " src/README.md"
	}
	for _, names := range [][]string{workpath.Names("", typed), workpath.WithTargets([]string{typed})} {
		if got := strings.Join(workpath.Composed(names), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
