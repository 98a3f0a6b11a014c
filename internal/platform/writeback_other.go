//go:build !linux

package platform

import "os"

func startWriteback(*os.File, int64, int64) {}

// Uncache leaves the page cache to the system.
func Uncache(*os.File, int64, int64) error { return nil }
