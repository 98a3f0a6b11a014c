// Package concurrent holds the select statements that the client, the server and the commands
// share: a sleep that a context cuts short, and signals that never block.
package concurrent
