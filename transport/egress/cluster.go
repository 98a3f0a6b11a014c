package egress

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
)

const (
	protocolPrefix   = "raftboard-cluster/"
	unrecognizedName = tls.AlertError(112) // what a server sends that has no certificate for a hello
)

// ErrOtherCluster is the error that both the client and the node report for a refused handshake.
var ErrOtherCluster = errors.New("the node does not belong to the client's cluster, so it got no credential")

// DemandCluster returns a copy of config whose handshakes fail at the nodes of other clusters.
func DemandCluster(config *tls.Config, clusterID string) *tls.Config {
	config = config.Clone()
	config.NextProtos = append(slices.Clone(config.NextProtos), protocolPrefix+clusterID)
	return config
}

// ExplainHandshake replaces the error of a handshake that failed because of DemandCluster.
func ExplainHandshake(err error) error {
	if remote, is := errors.AsType[*net.OpError](err); is && remote.Err.Error() == unrecognizedName.Error() {
		return ErrOtherCluster
	}
	return err
}

// AcceptedConn is a connection that a node has accepted.
type AcceptedConn struct {
	net.Conn
	ClusterID string
	Refused   bool
}

// Admits tells whether the handshake may go on, and notes a refusal.
func (c *AcceptedConn) Admits(hello *tls.ClientHelloInfo) bool {
	c.Refused = slices.ContainsFunc(hello.SupportedProtos, func(protocol string) bool {
		id, demanded := strings.CutPrefix(protocol, protocolPrefix)
		return demanded && id != c.ClusterID
	})
	return !c.Refused
}
