package state

import "strings"

// A Target is what an erasure names: keys, or one record.
type Target struct {
	Pattern Pattern // set if Ref.Kind is empty: every version of each key that it matches
	Ref     Ref     // a version of a key, a message, or a whole file or phase; the Key of a file may be its path
}

// ParseTarget reads a target. why says what is wrong with it, or is "".
func ParseTarget(text string) (t Target, why string) {
	if path, isFile := strings.CutPrefix(text, string(RefFile)+":"); isFile && strings.HasPrefix(path, "/") {
		return Target{Ref: Ref{Kind: RefFile, Key: path}}, ""
	}
	if keys := strings.TrimPrefix(text, string(RefKey)+":"); !strings.ContainsAny(keys, ":@") {
		t.Pattern, why = ParsePattern(keys)
		return t, why
	}
	t.Ref, why = ParseRef(text)
	switch {
	case why != "" && strings.HasPrefix(text, string(RefFile)+":"):
		why = "give a file's whole path, as in file:/shared_memory/notes.md, or its id, as in file:f-3"
	case why != "":
	case t.Ref.Kind == RefLease:
		why = "an attempt goes only with its item, so give the item's key"
	case t.Ref.Kind != RefKey && t.Ref.Number != 0:
		why = "a file or a phase is erased whole, so leave out the version"
	}
	return t, why
}

// IsPattern tells whether the target is a pattern or a whole key.
func (t Target) IsPattern() bool { return t.Ref.Kind == "" }
