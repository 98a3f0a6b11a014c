package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/transport"
)

// DefaultDataDir is where a node keeps its data unless it is told otherwise.
const DefaultDataDir = "/var/lib/raftboard"

// DeclareDataDir lets the named commands, and those below them that call a node, sign in as a node of this machine.
// RAFTBOARD_DATA_DIR does not set the flag, because a node's environment would then override its other credentials.
func (g *Globals) DeclareDataDir(root *cobra.Command, names ...string) {
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	shared.StringVar(&g.DataDir, "data-dir", "", "sign in as the node that has this directory, which makes you an operator")
	g.dataDirFlag = shared.Lookup("data-dir")
	for _, c := range root.Commands() {
		if !slices.Contains(names, c.Name()) {
			continue
		}
		for _, leaf := range append([]*cobra.Command{c}, c.Commands()...) {
			// snapshot inspect reads only a file, and calls no node.
			if !leaf.HasSubCommands() && leaf.Name() != "inspect" {
				leaf.Flags().AddFlagSet(shared)
			}
		}
	}
}

// SignInAsLocalNode signs in with the certificate in a node's directory, for a command that has found no other
// credential. It keeps endpoints that the user has given.
func (g *Globals) SignInAsLocalNode(dir string) error {
	g.DataDir = dir
	// signInAsNode keeps only endpoints that were typed on the command line. Changed is also true for endpoints from
	// RAFTBOARD_ENDPOINTS, so this keeps those too.
	g.typed["endpoints"] = g.flags.Changed("endpoints")
	g.signedIn = true
	return g.signInAsNode()
}

// AwaitFirstLeader lets a command wait for a leader as long as for an answer, unless --leader-wait says otherwise.
func (g *Globals) AwaitFirstLeader() { g.leaderWait = cmp.Or(g.leaderWait, g.Timeout) }

// signInAsNode takes the node's certificate. As a flag, --data-dir wins over every variable.
func (g *Globals) signInAsNode() error {
	for _, flag := range []string{"token", "token-file", "cert", "key"} {
		if g.Typed(flag) {
			return exitcode.Usagef("leave out one of them", "--data-dir and --%s both say who you are", flag)
		}
	}
	access, err := transport.ReadLocalAccess(g.DataDir)
	if err != nil {
		return g.noLocalAccess(err)
	}
	g.ownNode = access
	if !g.Typed("endpoints") {
		g.Endpoints = []string{access.Endpoint}
		g.flags.Lookup("endpoints").Changed = true
	}
	for flag, value := range map[string]string{"cacert": access.TLS.CA, "cert": access.TLS.Cert, "key": access.TLS.Key,
		"server-name": access.ServerName, "token": "", "token-file": ""} {
		if f := g.flags.Lookup(flag); !g.Typed(flag) {
			f.Changed = value != "" // so that a hint repeats it in a command that has no --data-dir
			if err := f.Value.Set(value); err != nil {
				return err
			}
		}
	}
	return nil
}

// nameOnlyOwnNode makes the client expect the server name from --data-dir only of that one node, because the
// certificates of the others have other names. To that end, it replaces the node's address with that name, and gives
// the client a dialer that maps the name back. Nodes that manage their own certificates all have the name localhost,
// and need none of this.
func (g *Globals) nameOnlyOwnNode(cfg *client.Config) (err error) {
	own := g.ownNode
	if own.ServerName == "" || own.ServerName == "localhost" || g.Typed("server-name") {
		return nil
	}
	_, port, _ := net.SplitHostPort(own.Endpoint)
	alias := net.JoinHostPort(own.ServerName, port)
	if i := slices.Index(cfg.Endpoints, own.Endpoint); i >= 0 {
		cfg.Endpoints = slices.Replace(slices.Clone(cfg.Endpoints), i, i+1, alias)
	}
	dial := cfg.Dialer
	cfg.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == alias {
			addr = own.Endpoint
		}
		return dial(ctx, addr)
	}
	// Make the TLS settings again without a fixed server name, so that each node is checked against the name in its address.
	unnamed := *g
	unnamed.serverName = ""
	cfg.TLS, err = unnamed.Secure()
	return err
}

func (g *Globals) noLocalAccess(err error) error {
	switch _, statErr := os.Stat(g.DataDir); {
	case errors.Is(err, fs.ErrPermission):
		return &exitcode.Error{Status: exitcode.Forbidden, Msg: "you may not read the node's directory " + g.DataDir,
			Hint: "repeat the command with sudo, or as the node's user"}
	case errors.Is(statErr, fs.ErrNotExist):
		return exitcode.Usagef("give --data-dir the directory of the node on this machine; elsewhere, run raftboard login first",
			"the data directory %s does not exist", g.DataDir)
	case errors.Is(err, fs.ErrNotExist):
		return exitcode.Usagef("give --data-dir the directory of a node that runs with TLS",
			"no node with TLS has started in %s", g.DataDir)
	}
	return exitcode.Usagef("restart the node, which writes that file again", "%v", err)
}
