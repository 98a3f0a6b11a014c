package cluster

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/transport/certs"
)

func (a *app) certEnsureCommand() *cobra.Command {
	var ca, out string
	r := certs.Request{Name: "node", Nodes: true}
	c := cli.Leaf(cli.Verb{Use: "ensure", Short: "Create or renew a node's TLS files: node.crt, node.key and ca.crt",
		Long: `It is safe to repeat, so a container can run it at every start. It creates the authority once. It
issues node.crt if that is missing, lacks a host, or has less than half of --ttl left.`,
		Example: `raftboard cert ensure --ca ca --out tls --host n1,n2,n3,localhost`,
		Args:    cobra.NoArgs,
		Run: func(context.Context, []string) error {
			if len(r.Hosts) == 0 || r.TTL <= 0 {
				return exitcode.Usagef("--host n1,127.0.0.1 --ttl 720h", "a certificate needs at least one --host, and a --ttl above zero")
			}
			paths := certs.Paths{Cert: filepath.Join(out, "node.crt"), Key: filepath.Join(out, "node.key"), CA: filepath.Join(ca, "ca.crt")}
			authority, err := ensureAuthority(paths.CA, filepath.Join(out, "ca.crt"))
			if err != nil {
				return err
			}
			// The existing certificate stays if it has more than half of --ttl left and covers every host.
			if files, err := certs.OpenNode(paths); err == nil && time.Until(files.Expires()) > r.TTL/2 {
				lacksHost := func(host string) bool { return files.Names(host) != nil }
				if !slices.ContainsFunc(r.Hosts, lacksHost) {
					return a.showCertificates(paths.Cert)
				}
			}
			pair, err := authority.Issue(r)
			if errors.Is(err, certs.ErrNameOfAuthority) {
				return exitcode.Usagef("use raftboard cert issue with another --name, or an authority with another name", "%v", err)
			}
			if err != nil {
				return err
			}
			a.warnOfLongLife(r)
			const replace = true
			return a.keepPair(pair, out, r.Name, replace)
		}})
	c.Flags().StringVar(&ca, "ca", ".", "keep the authority in this directory, which nodes should not see")
	c.Flags().StringVar(&out, "out", ".", "write the nodes' three files to this directory")
	c.Flags().StringSliceVar(&r.Hosts, "host", nil, "the names and addresses by which others reach the nodes")
	c.Flags().DurationVar(&r.TTL, "ttl", 2*365*24*time.Hour, "how long a new certificate is valid")
	return c
}

// ensureAuthority opens or creates the authority whose certificate is caFile. bundle is the file of trusted authorities that nodes and
// clients use. If it is missing, ensureAuthority writes it. If it exists, it must trust this authority, and it is never changed, because
// that would lock out every client.
func ensureAuthority(caFile, bundle string) (*certs.Authority, error) {
	dir := filepath.Dir(caFile)
	authority, err := certs.OpenAuthority(dir)
	lacksAuthority := errors.Is(err, fs.ErrNotExist)
	trusted, bundleErr := certs.Read(bundle)
	if errors.Is(bundleErr, fs.ErrNotExist) {
		if lacksAuthority {
			if authority, err = certs.NewAuthority("raftboard"); err == nil {
				const replace = false
				_, err = authority.Write(dir, certs.AuthorityName, replace)
			}
		}
		if err != nil {
			return nil, err
		}
		return authority, authority.WriteBundle(bundle)
	}
	own, ownErr := certs.Read(caFile)
	trustsAnother := bundleErr == nil && ownErr == nil && !slices.ContainsFunc(trusted, own[0].Equal)
	if lacksAuthority || trustsAnother {
		return nil, exitcode.Usagef("restore that authority, or delete "+bundle+" and give every client the new one",
			"%s trusts an authority that is not in %s", bundle, dir)
	}
	return authority, errors.Join(err, bundleErr)
}
