package wire

import (
	"net"

	"google.golang.org/grpc/credentials"

	"raftboard/transport/egress"
)

// clusterCredentials give each TLS handshake the id of this node's cluster, so that the handshake can refuse a client that wants
// another cluster. They ask for the id each time, because the node may join its cluster only after it has begun to listen.
type clusterCredentials struct {
	credentials.TransportCredentials
	identity func() (clusterID, clusterName string)
}

func (c clusterCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	id, _ := c.identity()
	return c.TransportCredentials.ServerHandshake(&egress.AcceptedConn{Conn: raw, ClusterID: id})
}

func (c clusterCredentials) Clone() credentials.TransportCredentials {
	return clusterCredentials{c.TransportCredentials.Clone(), c.identity}
}
