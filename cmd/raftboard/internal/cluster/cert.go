package cluster

import (
	"context"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/hint"
	"raftboard/transport/certs"
)

func (a *app) certCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "cert", Short: "Create the TLS certificates of nodes and clients",
		Long: `These commands work on local files, and need no running node.`,
		Example: `raftboard cert ca --out certs
raftboard cert issue --ca certs --out certs --name n1 --host n1,127.0.0.1`},
		a.certAuthorityCommand(), a.certIssueCommand(), a.certEnsureCommand(), a.certShowCommand())
}

func (a *app) certAuthorityCommand() *cobra.Command {
	var out, name string
	var force bool
	c := cli.Leaf(cli.Verb{Use: "ca", Short: "Create a certificate authority: ca.crt and ca.key",
		Long: `Keep ca.key secret: whoever has it can add nodes to your cluster. Nodes and clients need only
ca.crt.`,
		Example: `raftboard cert ca --out authority`,
		Args:    cobra.NoArgs,
		Run: func(context.Context, []string) error {
			authority, err := certs.NewAuthority(name)
			if err != nil {
				return err
			}
			return a.keepPair(authority.Pair, out, certs.AuthorityName, force)
		}})
	c.Flags().StringVar(&out, "out", ".", "write the two files to this directory")
	c.Flags().StringVar(&name, "name", "raftboard", "give the authority this name")
	c.Flags().BoolVar(&force, "force", false, "replace the files if they exist")
	return c
}

func (a *app) certIssueCommand() *cobra.Command {
	var ca, out string
	var client, force bool
	r := certs.Request{}
	c := cli.Leaf(cli.Verb{Use: "issue", Short: "Issue NAME.crt and NAME.key for a node or a client",
		Long: `A node's certificate is accepted on every port, and a client's only on the client port. To renew
one, issue it again with --force. Nodes load it without a restart.`,
		Example: `raftboard cert ca --out pki
raftboard cert issue --ca pki --out pki --name worker-1 --client --ttl 24h`,
		Args: cobra.NoArgs,
		Run: func(context.Context, []string) error {
			r.Nodes = !client
			isPlainFileName := r.Name != "" && r.Name == filepath.Base(r.Name) && !strings.HasPrefix(r.Name, ".")
			switch {
			case !isPlainFileName || r.Name == certs.AuthorityName:
				return exitcode.Usagef("--name n1", "--name %q cannot name a certificate and its files", r.Name)
			case r.Nodes && len(r.Hosts) == 0:
				return exitcode.Usagef("--host n1,127.0.0.1", "a node needs --host: the names and addresses that it is dialled by")
			case r.TTL <= 0:
				return exitcode.Usagef("--ttl 720h", "--ttl %v must be above zero", r.TTL)
			}
			// Some file systems ignore letter case. There, --name CA --force would replace the authority's ca.key.
			if err := workpath.NamesIn(out).Add(r.Name + ".key"); err != nil {
				return exitcode.Usagef("choose another --name or --out", "--name %q cannot name the files of a certificate, because %v", r.Name, err)
			}
			authority, err := certs.OpenAuthority(ca)
			if err != nil {
				return exitcode.Usagef("raftboard cert ca --out "+hint.Quote(ca), "--ca: %v", err)
			}
			pair, err := authority.Issue(r)
			if errors.Is(err, certs.ErrNameOfAuthority) {
				return exitcode.Usagef("choose another --name, such as n1; --host may stay as it is", "%v", err)
			}
			if err != nil {
				return err
			}
			a.warnOfLongLife(r)
			return a.keepPair(pair, out, r.Name, force)
		}})
	c.Flags().StringVar(&ca, "ca", ".", "read ca.crt and ca.key from this directory")
	c.Flags().StringVar(&out, "out", ".", "write the two files to this directory")
	c.Flags().StringVar(&r.Name, "name", "", "the name of the node or client; required")
	c.Flags().StringSliceVar(&r.Hosts, "host", nil, "the names and addresses by which others reach the node")
	c.Flags().BoolVar(&client, "client", false, "issue a client's certificate (default: a node's)")
	c.Flags().DurationVar(&r.TTL, "ttl", 30*24*time.Hour, "how long the certificate is valid")
	c.Flags().BoolVar(&force, "force", false, "replace the files if they exist")
	return c
}

func (a *app) warnOfLongLife(r certs.Request) {
	if warning := cli.LongCertificateWarning("--ttl", r.TTL, r.Backdate); r.Nodes && warning != "" {
		a.console.Warn("warning: %s", warning)
	}
}

// keepPair writes a certificate and its key to dir, and shows the certificate.
func (a *app) keepPair(pair certs.Pair, dir, name string, force bool) error {
	at, err := pair.Write(dir, name, force)
	if errors.Is(err, fs.ErrExist) {
		return exitcode.Usagef("--force replaces it, --out names another directory", "%v", err)
	}
	if err != nil {
		return err
	}
	if !a.g.Quiet && !a.console.Out.Machine() {
		_, _ = fmt.Fprintf(a.console.Stderr, "wrote %s and %s\n", at.Cert, at.Key)
	}
	return a.showCertificates(at.Cert)
}

func (a *app) certShowCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "show FILE", Short: "Show what the certificates in a file are for, and when they expire",
		Example: `raftboard cert ca --out trial
raftboard cert show trial/ca.crt`,
		Args: cobra.ExactArgs(1),
		Run:  func(_ context.Context, args []string) error { return a.showCertificates(args[0]) }})
}

func (a *app) showCertificates(path string) error {
	text, err := a.console.In.Bytes(path)
	if err != nil {
		return err
	}
	list, err := certs.Parse(text)
	if err != nil {
		return exitcode.Usagef("raftboard cert show ./certs/n1.crt", "%s: %v", userfile.Label(path), err)
	}
	v := render.View{Table: &render.Table{Columns: render.Cols("SUBJECT", "NAMES", "GOOD FOR", "EXPIRES", "ISSUER", "+SERIAL")}}
	for _, c := range list {
		hosts := slices.Clone(c.DNSNames)
		for _, ip := range c.IPAddresses {
			hosts = append(hosts, ip.String())
		}
		for _, uri := range c.URIs {
			hosts = append(hosts, uri.String())
		}
		use, expires, serial := goodFor(c), render.Time(c.NotAfter.UnixMilli()), hex.EncodeToString(c.SerialNumber.Bytes())
		v.Lines = append(v.Lines, render.Obj("subject", c.Subject.String(), "names", append([]string{}, hosts...), "good_for", use,
			"expires", expires, "issuer", c.Issuer.String(), "serial", serial))
		v.Names = append(v.Names, c.Subject.CommonName)
		if time.Now().After(c.NotAfter) {
			expires += " (expired)"
		}
		v.Table.Row(c.Subject.String(), render.Or(strings.Join(hosts, ",")), use, expires, c.Issuer.String(), serial)
	}
	return a.console.Out.Print(v)
}

// goodFor says what a certificate may be used for.
func goodFor(c *x509.Certificate) string {
	uses := func(u x509.ExtKeyUsage) bool {
		return slices.Contains(c.ExtKeyUsage, u) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) || len(c.ExtKeyUsage) == 0
	}
	switch {
	case c.IsCA:
		return "issuing"
	case slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth):
		return "nodes"
	case uses(x509.ExtKeyUsageClientAuth):
		return "clients"
	}
	return "nothing here"
}
