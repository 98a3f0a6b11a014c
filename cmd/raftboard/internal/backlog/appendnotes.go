package backlog

import (
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/backlogfile"
)

// notes tells which files of a folder the board has. The text alone cannot tell, because two files may have the same text, and a search
// must find each by its name. Nor can the name, because a file that was renamed is not new. So each entry stands for at most one file.
type notes struct {
	paths  map[string]bool      // of all files, within the folder
	byText map[string]*sameText // by backlogfile.Identity
	unseen []*sameText          // those that have entries which match has not yet seen
}

// sameText is the files that have one text under one key, and the entries of the board that have it too.
type sameText struct {
	files   []noteFile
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
			n.byText[id] = &sameText{}
		}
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
	for _, same := range l.notes.unseen {
		l.matchText(same)
		same.entries = nil
	}
	l.notes.unseen = nil
}

func (l *load) matchText(same *sameText) {
	bySource, byPath := map[string]int{}, map[string]int{}
	for _, f := range same.files {
		bySource[withoutLine(l.source(f.path, l.file.Line(f.row)))], byPath[f.path] = f.row, f.row
	}
	var elsewhere []string // the sources of the entries that were loaded under another name than this folder's
	renamed, invalidated := 0, false
	for _, e := range same.entries {
		source := withoutLine(e.source)
		path, ofThisFolder := strings.CutPrefix(source, strings.TrimSuffix(l.common.Source, "/")+"/")
		switch row, unchanged := bySource[source]; {
		case unchanged:
			l.markExisting(row, e.invalidated)
		case e.invalidated:
		case !ofThisFolder:
			elsewhere = append(elsewhere, source)
		case !l.notes.paths[path]:
			renamed++
		}
		invalidated = invalidated || e.invalidated
	}
	// The folder may have been loaded from a copy, or as a part of its parent. The source then ends with the file's path.
	for _, path := range elsewhere {
		for more := true; more; _, path, more = strings.Cut(path, "/") {
			if row, found := byPath[path]; found && !l.onBoard[row] {
				l.markExisting(row, false)
				break
			}
		}
	}
	lacking := slices.DeleteFunc(slices.Clone(same.files), func(f noteFile) bool { return l.onBoard[f.row] })
	for i, f := range lacking {
		// A text that was found to be wrong does not come back under another name.
		if i < renamed || invalidated {
			l.markExisting(f.row, i >= renamed)
		}
	}
}

// withoutLine returns the FILE of a source FILE:LINE.
func withoutLine(source string) string {
	return strings.TrimSuffix(strings.TrimRight(source, "0123456789"), ":")
}
