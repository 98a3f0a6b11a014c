// Package samecluster keeps a client's token from going to another cluster that has the same authority and has taken over the
// address of a node.
//
// The client names its cluster among the application protocols of its TLS hello, and a node of another cluster ends the
// handshake. That checks every connection, and costs no round trip. Proxies and nodes before 0.6.0 ignore the name.
package samecluster
