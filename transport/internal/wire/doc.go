// Package wire makes and accepts the connections of a node, with TLS if the node has a certificate. With TLS, the Raft
// port and the Peer service answer only callers that show the certificate of a node.
package wire
