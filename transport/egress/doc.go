// Package egress connects a client to a node: directly if it can, and otherwise through the proxy that HTTPS_PROXY names.
//
// Most programs would use only the proxy. But machines often have the variable for the internet and reach their nodes on a
// private network, where the proxy cannot go. Nodes do not use this package between themselves.
package egress
