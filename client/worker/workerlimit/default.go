package workerlimit

import (
	"path"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Default is the attempt limit of a worker that names none. It is never below the limit of a namespace that its key or
// pattern reaches, so that the board's own limit decides wherever there is one.
func Default(pattern string, settings *boardpb.BoardSettings) uint32 {
	limit := uint32(3)
	for _, ns := range Namespaces(pattern, settings) {
		limit = max(limit, ns.MaxAttempts)
	}
	return limit
}

// Namespaces lists the namespaces with an attempt limit that a key or pattern reaches.
func Namespaces(pattern string, settings *boardpb.BoardSettings) (limited []*boardpb.Namespace) {
	for _, ns := range settings.GetNamespaces() {
		if ns.MaxAttempts > 0 && mayOverlap(strings.Split(pattern, "/"), strings.Split(ns.Pattern, "/")) {
			limited = append(limited, ns)
		}
	}
	return limited
}

// mayOverlap compares the segments of two patterns. It is exact if one of them is a key.
func mayOverlap(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if a[i] == "**" || b[i] == "**" {
			return true
		}
		aCovers, _ := path.Match(a[i], b[i]) // the board refuses a malformed pattern
		bCovers, _ := path.Match(b[i], a[i])
		bothWild := strings.Contains(a[i], "*") && strings.Contains(b[i], "*")
		if !aCovers && !bCovers && !bothWild {
			return false
		}
	}
	return len(a) == len(b)
}
