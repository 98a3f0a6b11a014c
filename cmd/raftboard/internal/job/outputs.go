package job

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"raftboard/client/worker/attachfile"
	"raftboard/internal/platform"
)

// HasOutputs tells whether a command has left anything in its directory of outputs. If the command has removed the directory,
// it has left nothing.
func HasOutputs(dir string) (bool, error) {
	info, err := os.Lstat(dir)
	switch {
	case dir == NoDir, errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case info.IsDir() && platform.IsEmptyDir(dir):
		return false, nil
	}
	if above, err := os.Lstat(filepath.Dir(dir)); err != nil || !above.IsDir() || !info.IsDir() {
		return false, errors.New("the directory for outputs was replaced by a link or a file; copy the files into it instead")
	}
	return true, nil
}

// File describes an entry below a directory of outputs that is not itself a directory.
type File struct {
	Name            string
	Size, ChangedNs int64
}

// ListFiles lists what it can read below dir. It follows no link.
func ListFiles(dir string) (files []File) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if name, _ := filepath.Rel(dir, path); err == nil && !info.IsDir() && name != attachfile.Completion {
			files = append(files, File{filepath.ToSlash(name), info.Size(), info.ModTime().UnixNano()})
		}
		return nil
	})
	return files
}

// ListOutputs is ListFiles without the files that are not meant to be attached.
func ListOutputs(dir string, hidden attachfile.Hidden) []File {
	return slices.DeleteFunc(ListFiles(dir), func(f File) bool { return hidden.LeavesOut(f.Name) })
}
