package backlog

import (
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/backlogfile"
	boardpb "raftboard/fsm/pb"
)

// notes tells which files of a folder the board has. The text alone cannot tell, because two files may have the same text, and a search
// must find each by its name. Nor can the name, because a file that was renamed is not new. So each entry stands for at most one file.
type notes struct {
	paths  map[string]bool      // of all files, within the folder
	byText map[string]*sameText // by backlogfile.Identity
	unseen []*sameText          // those that have entries which match has not yet seen
}

// sameText is the files that have one text under one key, and the entries of the board that have it too. A long file is here once for
// each of its parts with that text.
type sameText struct {
	files   []noteFile
	paths   map[string]bool // of the files
	entries []noteEntry
}

type noteFile struct {
	row  int
	path string
}

type noteEntry struct {
	source      string
	invalidated bool
}

func newNotes(file *backlogfile.File) (*notes, error) {
	n := &notes{paths: map[string]bool{}, byText: map[string]*sameText{}}
	for row := range file.Len() {
		item, err := file.Item(row)
		if err != nil {
			return nil, err
		}
		id := backlogfile.Identity(item.Key, item.Value)
		if n.byText[id] == nil {
			n.byText[id] = &sameText{paths: map[string]bool{}}
		}
		n.byText[id].paths[item.Source] = true
		n.byText[id].files = append(n.byText[id].files, noteFile{row, item.Source})
		n.paths[item.Source] = true
	}
	return n, nil
}

// add keeps an entry for the next match, and tells whether some file has its text.
func (n *notes) add(key string, value []byte, entry noteEntry) (found bool) {
	same := n.byText[backlogfile.Identity(key, value)]
	if same == nil {
		return false
	}
	if len(same.entries) == 0 {
		n.unseen = append(n.unseen, same)
	}
	same.entries = append(same.entries, entry)
	return true
}

// matchNotes marks the files for which the board has an entry. It needs the folder's name, and all entries that are to be read.
func (l *load) matchNotes() {
	if l.notes == nil {
		return
	}
	inOthers := map[string][]int{} // by the name of another folder, the rows that it has under the same path
	for _, same := range l.notes.unseen {
		l.matchText(same, inOthers)
		same.entries = nil
	}
	l.notes.unseen = nil
	for folder, rows := range inOthers {
		// Two folders may share a note, such as a README.md that says "Deprecated". One that has most notes is this one, copied or renamed.
		// The name is empty if the notes were loaded from a folder inside this one.
		if isCopy := len(rows) > 1 && 2*len(rows) > l.file.Len(); isCopy || folder == "" {
			for _, row := range rows {
				l.markExisting(row, false)
			}
		}
	}
}

func (l *load) matchText(same *sameText, inOthers map[string][]int) {
	bySource, byPath := map[string][]int{}, map[string][]int{}
	for _, f := range same.files {
		source := withoutLine(l.source(f.path, l.file.Line(f.row)))
		bySource[source], byPath[f.path] = append(bySource[source], f.row), append(byPath[f.path], f.row)
	}
	renamed, invalidated := false, false
	earlier := map[string]int{} // by source, the entries before this one
	for _, e := range same.entries {
		source := withoutLine(e.source)
		path, ofThisFolder := strings.CutPrefix(source, strings.TrimSuffix(l.common.Source, "/")+"/")
		switch rows, unchanged := bySource[source]; {
		case unchanged:
			if i := slices.IndexFunc(rows, func(row int) bool { return !l.onBoard[row] }); i >= 0 {
				l.markExisting(rows[i], e.invalidated)
			}
		case e.invalidated:
		case !ofThisFolder:
			for more := true; more; _, path, more = strings.Cut(path, "/") {
				if parts := byPath[path]; earlier[source] < len(parts) {
					folder := strings.TrimSuffix(source, path)
					inOthers[folder] = append(inOthers[folder], parts[earlier[source]])
				}
			}
		case !l.notes.paths[path]:
			renamed = len(same.paths) == 1 // among several files with this text, nothing tells which is the renamed one
		}
		invalidated = invalidated || e.invalidated
		earlier[source]++
	}
	// A text that was found to be wrong does not come back under another name.
	for _, f := range same.files {
		if !l.onBoard[f.row] && (renamed || invalidated) {
			l.markExisting(f.row, !renamed)
		}
	}
}

// isEdited tells whether the folder has a file at a path, but with another text than an entry.
func (n *notes) isEdited(path string, e *boardpb.Entry) bool {
	same := n.byText[backlogfile.Identity(e.Key, e.Value)]
	return n.paths[path] && (same == nil || !same.paths[path])
}

// withoutLine returns the FILE of a source FILE:LINE.
func withoutLine(source string) string {
	return strings.TrimSuffix(strings.TrimRight(source, "0123456789"), ":")
}
