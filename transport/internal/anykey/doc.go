// Package anykey serves `raftboard dev --any-key`, under which callers may use keys without declaring their namespaces first. It
// decides which namespaces the node declares for a command, and what the node shows of a namespace that nobody has written to
// yet. It changes nothing itself.
package anykey
