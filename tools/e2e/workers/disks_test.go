//go:build workers

package workers

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// markerForm is a word that no key, name or message of raftboard has. It is in lower case, as the words in a search index are.
const markerForm = `zq(sh|http|tool|py|ts|go)[a-z]+`

// markersOnDisk maps each marker to the files that hold it: those of the data directories, the store and the backups, and
// those that a node has open, even if they have no name any more.
func (s *stage) markersOnDisk() map[string][]string {
	marker, found := regexp.MustCompile(markerForm), map[string][]string{}
	for _, path := range s.filesOfNodes() {
		content, _ := os.ReadFile(path) // a node may have removed it meanwhile
		name := path
		if target, err := os.Readlink(path); err == nil {
			name = target
		}
		for _, word := range marker.FindAllString(string(content), -1) {
			if !slices.Contains(found[word], name) {
				found[word] = append(found[word], name)
			}
		}
	}
	return found
}

func (s *stage) filesOfNodes() (paths []string) {
	roots := []string{filepath.Join(s.dir, "store"), filepath.Join(s.dir, "new.snap")}
	for _, node := range s.cluster.Nodes {
		roots = append(roots, filepath.Join(s.dir, node.Name), filepath.Join(s.dir, node.Name+".log"))
		open, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", node.PID()))
		s.check(err)
		for _, path := range open {
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				paths = append(paths, path)
			}
		}
	}
	for _, root := range roots {
		_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				paths = append(paths, path)
			}
			return nil
		})
	}
	return paths
}

// wantOnDisk keeps a test from passing because a marker has never arrived. The bytes behind a marker may be letters too.
func (s *stage) wantOnDisk(markers []string) {
	s.t.Helper()
	found := slices.Collect(maps.Keys(s.markersOnDisk()))
	for _, marker := range markers {
		if !slices.ContainsFunc(found, func(word string) bool { return strings.HasPrefix(word, marker) }) {
			s.t.Errorf("%s is on no disk before the erasure", marker)
		}
	}
}

func (s *stage) wantNoMarker() {
	s.t.Helper()
	found := s.markersOnDisk()
	for _, marker := range slices.Sorted(maps.Keys(found)) {
		s.t.Errorf("%s is still in %s", marker, strings.Join(found[marker], ", "))
	}
}
