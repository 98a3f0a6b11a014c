package httpapi_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
	"raftboard/transport/invite"
)

// A securedNode has TLS and tokens. Its operator signs in with the node's certificate, and its stranger has no credential.
type securedNode struct {
	operator, stranger *session
	authority          []byte

	logLock sync.Mutex
	log     bytes.Buffer
}

// runSecured tests a node whose user has issued its certificate, and has put the authority's key into ca.crt.
func runSecured(t *testing.T, test func(*testing.T, *securedNode)) {
	runWithTLS(t, certify(t), test)
}

func certify(t *testing.T) func(*transport.Config) certs.Paths {
	return func(cfg *transport.Config) certs.Paths {
		authority, err := certs.NewAuthority("test")
		must(t, err)
		pair, err := authority.Issue(certs.Request{Name: cfg.Name, Hosts: strings.Split(cfg.GRPCAddr, ":")[:1], Nodes: true, TTL: 24 * time.Hour})
		must(t, err)
		dir := t.TempDir()
		cfg.TLS, err = pair.Write(dir, "node", false)
		must(t, err)
		cfg.TLS.CA = dir + "/ca.crt"
		must(t, os.WriteFile(cfg.TLS.CA, slices.Concat(authority.Cert, authority.Key), 0o600))
		return cfg.TLS
	}
}

// runFounded tests a node that manages its own certificates.
func runFounded(t *testing.T, test func(*testing.T, *securedNode)) {
	runWithTLS(t, func(cfg *transport.Config) certs.Paths {
		cfg.Enrollment.Init, cfg.BootstrapExpect = true, 0
		return certs.Paths{CA: cfg.DataDir + "/tls/ca.crt", Cert: cfg.DataDir + "/tls/node.crt", Key: cfg.DataDir + "/tls/node.key"}
	}, test)
}

func runWithTLS(t *testing.T, secure func(*transport.Config) certs.Paths, test func(*testing.T, *securedNode)) {
	n := &securedNode{}
	var paths certs.Paths
	runCluster(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
		cfg.Auth, cfg.Logger = transport.AuthToken, hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &n.log, Mutex: &n.logLock})
		paths = secure(cfg)
	}}, func(t *testing.T, c *session) {
		n.operator, n.stranger = c.overTLS(paths), c.overTLS(certs.Paths{CA: paths.CA})
		trusted, err := certs.Read(paths.CA)
		must(t, err)
		n.authority = trusted[0].Raw
		test(t, n)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// overTLS returns a session that connects with these files.
func (c session) overTLS(paths certs.Paths) *session {
	files, err := certs.OpenClient(paths)
	must(c.t, err)
	cluster, secured := *c.Cluster, c.HTTP.Transport.(*http.Transport).Clone()
	secured.TLSClientConfig = files.Dialling("")
	c.t.Cleanup(secured.CloseIdleConnections)
	cluster.HTTP, cluster.Scheme = &http.Client{Transport: secured}, "https"
	c.Cluster = &cluster
	return &c
}

// read takes the string of an answer apart, and checks that it pins the node's authority.
func (n *securedNode) read(made *reply, kind invite.Kind) invite.Invitation {
	made.t.Helper()
	invitation, err := invite.Parse(made.wantHeader("Cache-Control", "no-store").text("string"), kind)
	if err != nil || invitation.Pin != sha256.Sum256(n.authority) {
		made.t.Fatalf("the string does not pin the authority (%v): %s", err, made.body)
	}
	return invitation
}

// invite returns a session of the holder of a new login string.
func (n *securedNode) invite(body string) *session {
	n.operator.t.Helper()
	return n.stranger.with("Authorization: Bearer " + n.read(n.operator.call(200, "POST /v1/invitations", body), invite.Login).Token)
}

// wantSecret looks for a string and its secret in the log, and in the answers.
func (n *securedNode) wantSecret(i invite.Invitation, answers ...*reply) {
	n.logLock.Lock()
	defer n.logLock.Unlock()
	shown := n.log.String()
	if shown == "" {
		n.operator.t.Error("the node has logged nothing")
	}
	for _, answer := range answers {
		shown += answer.body
	}
	if strings.Contains(shown, i.Token[len(i.Token)-20:]) || strings.Contains(shown, i.Encode()[20:60]) {
		n.operator.t.Errorf("a secret is shown:\n%s", shown)
	}
}

func TestALoginStringHasItsScopeAndIsShownOnce(t *testing.T) {
	t.Parallel()
	runSecured(t, func(t *testing.T, n *securedNode) {
		const ann = `{"principal":"ann","roles":["observer"],"boards":["default"],"keys":["facts/*"],"ttl_ms":60000}`
		made := n.operator.call(200, "POST /v1/invitations", ann, "Idempotency-Key: ann").
			want(`{"kind":"login","principal":"ann","ttl_ms":60000,"endpoints":["` + n.operator.Addr(0) + `"]}`)
		login := n.read(made, invite.Login)
		holder := n.stranger.with("Authorization: Bearer " + login.Token)
		holder.call(200, "GET /v1/whoami", "").want(`{"principal":"ann","roles":["observer"],"boards":["default"],"keys":["facts/*"]}`)

		n.wantSecret(login,
			n.operator.call(400, "POST /v1/invitations", ann, "Idempotency-Key: ann").want(`{"code":"request_id_reused","message":"~revoke"}`),
			n.operator.call(200, "GET /v1/tokens", "").want(`{"credentials":[{"id":"`+made.text("id")+`","admits_nodes":null}]}`),
			n.stranger.call(401, "GET /v1/whoami", "", "Authorization: Bearer "+made.text("string")).
				want(`{"message":"~a login string","hint":"~raftboard login"}`))

		time.Sleep(2 * time.Minute)
		holder.call(401, "GET /v1/whoami", "")

		mapped := n.operator.call(200, "POST /v1/invitations", `{"principal":"bob","addresses":["board.test:443","[::1]:1"]}`)
		if got := n.read(mapped, invite.Login).Endpoints; !slices.Equal(got, []string{"board.test:443", "[::1]:1"}) {
			t.Errorf("the string names %v", got)
		}
	})
}

func TestAJoinStringIsListedAndRevokedAndOpensNoRoute(t *testing.T) {
	t.Parallel()
	runFounded(t, func(_ *testing.T, n *securedNode) {
		n.operator.call(200, "GET /v1/boards", "") // waits for the first leader
		n.operator.call(200, "GET /v1/cluster", "").want(`{"admits_nodes":true}`)
		made := n.operator.call(200, "POST /v1/invitations", `{"node":true}`, "Idempotency-Key: n2").want(`{"kind":"node","ttl_ms":3600000}`)
		join := n.read(made, invite.Join)
		n.wantSecret(join,
			n.operator.call(400, "POST /v1/invitations", `{"node":true}`, "Idempotency-Key: n2").want(`{"code":"request_id_reused"}`),
			n.operator.call(200, "GET /v1/tokens", "").want(`{"credentials":[{"admits_nodes":true,"roles":[],"state":"holds"}]}`),
			n.stranger.call(401, "GET /v1/whoami", "", "Authorization: Bearer "+made.text("string")).want(`{"hint":"~serve --join"}`),
			n.stranger.call(401, "GET /v1/boards", "", "Authorization: Bearer "+join.Token))
		n.operator.call(200, "DELETE /v1/tokens/"+made.text("id"), "")
		n.operator.call(200, "GET /v1/tokens", "").want(`{"credentials":[{"state":"revoked"}]}`)
	})
}

func TestOnlyAnOperatorWithoutAScopeInvites(t *testing.T) {
	t.Parallel()
	runFounded(t, func(_ *testing.T, n *securedNode) {
		holders := map[string]int{
			`"roles":["worker","orchestrator","supervisor","backup"]`: 403,
			`"roles":["operator"],"boards":["default"]`:               403,
			`"roles":["operator"],"keys":["facts/*"]`:                 403,
			`"roles":["operator"]`:                                    200,
		}
		for scope, status := range holders {
			holder := n.invite(`{"principal":"ann",` + scope + `}`)
			for _, body := range []string{`{"principal":"cy"}`, `{"principal":"cy","boards":["default"]}`, `{"node":true}`} {
				n.stranger.call(401, "POST /v1/invitations", body)
				holder.call(status, "POST /v1/invitations", body)
			}
		}
	})
}

func TestARefusedInvitationLeavesNoCredential(t *testing.T) {
	t.Parallel()
	runSecured(t, func(_ *testing.T, n *securedNode) {
		for body, field := range map[string]string{
			`{}`:                               "principal",
			`{"node":false}`:                   "principal",
			`{"principal":"ann","roles":[]}`:   "roles",
			`{"principal":"a","addresses":[]}`: "addresses",
			`{"principal":"ann","addresses":["https://n1:8972"]}`: "addresses",
			`{"principal":"ann","certificate":"ann"}`:             "certificate",
			`{"node":true,"principal":"n2"}`:                      "node",
			`{"node":true,"roles":["worker"]}`:                    "node",
			`{"node":true,"boards":["default"]}`:                  "node",
			`{"node":true,"keys":[]}`:                             "node",
		} {
			n.operator.call(400, "POST /v1/invitations", body).want(`{"field":"` + field + `"}`)
		}
		n.operator.call(409, "POST /v1/invitations", `{"node":true}`).want(`{"code":"wrong_state","hint":"~--tls-cert"}`)
		n.operator.call(200, "GET /v1/cluster", "").want(`{"admits_nodes":null}`)
		n.operator.call(200, "GET /v1/tokens", "").want(`{"credentials":[]}`)
	})
	run(t, func(_ *testing.T, c *session) {
		for _, body := range []string{`{"principal":"ann"}`, `{"node":true}`} {
			c.call(409, "POST /v1/invitations", body).want(`{"message":"~no TLS","hint":"~--init"}`)
		}
		c.call(200, "GET /v1/tokens", "").want(`{"credentials":[]}`)
	})
}

func TestAnybodyCanFetchTheAuthorityButNotItsKey(t *testing.T) {
	t.Parallel()
	fetch := func(c *session) (int, []byte) {
		resp, err := c.HTTP.Get(c.URL(0) + "/ca.crt")
		must(c.t, err)
		body, err := io.ReadAll(resp.Body)
		must(c.t, err)
		must(c.t, resp.Body.Close())
		return resp.StatusCode, body
	}
	runSecured(t, func(t *testing.T, n *securedNode) {
		if status, body := fetch(n.stranger); status != 200 || !bytes.Equal(body, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.authority})) {
			t.Errorf("status %d: %s", status, body)
		}
	})
	run(t, func(t *testing.T, c *session) {
		if status, body := fetch(c); status != 404 || !bytes.Contains(body, []byte("no TLS")) {
			t.Errorf("without TLS, status %d: %s", status, body)
		}
	})
}
