package backlog

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
)

// folderSource chooses the name under which append --from records a folder. Each file becomes an entry with
// the source NAME/FILE:LINE, by which a later run finds the entries that are outdated.
//
// NAME is a suffix of the folder's real path, such as docs or api/docs, because the whole path would differ
// between machines. The entries on the board must therefore tell which suffix this folder was loaded under,
// and which suffix belongs to another folder.
type folderSource struct {
	root  string
	names []*folderName // the shortest first
	usual int           // the index of the name for a first load
}

// folderName is a candidate for NAME, with what the board holds under it.
type folderName struct {
	text      string
	unchanged bool     // the folder still has the text of some entry
	lacking   []string // the refs of the entries whose text the folder lacks
	foreign   bool     // for some lacking entry, the file was not edited afterwards, so the entry may be another folder's
}

func (n *folderName) isUsed() bool { return n.unchanged || len(n.lacking) > 0 }

func realPath(path string) (string, error) {
	whole, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(whole)
}

func newFolderSource(path string) (*folderSource, error) {
	root, err := realPath(path)
	if err != nil {
		return nil, err
	}
	here, _ := realPath(".") // this gives "" if the working directory was removed, and "" is within no directory
	top, inRepository := workpath.TopAbove(root)
	s := &folderSource{root: root}
	// Walk up from the folder. Each directory adds its segment to the front of name, which gives the next candidate.
	name := ""
	for dir := root; name == "" || dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		// The usual name is the folder's path relative to an anchor, with at least one segment. The anchor is the nearest directory
		// that contains the working directory and, in a repository, also the repository's top.
		isBelowAnchor := !isWithin(here, dir) || inRepository && !isWithin(top, dir)
		if isBelowAnchor {
			s.usual = len(s.names)
		}
		name = filepath.Join(filepath.Base(dir), name)
		s.names = append(s.names, &folderName{text: strings.ToValidUTF8(filepath.ToSlash(name), "\ufffd")})
	}
	return s, nil
}

func isWithin(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// note records an entry of the board under each name with which its source begins. inFolder says that the folder still
// has the entry's text, though perhaps only in another file.
func (s *folderSource) note(e *boardpb.Entry, ref string, inFolder, invalidated bool, files *notes) {
	for _, name := range s.names {
		place, under := strings.CutPrefix(e.Source, name.text+"/")
		switch {
		case !under:
		case inFolder && !files.isEdited(withoutLine(place), e):
			name.unchanged = true
		case !invalidated:
			name.lacking = append(name.lacking, ref)
			name.foreign = name.foreign || !s.editedSince(place, e.WallMs)
		}
	}
}

// editedSince tells whether a file was modified at or after wallMs. place is FILE:LINE, with a path within the
// folder.
func (s *folderSource) editedSince(place string, wallMs int64) bool {
	path := filepath.FromSlash(place[:max(0, strings.LastIndexByte(place, ':'))])
	if !filepath.IsLocal(path) {
		return false
	}
	const slackMs = 10 // the clock of a file system moves in steps
	info, err := os.Stat(filepath.Join(s.root, path))
	return err == nil && info.ModTime().UnixMilli()+slackMs >= wallMs
}

// owns tells whether this folder was loaded under s.names[i]. The shorter the name, the more evidence that takes.
func (s *folderSource) owns(i int) bool {
	switch n := s.names[i]; {
	case !n.isUsed():
		return false
	case i > s.usual:
		return true
	case i == 0 && s.usual > 0: // many folders share a base name, and release 0.5.0 recorded only that
		return n.unchanged && !n.foreign
	default:
		return n.unchanged || !n.foreign
	}
}

// choose returns the folder's name and its outdated entries. For a folder that the board does not know, it returns
// the entries of other folders with the same name instead.
func (s *folderSource) choose() (name string, outdated, ofOthers []string) {
	for i, n := range slices.Backward(s.names) {
		if s.owns(i) {
			return n.text, n.lacking, nil
		}
		ofOthers = append(ofOthers, n.lacking...)
	}
	free := s.usual
	for free < len(s.names)-1 && s.names[free].isUsed() {
		free++
	}
	return s.names[free].text, nil, ofOthers
}
