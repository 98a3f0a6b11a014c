// Package member describes this process as a member of its cluster: who it is, whether its Raft node is open yet, whom
// it takes for the leader, and how far a stop has come. The server sets this state, and its other parts read it.
package member
