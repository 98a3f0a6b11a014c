package workpath

import (
	"path/filepath"
	"slices"

	"golang.org/x/text/unicode/norm"
)

// These are the board's limits on paths.
const (
	PerCommand  = 256
	PerQuery    = 1024
	LongestPath = 1024 // bytes
)

// Composed spells paths in Unicode's form NFC, because macOS often writes é as two characters. The state machine
// cannot do this: its decisions must not depend on the version of Unicode that a binary knows.
// On Windows it also turns backslashes into slashes. Otherwise a lock on a path from filepath.Join would not conflict with other
// agents' locks on that file.
func Composed(paths []string) []string {
	out := make([]string, len(paths))
	for i, path := range paths {
		out[i] = composed(path)
	}
	return out
}

func composed(path string) string {
	path = filepath.ToSlash(path)
	// NFC makes a few characters longer. A path that would then be too long keeps its spelling.
	if spelled := norm.NFC.String(path); len(spelled) <= LongestPath {
		return spelled
	}
	return path
}

// Spellings is like Composed, but for finding or ending locks. It adds the other Unicode forms in which a caller of plain gRPC
// may have locked the same files. It stops adding when the list has reached the length most.
func Spellings(paths []string, most int) []string {
	all := Composed(paths)
	for i, path := range paths {
		for _, other := range []string{path, norm.NFD.String(path)} {
			fits := len(all) < most && len(other) <= LongestPath
			if fits && other != all[i] && !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all
}
