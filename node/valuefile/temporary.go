package valuefile

import (
	"errors"
	"os"
)

// Temporary returns a Store in a new file in dir. The file is removed at the latest when the Store is closed.
func Temporary(dir string) (*Store, error) {
	file, err := os.CreateTemp(dir, "raftboard-values-*.tmp")
	if err != nil {
		return nil, err
	}
	if os.Remove(file.Name()) == nil { // then even a killed process leaves nothing
		return New(file), nil
	}
	return New(removedAtClose{file}), nil
}

// removedAtClose is for Windows, which does not remove an open file.
type removedAtClose struct{ *os.File }

func (f removedAtClose) Close() error { return errors.Join(f.File.Close(), os.Remove(f.Name())) }
