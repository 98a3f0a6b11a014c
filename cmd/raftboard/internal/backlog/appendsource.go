package backlog

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/workpath"
)

// folderSource chooses the name with which the sources of a folder's notes begin. It is an end of the folder's real
// path, such as docs or api/docs. The whole path would differ between machines, so the notes on the board have to
// tell which end the folder was loaded under, and which belongs to another folder.
type folderSource struct {
	root  string
	names []*folderName // the shortest first
	usual int           // the name for a first load
}

// folderName has what the board holds under one name.
type folderName struct {
	text      string
	unchanged bool     // the folder has one of the notes
	lacking   []string // the refs of those that it lacks
	foreign   bool     // one of those has no file that was edited since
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
	here, _ := realPath(".") // a directory that was removed is within no other
	top, inRepository := workpath.TopAbove(root)
	s, name := &folderSource{root: root}, ""
	for dir := root; name == "" || dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if !isWithin(here, dir) || inRepository && !isWithin(top, dir) {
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

// note takes account of an entry of the board.
func (s *folderSource) note(e *boardpb.Entry, ref string, inFolder bool) {
	for _, name := range s.names {
		place, under := strings.CutPrefix(e.Source, name.text+"/")
		switch {
		case under && inFolder:
			name.unchanged = true
		case under:
			name.lacking = append(name.lacking, ref)
			name.foreign = name.foreign || !s.editedSince(place, e.WallMs)
		}
	}
}

// editedSince takes a path within the folder, followed by a colon and a line.
func (s *folderSource) editedSince(place string, wallMs int64) bool {
	path := filepath.FromSlash(place[:max(0, strings.LastIndexByte(place, ':'))])
	if !filepath.IsLocal(path) {
		return false
	}
	const slackMs = 10 // the clock of a file system moves in steps
	info, err := os.Stat(filepath.Join(s.root, path))
	return err == nil && info.ModTime().UnixMilli()+slackMs >= wallMs
}

// owns tells whether the folder was loaded under one of its names. The shorter the name, the more evidence that takes.
func (s *folderSource) owns(i int) bool {
	switch n := s.names[i]; {
	case !n.isUsed():
		return false
	case i > s.usual:
		return true
	case i == 0 && s.usual > 0: // many folders share a last name, and release 0.5.0 recorded no more
		return n.unchanged && !n.foreign
	default:
		return n.unchanged || !n.foreign
	}
}

// choose returns the folder's name and its outdated entries. For a folder that the board does not know, it returns
// the entries of its namesakes instead.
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
