package workpath_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/internal/workpath"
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
	at := tree(t, "repo/.git/", "repo/src/a.go", "repo/lib/.git", "repo/trees/fix/.git", "linked/.git", "linked/src/", "plain/sub/")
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
		{"repo", "trees/fix/src/a.go", "src/a.go"},
		{"repo", "lib/x.c", "x.c"},
		{"repo", "lib", "lib"},
		{"repo/lib", ".", "."},

		{"plain", "sub/../x", "x"},
		{"plain", at("plain/sub/x"), "sub/x"},
		{"plain/sub", "../x", "../x"},
		{"repo", at("plain/x"), filepath.ToSlash(at("plain/x"))},
	})
}

func TestLinksToDirectoriesAreFollowed(t *testing.T) {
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
