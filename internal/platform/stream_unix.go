//go:build unix

package platform

import "os"

// SameStream tells whether two outputs lead to one place, as after 2>&1.
func SameStream(a, b *os.File) bool {
	first, _ := a.Stat() // SameFile is false for nil
	second, _ := b.Stat()
	return os.SameFile(first, second)
}
