package attachfile

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

// Completion is the name under which a job leaves its result in its directory of outputs, if it could not store the files
// itself. That file is for the worker, and is never attached.
const Completion = ".raftboard-completion"

// File is a file of this machine, with the name that it gets on the board.
type File struct {
	Path, Name string
	Size       uint64

	dir, below string // if Walk found it in a directory: that directory, and the path from there with links resolved
}

// Open cannot leave the directory in which the file was found, whatever has been put there since. It does not wait
// for a writer, should the file be a named pipe.
func (f File) Open() (*os.File, error) {
	const readNow = os.O_RDONLY | syscall.O_NONBLOCK
	if f.dir == "" {
		return os.OpenFile(f.Path, readNow, 0)
	}
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	return root.OpenFile(f.below, readNow, 0)
}

// Walk lists what to attach for the path local. A file gets the name top, and the files of a directory get names below top,
// which may be "". A link in the directory stands for its target if that is inside too. Any other link is refused,
// because it could send a file that nobody meant to share. A link to a hidden file is hidden too. asError turns a refusal
// into the caller's kind of error.
func Walk(local, top string, hidden Hidden, asError func(*boardpb.Result) error) ([]File, error) {
	w, first := &walker{top: top, hidden: hidden, asError: asError}, File{Path: local, Name: top}
	info, err := os.Stat(local)
	if err == nil && info.IsDir() {
		first.dir, first.below = local, "."
	}
	if err == nil {
		err = w.visit(first, info, nil)
	}
	if err == nil && len(w.unsettled) > 0 {
		err = asError(refuseHidden(w.unsettled))
	}
	if err != nil {
		return nil, err
	}
	return w.files, nil
}

type walker struct {
	top       string
	asError   func(*boardpb.Result) error
	hidden    Hidden
	unsettled []string // the hidden files and folders, if hidden does not say what becomes of them
	files     []File
	links     int // how many links were followed; they have the same limit as the files
}

// visit adds a file, or the files of a directory. above lists the directories that lead to it, so that a link to one of them is
// noticed.
func (w *walker) visit(f File, info fs.FileInfo, above []string) (err error) {
	shown := f.Path
	if w.top == "" && f.Name != "" { // the path of a job's directory tells its user nothing
		shown = f.Name
	}
	if w.holdsBack(f, shown) {
		return nil
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		var inside bool
		if f.below, inside = Resolve(f.dir, f.Path); !inside || slices.Contains(above, f.below) {
			return w.asError(refusal(boardpb.Code_CODE_BAD_REQUEST, "remove it, or replace it with a copy",
				"%q is a link that leads out of the directory, to nothing, or in a circle", shown))
		}
		if w.holdsBack(f, shown) { // f.below is now the link's target
			return nil
		}
		w.links++
		if info, err = os.Stat(f.Path); err != nil {
			return err
		}
	}
	switch {
	case len(w.files) == filelist.MaxFiles && !info.IsDir(), w.links > filelist.MaxFiles:
		return w.asError(refusal(boardpb.Code_CODE_TOO_LARGE, "pack them into an archive, and attach that", "%q is past the limit of %d files", shown, filelist.MaxFiles))
	case info.IsDir():
		return w.visitChildren(f, append(above, f.below))
	case f.Name == "":
		return fmt.Errorf("%q is not a directory", f.Path)
	case !info.Mode().IsRegular():
		return w.asError(RefuseSpecial(shown))
	}
	readable, err := f.Open()
	if err != nil {
		return err
	}
	f.Size = uint64(info.Size())
	w.files = append(w.files, f)
	return readable.Close()
}

// holdsBack tells whether a file or folder is hidden and must not be sent. It notes those for which the walk has to be refused.
func (w *walker) holdsBack(f File, shown string) bool {
	if w.hidden == Include || !isHidden(f.below) {
		return false
	}
	if w.hidden != Skip && hasFiles(f.Path) {
		w.unsettled = append(w.unsettled, shown)
	}
	return true
}

func (w *walker) visitChildren(f File, above []string) error {
	entries, err := os.ReadDir(f.Path)
	for i := 0; i < len(entries) && err == nil; i++ {
		name := entries[i].Name()
		child := File{Path: filepath.Join(f.Path, name), Name: path.Join(f.Name, name), dir: f.dir, below: filepath.Join(f.below, name)}
		if isLitter(name) || child.Name == Completion {
			continue
		}
		var info fs.FileInfo
		if info, err = entries[i].Info(); err == nil {
			err = w.visit(child, info, above)
		}
	}
	return err
}

// Resolve returns the path from dir to the target of a link, and whether that exists and lies inside.
func Resolve(dir, link string) (below string, inside bool) {
	realDir, err := realAbsolutePath(dir)
	if err != nil {
		return "", false
	}
	target, err := realAbsolutePath(link)
	if err != nil {
		return "", false
	}
	below, err = filepath.Rel(realDir, target)
	return below, err == nil && filepath.IsLocal(below)
}

// realAbsolutePath makes a path absolute, and resolves its links.
func realAbsolutePath(local string) (string, error) {
	absolute, err := filepath.Abs(local)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// RefuseSpecial is the refusal of a pipe, a socket or a device.
func RefuseSpecial(local string) *boardpb.Result {
	return refusal(boardpb.Code_CODE_BAD_REQUEST, "save its content to a file, and attach that",
		"%q is a pipe or a special file, and an upload must be able to read a part again", local)
}

func refusal(code boardpb.Code, hint, format string, args ...any) *boardpb.Result {
	return &boardpb.Result{Code: code, Field: "attachments", Message: fmt.Sprintf(format, args...), Hint: hint}
}
