// Package counts picks the counts, such as tokens or cost, out of workers' reports on their attempts, for the state machine, the server
// and the client alike.
package counts
