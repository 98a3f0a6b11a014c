package workpath

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Names lists the paths under which a file is locked: the one that Resolve gives, and for a symbolic link also its
// target. The link keeps its own name, because a caller who cannot see the files locks only that.
// Where the disk ignores letter case, readme.md is such a second name of README.md.
func Names(dir, path string) []string {
	if fromTop, is := RepeatsDir(dir, path); is {
		path = fromTop
	}
	first := Resolve(dir, path)
	// The second name comes from following links, and has the letter case that the disk has.
	followed, full := path, absolute(dir, path)
	if target := targetOf(full); target != full {
		followed = target
	}
	top, second := resolve(dir, followed)
	if top != "" {
		second = AsOnDisk(top, second)
	}
	return slices.Compact([]string{first, second})
}

// WithTargets takes paths that are relative to the top of the working directory's Git tree. For each link among them, it adds the
// link's target, if that lies in the same tree. If that makes more paths than one command can take, the targets replace the links.
func WithTargets(paths []string) []string {
	top, found := topFor("")
	if !found {
		return paths
	}
	all := slices.Clone(paths)      // the paths, and then the targets
	followed := slices.Clone(paths) // the paths, with each link replaced by its target
	for i, path := range paths {
		if !filepath.IsLocal(path) {
			continue
		}
		full := filepath.Join(top, path)
		name, inTree := below(top, targetOf(full))
		if !inTree {
			continue
		}
		name = AsOnDisk(top, name)
		if filepath.Join(top, name) != full && !slices.Contains(all, name) {
			all = append(all, name)
			followed[i] = name
		}
	}
	if len(all) > PerCommand {
		return followed
	}
	return all
}

// RepeatsDir recognizes a path that is relative to the top of the work tree, as on the board, but was given in a subdirectory. An
// example is pkg/a.txt, given in pkg, when there is no pkg/pkg. It returns the file that is meant.
func RepeatsDir(dir, path string) (file string, is bool) {
	top, found := topFor(dir)
	here, _ := below(top, absolute(dir, "."))
	inSubdirectory := found && here != "."
	beginsWithIt := strings.HasPrefix(composed(path)+"/", composed(here)+"/")
	if !inSubdirectory || !beginsWithIt || exists(absolute(dir, here)) {
		return "", false
	}
	return filepath.Join(top, path), true
}

// OnlyFromTop reads path as relative to the top of the work tree, and returns that file. found is true only if the file's
// directory exists when read that way, and does not exist relative to dir.
func OnlyFromTop(dir, path string) (file string, found bool) {
	top, found := topFor(dir)
	if _, repeats := RepeatsDir(dir, path); repeats || !found {
		return "", false
	}
	if !filepath.IsLocal(path) || strings.HasPrefix(filepath.ToSlash(path), "./") { // such a path says where it counts from
		return "", false
	}
	file = filepath.Join(top, path)
	return file, exists(filepath.Dir(file)) && !exists(absolute(dir, filepath.Dir(path)))
}

// topFor returns the top of the work tree from which the files in dir are named. It skips the tops of submodules.
func topFor(dir string) (top string, found bool) {
	if top, found = TopAbove(dir); found {
		top = outsideSubmodules(top)
	}
	return top, found
}

func absolute(dir, path string) string {
	base, err := filepath.Abs(dir)
	if err != nil || filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return join(followLinks(base), path)
}

// targetOf follows all links of an absolute path, also to a file that does not exist yet. If the links form a circle, it returns
// path as it is.
func targetOf(path string) string {
	const mostLinks = 40 // as in Linux
	target := path
	for range mostLinks {
		target = followLinks(target)
		next, err := os.Readlink(target)
		if err != nil {
			return target
		}
		target = absolute(filepath.Dir(target), next)
	}
	return path
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
