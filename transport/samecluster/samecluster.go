package samecluster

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

// ErrOther is the error that both the client and the node report for a refused handshake.
var ErrOther = errors.New("the node does not belong to the client's cluster, so it got no credential")

// Demand returns a copy of config whose handshakes fail at the nodes of other clusters.
func Demand(config *tls.Config, clusterID string) *tls.Config {
	config = config.Clone()
	config.NextProtos = append(slices.Clone(config.NextProtos), protocolPrefix+clusterID)
	return config
}

// Explain replaces the error of a handshake that failed because of Demand.
func Explain(err error) error {
	if remote, is := errors.AsType[*net.OpError](err); is && remote.Err.Error() == unrecognizedName.Error() {
		return ErrOther
	}
	return err
}

// Conn is a connection that a node has accepted.
type Conn struct {
	net.Conn
	ClusterID string
	Refused   bool
}

// Admits tells whether the handshake may go on, and notes a refusal.
func (c *Conn) Admits(hello *tls.ClientHelloInfo) bool {
	c.Refused = slices.ContainsFunc(hello.SupportedProtos, func(protocol string) bool {
		id, demanded := strings.CutPrefix(protocol, protocolPrefix)
		return demanded && id != c.ClusterID
	})
	return !c.Refused
}
