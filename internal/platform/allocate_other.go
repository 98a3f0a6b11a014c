//go:build !linux

package platform

import (
	"errors"
	"os"
)

// Allocate would take space for a file without writing it.
func Allocate(*os.File, int64) error { return errors.ErrUnsupported }
