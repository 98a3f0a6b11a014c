// Package diskname finds the names that this machine's disk cannot hold, or would take for other names.
//
// Windows forbids some names. Whether two spellings are one name depends on the disk and even on the directory, not on the
// system, so the package asks the disk. It does that only for names that look alike.
package diskname
