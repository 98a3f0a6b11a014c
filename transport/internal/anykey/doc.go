// Package anykey decides which namespaces a node under dev --any-key declares for a command, and what it
// shows of a namespace that nobody has written to yet. It changes nothing itself.
package anykey
