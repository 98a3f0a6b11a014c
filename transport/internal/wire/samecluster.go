package wire

import (
	"net"

	"google.golang.org/grpc/credentials"

	"raftboard/internal/network/samecluster"
)

// clusterCredentials tell each handshake which cluster this node belongs to by then.
type clusterCredentials struct {
	credentials.TransportCredentials
	identity func() (clusterID, clusterName string)
}

func (c clusterCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	id, _ := c.identity()
	return c.TransportCredentials.ServerHandshake(&samecluster.Conn{Conn: raw, ClusterID: id})
}

func (c clusterCredentials) Clone() credentials.TransportCredentials {
	return clusterCredentials{c.TransportCredentials.Clone(), c.identity}
}
