package workpath

import (
	"os"
	"path/filepath"
)

// Resolve returns path relative to the top of the Git work tree that contains it, with slashes. A relative path counts from
// dir, or from the working directory if dir is empty. Symbolic links to directories are followed, and the file need not exist.
//
// Repositories may be nested. For a file in a submodule, the top is that of the outer tree. For a file in any other nested
// repository, the outer tree counts only if dir lies in it but outside the nested repository. A linked work tree is a top of its own.
//
// Outside a work tree the result is relative to dir if the path is below dir, and otherwise it is the path as given.
// An empty path stays empty, so that an unset variable does not name a whole directory.
func Resolve(dir, path string) string {
	_, name := resolve(dir, path)
	return name
}

// resolve also returns the directory from which the name counts, or "" if the name is the path as given.
func resolve(dir, path string) (top, name string) {
	base, err := filepath.Abs(dir)
	if path == "" || err != nil {
		return "", path
	}
	base = followLinks(base) // first, because ".." leaves the real directory and not the link to it
	full := followLinks(join(base, path))

	top, found := topOf(full)
	if found {
		top = countFrom(top, base, full) // applies the rules for nested repositories
	} else {
		top = base
	}
	if rel, ok := below(top, full); ok {
		return top, rel
	}
	return "", filepath.ToSlash(path)
}

// join makes a path absolute. Windows does not call /deploy absolute, but that too begins at a root, and not at base.
func join(base, path string) string {
	switch {
	case filepath.IsAbs(path):
		return filepath.Clean(path)
	case path != "" && os.IsPathSeparator(path[0]):
		return filepath.Clean(filepath.VolumeName(base) + path)
	}
	return filepath.Join(base, path)
}

// Top returns the top of the nearest Git work tree at or above the working directory.
func Top() (top string, found bool) { return TopAbove("") }

// TopAbove is Top for another directory.
func TopAbove(dir string) (top string, found bool) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", false
	}
	return topOf(followLinks(dir))
}

// followLinks resolves the longest leading part of an absolute path that is an existing directory.
func followLinks(path string) string {
	for dir, rest := path, ""; ; {
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			if target, err := filepath.EvalSymlinks(dir); err == nil {
				return filepath.Join(target, rest)
			}
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return path
		}
		dir, rest = parent, filepath.Join(filepath.Base(dir), rest)
	}
}

// topOf finds the nearest directory at or above path that holds .git, which is a file in a linked work tree or a submodule.
func topOf(path string) (top string, found bool) {
	for {
		if _, err := os.Lstat(filepath.Join(path, ".git")); err == nil {
			return path, true
		}
		parent := filepath.Dir(path)
		if parent == path {
			return "", false
		}
		path = parent
	}
}

// below returns path relative to dir, if it is dir or lies under it.
func below(dir, path string) (rel string, ok bool) {
	rel, err := filepath.Rel(dir, path)
	return filepath.ToSlash(rel), err == nil && (rel == "." || filepath.IsLocal(rel))
}
