package erase

import (
	"slices"
	"strings"

	"raftboard/fsm/state"
)

// A selection is a set of refs as they are cited: those of one version, of one whole record, or of the keys of a pattern.
type selection struct {
	prefixes []string       // each of the refs has one of these; in ascending order
	only     string         // if not empty, the one ref
	pattern  *state.Pattern // if not nil, it matches the key of each ref
}

// selectRecord selects a version or a message. Without a number, it selects all versions of a record and all attempts at it.
func selectRecord(ref state.Ref) selection {
	text := ref.String()
	switch {
	case ref.Number > 0 || ref.Kind == state.RefMessage:
		return selection{prefixes: []string{text}, only: text}
	case ref.Kind == state.RefKey:
		return selection{prefixes: []string{text + "@", state.Ref{Kind: state.RefLease, Key: ref.Key}.String() + "#"}}
	}
	return selection{prefixes: []string{text + "@"}}
}

// selectKeys is selectRecord for all keys of a pattern, also those that the board no longer has.
func selectKeys(p state.Pattern) selection {
	if p.Literal() {
		return selectRecord(state.Ref{Kind: state.RefKey, Key: p.String()})
	}
	return selection{prefixes: []string{string(state.RefKey) + ":" + p.Prefix(), string(state.RefLease) + ":" + p.Prefix()}, pattern: &p}
}

func (s selection) has(ref string) bool {
	if s.only != "" {
		return ref == s.only
	}
	hasPrefix := slices.ContainsFunc(s.prefixes, func(prefix string) bool { return strings.HasPrefix(ref, prefix) })
	return hasPrefix && (s.pattern == nil || s.pattern.Match(keyOf(ref)))
}

// keyOf is the key of a version or an attempt, and "" for any other ref.
func keyOf(ref string) string {
	if parsed, _ := state.ParseRef(ref); parsed.Kind == state.RefKey || parsed.Kind == state.RefLease {
		return parsed.Key
	}
	return ""
}

// useIndex is a Board or a Txn.
type useIndex interface {
	NextUsed(prefix, after string) string
}

// next is the first used ref above after that may be selected, or "". With a pattern, the caller has to ask has, so that it can
// stop among many refs that are not.
func (s selection) next(index useIndex, after string) string {
	for _, prefix := range s.prefixes {
		if ref := index.NextUsed(prefix, after); ref != "" && (s.only == "" || ref == s.only) {
			return ref
		}
	}
	return ""
}

// name tells a selection from the others of an erasure.
func (s selection) name() string {
	if s.pattern != nil {
		return s.pattern.String()
	}
	return s.prefixes[0]
}
