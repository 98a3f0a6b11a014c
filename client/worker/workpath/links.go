package workpath

import (
	"path/filepath"
	"slices"
	"strings"
)

// SharedTargets lists the targets of the links among paths to which another locked link leads too. An unlock of paths must leave
// them locked, unless it names them itself. locked lists the caller's locks as the board spells them, and is called only if one of
// paths is a link.
func SharedTargets(dir string, paths []string, locked func() ([]string, error)) (shared []string, err error) {
	var named, targets []string
	for _, path := range paths {
		names := Composed(Names(dir, path))
		named, targets = append(named, names[0]), append(targets, names[1:]...)
	}
	if len(targets) == 0 {
		return nil, nil
	}
	held, err := locked()
	top, inTree := topFor(dir)
	for _, link := range held {
		if isUnlocked := isUnderAny(link, named) || isUnderAny(link, targets); isUnlocked {
			continue
		}
		if inTree && filepath.IsLocal(link) {
			link = filepath.Join(top, link)
		}
		for _, end := range Composed(Names(dir, link)[1:]) {
			for _, target := range targets {
				if isUnder(end, target) && !isUnderAny(target, named) {
					shared = append(shared, target)
				}
			}
		}
	}
	return shared, err
}

// WithOwnTargets is WithTargets for an unlock, and so leaves out the SharedTargets.
func WithOwnTargets(paths []string, locked func() ([]string, error)) ([]string, error) {
	all := WithTargets(paths)
	if hasNoLink := slices.Equal(all, paths); hasNoLink {
		return paths, nil
	}
	top, _ := topFor("")
	shared, err := SharedTargets(top, paths, locked)
	return slices.DeleteFunc(Composed(all), func(path string) bool { return slices.Contains(shared, path) }), err
}

// isUnder tells whether a lock on outer covers path.
func isUnder(path, outer string) bool {
	return outer == "." || strings.HasPrefix(path+"/", outer+"/")
}

func isUnderAny(path string, outer []string) bool {
	return slices.ContainsFunc(outer, func(o string) bool { return isUnder(path, o) })
}
