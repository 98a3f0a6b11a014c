// Package filearchive writes and reads the attached files of a backup. The archive follows the backup's own checksum, where a
// reader that does not know it never looks.
//
//	"raftboard files 1\n"
//	for each file: 'F', its SHA-256 as 64 hex digits, its size, its pieces, a length of 0, and then 'W' (whole) or 'L' (lost)
//	'E'
//
// A piece is a length and so many bytes, and every number is a uvarint. The format is not tar, because a node learns that a file
// is damaged only while it sends it, and that must not spoil the rest of the backup.
package filearchive
