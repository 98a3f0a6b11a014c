// Package landing tests "raftboard work --git" under faults, with real Git on several machines (build tag deploy).
//
// The scripts in testdata play the agents, a person and the faults, and keep a journal of what they saw. One checker
// then judges the board's feed against the remote and that journal. The checker shares no code with the worker.
package landing
