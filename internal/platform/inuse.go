package platform

import (
	"os"
	"time"
)

// WhenNotInUse repeats an operation for two seconds while a file is in use. On Windows, virus scanners
// and the search index open each new file for a moment.
func WhenNotInUse(operation func() error) error {
	err := operation()
	for pause := time.Millisecond; IsInUse(err) && pause < 2*time.Second; pause *= 2 {
		time.Sleep(pause)
		err = operation()
	}
	return err
}

// Rename is os.Rename under WhenNotInUse.
func Rename(from, to string) error {
	return WhenNotInUse(func() error { return os.Rename(from, to) })
}

// ReadFile is os.ReadFile for a file that another process may replace. Windows keeps readers out during the rename.
func ReadFile(path string) (data []byte, err error) {
	err = WhenNotInUse(func() error {
		data, err = os.ReadFile(path)
		return err
	})
	return data, err
}
