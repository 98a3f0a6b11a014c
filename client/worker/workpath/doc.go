// Package workpath names the files of a job so that machines agree on them.
//
// A file has the same name in every checkout of a repository, so that agents on different machines lock the same path.
// The package reads the file system for that, and never runs git.
//
// The files disk_*.go find the names that this machine's disk cannot hold, or would take for other names. Windows forbids
// some names. Whether two spellings are one name depends on the disk and even on the directory, not on the system, so the
// package asks the disk. It does that only for names that look alike.
package workpath
