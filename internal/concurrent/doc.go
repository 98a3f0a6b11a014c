// Package concurrent holds the small pieces that the client, the server and the commands
// share: a sleep that a context cuts short, signals that never block, a set, and calls that overlap.
package concurrent
