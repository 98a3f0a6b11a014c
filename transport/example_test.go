package transport_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// A program runs a node of its own, with a hook that keeps a password off the board.
// In all examples, check ends the program if it gets an error.
func ExampleHooks() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "raftboard-example-")
	check(err)
	defer func() { _ = os.RemoveAll(dir) }()

	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Auth, cfg.BootstrapExpect = "embedded", dir, transport.AuthOff, 1
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr = "127.0.0.1:0", "127.0.0.1:0", ""
	cfg.Timing.Election = 100 * time.Millisecond // a lone node needs no votes
	cfg.Hooks.BeforeWrite = func(_ context.Context, write *transport.Exchange) (rejection string, err error) {
		for _, field := range write.Texts {
			if strings.Contains(field.Text, "hunter2") {
				return "no passwords on this board", nil
			}
		}
		return "", nil
	}
	server, err := transport.Start(ctx, cfg)
	check(err)
	defer func() { check(server.Stop(ctx)) }()

	c, err := client.Dial(client.Config{Endpoints: []string{server.GRPCAddr()}, As: "ann", NoLeader: time.Minute, Timeout: time.Minute})
	check(err)
	defer func() { _ = c.Close() }()
	for _, fact := range []string{`"The password is hunter2."`, `"The password is in the vault."`} {
		res, err := c.Board("default").Append(ctx, "facts/db", []byte(fact), client.AppendOptions{})
		if refusal, ok := errors.AsType[*client.Error](err); ok {
			fmt.Println("rejected:", refusal.Result.Message)
			continue
		}
		check(err)
		fmt.Println("stored as version", res.Version)
	}
	// Output:
	// rejected: no passwords on this board
	// stored as version 1
}

// A node and its clients use your own PEM files. Whoever has the node's certificate is an operator, and can create tokens.
func ExampleStart_tls() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "raftboard-example-")
	check(err)
	defer func() { _ = os.RemoveAll(dir) }()
	pem := writePEMFiles(dir + "/tls") // such as certs.Paths{Cert: "node.crt", Key: "node.key", CA: "ca.crt"}

	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.BootstrapExpect = "secured", dir+"/data", 1
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr = "127.0.0.1:0", "127.0.0.1:0", ""
	cfg.Timing.Election = 100 * time.Millisecond // a lone node needs no votes
	cfg.Auth, cfg.TLS = transport.AuthToken, pem
	server, err := transport.Start(ctx, cfg)
	check(err)
	defer func() { check(server.Stop(ctx)) }()

	dial := func(paths certs.Paths, token string) *client.Client {
		files, err := certs.OpenClient(paths)
		check(err)
		c, err := client.Dial(client.Config{
			Endpoints: []string{server.GRPCAddr()}, NoLeader: time.Minute, Timeout: time.Minute,
			TLS: files.Fresh(""), Token: token,
		})
		check(err)
		return c
	}
	operator := dial(pem, "")
	defer func() { _ = operator.Close() }()
	_, token, err := operator.CreateCredential(ctx, &boardpb.Credential{Principal: "ann", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}, time.Hour)
	check(err)

	ann := dial(certs.Paths{CA: pem.CA}, token) // with a token, a client needs only the authority
	defer func() { _ = ann.Close() }()
	res, err := ann.Board("default").Append(ctx, "facts/tls", []byte(`"It works."`), client.AppendOptions{})
	check(err)
	fmt.Println("stored as version", res.Version)
	// Output: stored as version 1
}

// writePEMFiles does what `raftboard cert` does.
func writePEMFiles(dir string) certs.Paths {
	authority, err := certs.NewAuthority("example")
	check(err)
	ca, err := authority.Write(dir, certs.AuthorityName, false)
	check(err)
	pair, err := authority.Issue(certs.Request{Name: "node", Hosts: []string{"127.0.0.1"}, Nodes: true, TTL: 24 * time.Hour})
	check(err)
	paths, err := pair.Write(dir, "node", false)
	check(err)
	paths.CA = ca.Cert
	return paths
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
