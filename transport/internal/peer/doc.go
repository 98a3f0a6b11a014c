// Package peer relates a node to the other nodes. Raft uses node ids, and the AddressBook knows where each id is now.
// Raft's connections begin with a handshake that compares cluster and node ids. The Enlistment founds or joins a
// cluster, and the Forwarder carries commands to the leader over one stream.
//
// An id belongs to one process (impostor.go). Another address for a known id is believed only when no live process with
// that id answers at the known one within a second, and a node asks around before it opens Raft. A running member
// repeats where it is, so that a wrong book or record heals within seconds of the end of the process that caused it.
// What remains possible: a copy of a data directory is believed while the original is down, paused, or out of reach of
// everybody who is asked. Of two copies started then, the one that is known first keeps the id; started in the same
// moment they may stop each other or, if neither reaches the other or a peer, both open Raft. Of two that run, Raft
// port and record take the known one only. The other is refused, says so in its log, and does not end by itself:
// nothing could tell which is right.
package peer
