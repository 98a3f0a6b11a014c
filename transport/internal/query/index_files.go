package query

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"raftboard/transport/internal/rank"
)

const indexFileNames = "search-*.tmp"

// IndexFilesIn returns a function that creates a temporary file for the search index in dir, as Host.Create must. It first removes
// the files that a killed process has left there.
func IndexFilesIn(dir string) func() (rank.File, error) {
	left, _ := fs.Glob(os.DirFS(dir), indexFileNames) // only a bad pattern is an error
	for _, name := range left {
		_ = os.Remove(filepath.Join(dir, name)) // the next start tries again
	}
	return func() (rank.File, error) {
		file, err := os.CreateTemp(dir, indexFileNames)
		if err != nil {
			return nil, err
		}
		// The file is removed at once and used while it is open, so that a killed process leaves nothing behind.
		if os.Remove(file.Name()) != nil {
			return removedAtClose{file}, nil
		}
		return file, nil
	}
}

// removedAtClose is for Windows, which does not remove an open file.
type removedAtClose struct{ *os.File }

func (f removedAtClose) Close() error { return errors.Join(f.File.Close(), os.Remove(f.Name())) }

// A countedFile is an index file that updates the node's count of such files and of their bytes.
type countedFile struct {
	rank.File
	of   *Indexes // the indexes of the node, which keep those counts
	size int64
}

// WriteAt counts all of data as growth, because an index file is written once, from start to end.
func (f *countedFile) WriteAt(data []byte, offset int64) (int, error) {
	f.size += int64(len(data))
	f.of.diskBytes.Add(int64(len(data)))
	f.of.host.Grew(int64(len(data)))
	return f.File.WriteAt(data, offset)
}

func (f *countedFile) Close() error {
	f.of.files.Add(-1)
	f.of.diskBytes.Add(-f.size)
	f.of.host.Grew(-f.size)
	return f.File.Close()
}
