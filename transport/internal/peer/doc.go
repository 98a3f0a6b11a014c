// Package peer relates a node to the other nodes. Raft uses node ids, and the AddressBook knows where each id is now.
// Raft's connections begin with a handshake that compares cluster and node ids. The Enlistment founds or joins a
// cluster, and the Forwarder carries commands to the leader over one stream.
//
// An id belongs to one process, but a copy of a data directory gives a second process the same id (impostor.go). So a node
// believes a new address for a known id only if no live process with that id answers at the old address in time, and a starting
// node asks the others before it opens Raft. Each running member repeats where it is, so a wrong address is corrected within
// seconds after the process that caused it has ended.
//
// Three cases remain. A copy is believed while the original is down, paused, or out of reach of all who are asked. If two copies
// start then, the one that is known first keeps the id; if they start at the same moment, they may stop each other, or both open
// Raft if neither reaches the other or a peer. If two are running, the Raft port and the cluster's record accept only the known
// one. The other is refused and logs that, but does not stop, because nothing can tell which of the two is right.
package peer
