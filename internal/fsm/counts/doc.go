// Package counts picks the counts out of reports, for the state machine, the server and the client alike.
package counts
