package workpath

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// NameError says why this disk cannot hold a name.
type NameError struct {
	Limit boardpb.DiskLimit
	// The disk treats Name as the same name as Other. Other is empty if the disk forbids Name.
	Name, Other string
}

// InTheWay tells whether the name clashes with a file, Other, that was in the directory before. Limit is then unset, because the
// disk could hold the name in another directory.
func (e *NameError) InTheWay() bool { return e.Limit == boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED }

func (e *NameError) Error() string {
	switch e.Limit {
	case boardpb.DiskLimit_DISK_LIMIT_NAMES:
		return fmt.Sprintf("Windows allows no file or folder named %q", e.Name)
	case boardpb.DiskLimit_DISK_LIMIT_UNICODE: // the two look the same unless they are escaped
		return fmt.Sprintf("this disk takes %+q and %+q for one name", e.Other, e.Name)
	}
	return fmt.Sprintf("this disk takes %q and %q for one name", e.Other, e.Name)
}

// comparedSpellings bounds how many similar names a new name is tried against. A disk that tells so many spellings of one name
// apart is not asked about every further pair.
const comparedSpellings = 8

// NameSet has the paths that are to be written below a directory.
type NameSet struct {
	dir string
	// spellings groups the names that look alike. Its key is their directory followed by their folded name, which ignores case
	// and Unicode form.
	spellings map[string][]string
	onDisk    listings
}

// NamesIn returns an empty set. The directory need not exist.
func NamesIn(dir string) *NameSet {
	return &NameSet{dir: dir, spellings: map[string][]string{}, onDisk: listings{}}
}

// Add adds a clean path with slashes. It returns a *NameError if the disk forbids a segment of the path, or cannot tell a segment from
// a different name in the set or in the directory.
func (s *NameSet) Add(name string) error {
	parent := ""
	for segment := range strings.SplitSeq(name, "/") {
		if err := s.addEntry(parent, segment); err != nil {
			return err
		}
		parent += segment + "/"
	}
	return nil
}

func (s *NameSet) addEntry(parent, name string) error {
	id := parent + fold(name)
	alike := s.spellings[id]
	if slices.Contains(alike, name) {
		return nil
	}
	if runtime.GOOS == "windows" && Forbidden(name) {
		return &NameError{Limit: boardpb.DiskLimit_DISK_LIMIT_NAMES, Name: parent + name}
	}
	for _, other := range alike[:min(len(alike), comparedSpellings)] {
		if same, err := s.takesForOne(name, other); err != nil {
			return err
		} else if same {
			return clash(parent+name, parent+other)
		}
	}
	if other := s.onDisk.spelling(filepath.Join(s.dir, parent), name); other != name {
		return &NameError{Name: parent + name, Other: parent + other}
	}
	s.spellings[id] = append(alike, name)
	return nil
}

func clash(name, other string) error {
	if strings.EqualFold(name, other) {
		return &NameError{boardpb.DiskLimit_DISK_LIMIT_CASE, name, other}
	}
	return &NameError{boardpb.DiskLimit_DISK_LIMIT_UNICODE, name, other}
}

// takesForOne tries out, in a temporary directory, whether the disk treats two names as the same.
func (s *NameSet) takesForOne(name, other string) (bool, error) {
	if err := os.MkdirAll(s.dir, 0o777); err != nil {
		return false, err
	}
	trial, err := os.MkdirTemp(s.dir, ".raftboard-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(trial) }()
	// Create one name, and see whether the disk finds it under the second.
	err = os.Mkdir(filepath.Join(trial, other), 0o700)
	return exists(filepath.Join(trial, name)), err
}

type placeKey struct{}

// WithPlace gives the download of one file a path that the caller has chosen and checked. Such a caller keeps one NameSet for many
// downloads, so that a large directory is listed once and not for each of them.
func WithPlace(ctx context.Context, path string) context.Context {
	return context.WithValue(ctx, placeKey{}, path)
}

// Place returns the path of WithPlace, or "".
func Place(ctx context.Context) string {
	path, _ := ctx.Value(placeKey{}).(string)
	return path
}

// Allowed returns a similar path that this system allows. It differs only on Windows, and only by underscores.
func Allowed(path string) string {
	if runtime.GOOS != "windows" {
		return path
	}
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		for Forbidden(segment) {
			segment = notOnWindows.ReplaceAllStringFunc(segment, func(part string) string {
				// A match is either one forbidden character, or the name of a device such as CON.
				if isDevice := len(part) > 1; isDevice {
					return "_" + part
				}
				return "_"
			})
		}
		segments[i] = segment
	}
	return strings.Join(segments, "/")
}
