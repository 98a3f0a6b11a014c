package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"time"

	"raftboard/internal/platform"
	"raftboard/transport"
)

// takesDataDir tells whether the running command can sign in with --data-dir.
func (rem *Remote) takesDataDir() bool {
	command := rem.console.Command
	return command != nil && rem.g.dataDirFlag != nil && command.Flag("data-dir") == rem.g.dataDirFlag
}

// tryLocalNode signs in as the node of this machine if nothing says where to go.
// The node must be running, and either have the default address or be named by RAFTBOARD_DATA_DIR.
func (rem *Remote) tryLocalNode() error {
	g := rem.g
	// Two commands are left out. invite has its own rules for signing in, which wait for the node. snapshot restore must never replace
	// the boards of a cluster that nobody named.
	if verb := verbOf(rem.console.Command); !rem.takesDataDir() || verb == "invite" || verb == "snapshot restore" {
		return nil
	}
	if g.flags.Changed("endpoints") || g.HasCredential() {
		return nil
	}
	namesCluster := cmp.Or(g.Profile, g.TLS.CA, g.serverName, Getenv("RAFTBOARD_LOGIN")) != ""
	if namesCluster {
		return nil
	}
	named := Getenv("RAFTBOARD_DATA_DIR")
	dir := cmp.Or(named, DefaultDataDir)
	node, err := transport.ReadLocalAccess(dir)
	if err != nil {
		return nil
	}
	isMeant := named != "" || node.Endpoint == g.Endpoints[0] // no endpoints were given, so that is the default address
	if isMeant && isRunning(node, g.Timeout) {
		rem.console.WarnOfLoss("note: you have no login, so this command signs in as the node of %s", dir)
		return g.SignInAsLocalNode(dir)
	}
	return nil
}

// isRunning tells whether the node answers at its address. It verifies the certificate in a TLS handshake, because another program may
// have taken the port of a stopped node.
func isRunning(node transport.LocalAccess, within time.Duration) bool {
	bundle, err := platform.ReadFile(node.TLS.CA)
	if err != nil {
		return false
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(bundle)
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: authorities, ServerName: node.ServerName, NextProtos: []string{"h2"}}}
	conn, err := dialer.DialContext(ctx, "tcp", node.Endpoint)
	if err == nil {
		_ = conn.Close() // only the handshake counts
	}
	return err == nil
}
