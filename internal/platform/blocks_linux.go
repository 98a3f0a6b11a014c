package platform

import "syscall"

// Linux counts blocks in Frsize. Bsize is the best size of a transfer, which is far larger on FUSE.
func available(fs *syscall.Statfs_t) uint64 { return fs.Bavail * uint64(fs.Frsize) }
