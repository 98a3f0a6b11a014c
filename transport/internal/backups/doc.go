// Package backups takes the scheduled backups of one node, checks them, and removes the old ones.
//
// The directory is the only record. A file's name says when it was taken, and by which node of which cluster, so the
// schedule survives a restart and nodes can share a directory. The Raft index in a file's header says which file is
// the newest, because a clock can be wrong.
//
// After an erasure the node may have to replace all its backups (replace.go).
//
// The backups share one copy of each attached file of the node's own store:
//
//	files/OWNER/SHA256       the content of a file
//	files/OWNER/BACKUP.list  the files that a backup needs, so that removing old ones reads no backup
package backups
