// Package egress connects a client to a node: directly if it can, and otherwise through the proxy that HTTPS_PROXY names.
//
// Most programs would use only the proxy. But machines often have the variable for the internet and reach their nodes on a
// private network, where the proxy cannot go. Nodes do not use this package between themselves.
//
// A client's token must not go to another cluster that has the same authority and has taken over the address of a node.
// So the client names its cluster among the application protocols of its TLS hello, and a node of another cluster ends the
// handshake. That checks every connection, and costs no round trip. Proxies and nodes before 0.6.0 ignore the name.
package egress
