// Package attachments carries files between callers and the store, and deletes those that the cluster has given up.
//
// A cluster writes and deletes only below its own id:
//
//	CLUSTER/parts/UPLOAD/OFFSET-RANDOM      up to 8 MiB of a file, as plain bytes
//	CLUSTER/parts/UPLOAD/checkpoint-RANDOM  the manifest of an unfinished upload, from which any node can continue
//	CLUSTER/files/SHA256/UPLOAD             the manifest of a file: its parts, with a checksum for each block
//	CLUSTER/nodes/NODE                      a random text, by which the other nodes see that they share the store
//	CLUSTER/store                           a marker, which tells a lost file from a wrong or unmounted store
//	CLUSTER/homes/NODE                      the fingerprint of the node's data directory, which reveals a copy of it
//	CLUSTER/history                         the leader's term and board time, which reveal a second cluster with this id
//
// No part is ever written twice, so a node that wakes up late cannot change a file. The Raft log records an upload before its
// first byte is stored, and marks it as discarded before its first byte is deleted. So nothing is deleted by age or by a listing
// of the whole store.
//
// If a caller sends a piece of an upload twice, the surplus bytes stay until the file is deleted. They count against no limit of
// the board.
package attachments
