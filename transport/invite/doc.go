// Package invite reads and writes join strings and login strings, and finds out whom their holder can trust.
//
// A string names a cluster's addresses, pins its certificate authority and holds a token. The holder sends the token
// only over a connection that the pinned authority vouches for.
package invite
