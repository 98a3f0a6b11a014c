package platform

import (
	"os"
	"time"
)

// WhenNotInUse repeats a rename or removal for two seconds while a file is in use. On Windows, virus scanners
// and the search index open each new file for a moment.
func WhenNotInUse(change func() error) error {
	err := change()
	for pause := time.Millisecond; IsInUse(err) && pause < 2*time.Second; pause *= 2 {
		time.Sleep(pause)
		err = change()
	}
	return err
}

// Rename is os.Rename under WhenNotInUse.
func Rename(from, to string) error {
	return WhenNotInUse(func() error { return os.Rename(from, to) })
}
