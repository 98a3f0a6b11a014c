// Package member describes this process as a member of its cluster: who it is, whether its Raft node is open yet, whom
// it takes for the leader, and whether it is shutting down. Package transport sets this state, and its internal packages read it.
package member
