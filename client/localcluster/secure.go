package localcluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
)

// certLife outlasts every run.
const certLife = 7 * 24 * time.Hour

// secure makes an authority and a certificate for each node.
func (c *Cluster) secure() error {
	authority, err := certs.NewAuthority("localcluster")
	if err != nil {
		return err
	}
	dir := filepath.Join(c.o.Dir, "certs")
	at, err := authority.Write(dir, certs.AuthorityName, false)
	if err != nil {
		return err
	}
	c.CACert = at.Cert
	for _, n := range c.Nodes {
		pair, err := authority.Issue(certs.Request{Name: n.Name, Hosts: []string{"127.0.0.1", "localhost"}, Nodes: true, TTL: certLife})
		if err == nil {
			_, err = pair.Write(dir, n.Name, false)
		}
		if err != nil {
			return err
		}
	}
	paths := certs.Paths{CA: c.CACert}
	if c.o.Auth == "token" {
		paths = c.certOf(c.Nodes[0]) // an operator's, by which Client makes the first tokens
	}
	files, err := certs.OpenClient(paths)
	if err != nil {
		return err
	}
	c.TLS = files.Fresh("")
	return nil
}

// TokenFile makes a token for a worker and answers the file that holds it.
func (c *Cluster) TokenFile(ctx context.Context, name string) (path string, err error) {
	cred := &boardpb.Credential{Principal: name, Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
	_, token, err := c.Client.CreateCredential(ctx, cred, certLife)
	if err != nil {
		return "", fmt.Errorf("making a token for %s: %w", name, err)
	}
	path = filepath.Join(c.o.Dir, name+".token")
	return path, os.WriteFile(path, []byte(token+"\n"), 0o600)
}

// certOf names the files of a node.
func (c *Cluster) certOf(n *Node) certs.Paths {
	dir := filepath.Join(c.o.Dir, "certs")
	return certs.Paths{Cert: filepath.Join(dir, n.Name+".crt"), Key: filepath.Join(dir, n.Name+".key"), CA: c.CACert}
}
