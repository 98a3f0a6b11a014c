// Package enroll gives a node its certificates without an operator's help.
//
// The founder of a cluster creates a certificate authority. A node that joins gets the authority's key from any member, in
// return for a join string. Each node then issues and renews its own certificate, so a renewal needs neither a leader nor the
// network. The key stays in the directory tls of each data directory, and never enters the log or a snapshot.
package enroll
