//go:build !linux

package platform

import "os"

// IsEmptyDir is false for a directory that cannot be read.
func IsEmptyDir(path string) bool {
	entries, err := os.ReadDir(path)
	return err == nil && len(entries) == 0
}
