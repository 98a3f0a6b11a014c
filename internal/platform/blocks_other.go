//go:build unix && !linux

package platform

import "syscall"

func available(fs *syscall.Statfs_t) uint64 { return uint64(fs.Bavail) * uint64(fs.Bsize) }
