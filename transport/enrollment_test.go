//go:build medium || long

package transport_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
	"raftboard/transport/invite"
)

// enrolled is a cluster that was founded with Init. A member starts with the Enrollment that has its index.
type enrolled struct {
	*clustertest.Cluster
	t      *testing.T
	with   map[int]transport.Enrollment
	change func(*transport.Config)
	log    sharedLog
}

type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// foundEnrolled has three members, of which the first few run.
func foundEnrolled(t *testing.T, running int, change func(*transport.Config)) *enrolled {
	e := &enrolled{t: t, with: map[int]transport.Enrollment{0: {Init: true}}, change: change}
	e.Cluster = clustertest.Start(t, clustertest.Options{Later: true, Configure: func(i int, c *transport.Config) {
		c.Auth, c.BootstrapExpect, c.Join, c.Enrollment = transport.AuthToken, 0, nil, e.with[i]
		c.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &e.log})
		if e.change != nil {
			e.change(c)
		}
	}})
	e.Restart(0)
	if running > 1 {
		text := e.joinString(0, 0).Text
		for i := 1; i < running; i++ {
			e.mustJoin(i, text)
		}
	}
	for i := range running {
		e.awaitVoters(i, running)
	}
	return e
}

func (e *enrolled) dial(cfg client.Config) *client.Client {
	e.t.Helper()
	cfg.Dialer = e.Dial
	c, err := client.Dial(cfg)
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { _ = c.Close() })
	return c
}

// local signs in as a command on the machine of a node does.
func (e *enrolled) local(i int) *client.Client {
	e.t.Helper()
	access, err := transport.ReadLocalAccess(e.Members[i].Dir)
	if err != nil {
		e.t.Fatal(err)
	}
	files, err := certs.OpenClient(access.TLS)
	if err != nil {
		e.t.Fatal(err)
	}
	cfg := client.DefaultConfig()
	cfg.Endpoints, cfg.TLS = []string{access.Endpoint}, files.Fresh(access.ServerName)
	return e.dial(cfg)
}

// holderOf has nothing but a string.
func (e *enrolled) holderOf(text string, kind invite.Kind) *client.Client {
	e.t.Helper()
	in, err := invite.Parse(text, kind)
	if err != nil {
		e.t.Fatal(err)
	}
	bundle, err := in.Trust(e.t.Context(), e.Dial)
	if err != nil {
		e.t.Fatal(err)
	}
	path := filepath.Join(e.t.TempDir(), "ca.crt")
	if err := os.WriteFile(path, bundle, 0o600); err != nil {
		e.t.Fatal(err)
	}
	files, err := certs.OpenClient(certs.Paths{CA: path})
	if err != nil {
		e.t.Fatal(err)
	}
	cfg := client.DefaultConfig()
	cfg.Endpoints, cfg.Token, cfg.TLS = in.Endpoints, in.Token, files.Fresh("")
	return e.dial(cfg)
}

func (e *enrolled) joinString(via int, ttl time.Duration) client.Invitation {
	e.t.Helper()
	made, err := e.local(via).InviteNode(e.t.Context(), ttl)
	if err != nil {
		e.t.Fatal(err)
	}
	return made
}

func (e *enrolled) loginString(ttl time.Duration) string {
	e.t.Helper()
	made, err := e.local(0).Invite(e.t.Context(), &boardpb.Credential{Principal: "ann", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}, ttl)
	if err != nil {
		e.t.Fatal(err)
	}
	return made.Text
}

func (e *enrolled) join(i int, text string) error {
	e.with[i] = transport.Enrollment{JoinString: text}
	return e.TryRestart(i)
}

func (e *enrolled) mustJoin(i int, text string) {
	e.t.Helper()
	if err := e.join(i, text); err != nil {
		e.t.Fatal(err)
	}
}

func (e *enrolled) awaitVoters(at, want int) {
	e.t.Helper()
	e.Eventually(fmt.Sprintf("node %d is ready and knows %d voters", at, want), func() bool {
		s := e.Running(at)
		return s.Ready() == nil && len(s.Node().Status().Voters) == want && len(s.Node().Status().Nonvoters) == 0
	})
}

func (e *enrolled) file(i int, name string) string {
	return filepath.Join(e.Members[i].Dir, "tls", name)
}

func (e *enrolled) read(i int, name string) []byte {
	e.t.Helper()
	text, err := os.ReadFile(e.file(i, name))
	if err != nil {
		e.t.Fatal(err)
	}
	return text
}

func (e *enrolled) write(i int, name string, text []byte) {
	e.t.Helper()
	if err := os.WriteFile(e.file(i, name), text, 0o600); err != nil {
		e.t.Fatal(err)
	}
}

func (e *enrolled) warnings(at int) string {
	e.t.Helper()
	status, err := e.local(at).Cluster().Status(e.t.Context(), false)
	if err != nil {
		e.t.Fatal(err)
	}
	return strings.Join(status.Warnings, "\n")
}

func refusedWith(t *testing.T, err error, want string) {
	t.Helper()
	text := fmt.Sprint(err)
	if config, is := errors.AsType[*transport.ConfigError](err); is {
		text += "; " + config.Hint
	}
	if err == nil || !strings.Contains(text, want) {
		t.Fatalf("got %s, want a refusal with %q", text, want)
	}
}

func TestNodesJoinWithAStringAndAnyOfThemAdmitsTheFirstAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		ann := e.holderOf(e.loginString(0), invite.Login)
		if _, err := ann.Board("default").Append(t.Context(), "facts/a", []byte(`1`), client.AppendOptions{}); err != nil {
			t.Fatal(err)
		}
		if bytes.Equal(e.read(0, "node.key"), e.read(1, "node.key")) {
			t.Error("two nodes have one key")
		}

		lost := e.Running(0).NodeID()
		e.Kill(0)
		e.Wipe(0)
		e.Leader()
		text := e.joinString(2, 0).Text
		e.mustJoin(0, text)
		e.awaitVoters(0, 3)
		if voters := e.Running(0).Node().Status().Voters; strings.Contains(fmt.Sprint(voters), lost) {
			t.Errorf("the wiped node %s still votes: %v", lost, voters)
		}
		if keys := e.Running(0).Node().View().Board("default").Head().Keys; keys != 1 {
			t.Errorf("the replacement has %d keys, want 1", keys)
		}

		var backup bytes.Buffer
		if _, _, err := e.local(1).Cluster().Snapshot(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		in, _ := invite.Parse(text, invite.Join)
		_, secret, _ := transport.SplitToken(in.Token)
		key := strings.Split(string(e.read(1, "ca.key")), "\n")[2]
		for what, leaked := range map[string]string{"the string": text[10:60], "its secret": secret, "the authority's key": key} {
			if strings.Contains(e.log.String(), leaked) || strings.Contains(backup.String(), leaked) {
				t.Errorf("the log or a backup holds %s", what)
			}
		}
	})
}

func TestLaterStartsIgnoreInitAndAnExpiredString(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		authority := e.read(0, "ca.crt")
		e.Kill(0, 1, 2)
		time.Sleep(400 * 24 * time.Hour) // every certificate has expired too
		delete(e.with, 2)
		for i := range 3 {
			e.Restart(i)
		}
		for i := range 3 {
			e.awaitVoters(i, 3)
		}
		if !bytes.Equal(authority, e.read(0, "ca.crt")) {
			t.Error("the second start made another authority")
		}
		// Board time stood still meanwhile, and the string is dead nevertheless.
		if _, err := e.NewMember("n4"); err != nil {
			t.Fatal(err)
		}
		refusedWith(t, e.join(3, e.with[1].JoinString), "has expired")
	})
}

func TestAJoinIsRefusedWithItsCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		good, short, revoked := e.joinString(0, 0), e.joinString(0, time.Minute), e.joinString(0, 0)
		if err := e.local(0).RevokeCredential(t.Context(), revoked.ID); err != nil {
			t.Fatal(err)
		}
		time.Sleep(61 * time.Second)
		forge := func(change func(*invite.Invitation)) string {
			in, _ := invite.Parse(good.Text, invite.Join)
			change(&in)
			return in.Encode()
		}
		login := e.loginString(0)
		token, _ := invite.Parse(login, invite.Login)
		for _, c := range []struct{ text, want string }{
			{short.Text, short.ID + " has expired"},
			{revoked.Text, revoked.ID + " was revoked"},
			{good.Text[:len(good.Text)-9], "cut short"},
			{login, "this is a login string"},
			{forge(func(in *invite.Invitation) { in.Token += "X" }), "does not know this join string"},
			{forge(func(in *invite.Invitation) { in.Token = token.Token }), "does not know this join string"},
			{forge(func(in *invite.Invitation) { in.Pin[0]++ }), "no secret was sent"},
			{forge(func(in *invite.Invitation) { in.Endpoints = []string{e.Addr(2)} }), transport.ErrClusterUnreachable.Error()},
		} {
			refusedWith(t, e.join(1, c.text), c.want)
			if transport.Enrolled(e.Members[1].Dir) {
				t.Fatalf("a node got the authority's key in spite of %q", c.want)
			}
		}

		e.Members[1].Name = "n1"
		refusedWith(t, e.join(1, good.Text), "which is running; start this node with another --node-name")
		e.Members[1].Name = "second"
		e.mustJoin(1, good.Text)
		e.awaitVoters(1, 2)

		e.with[2] = transport.Enrollment{Init: true} // by mistake
		e.Restart(2)
		e.awaitVoters(2, 1)
		e.Kill(2)
		refusedWith(t, e.join(2, good.Text), "the join string is of another one")
	})
}

func TestANameAtAnotherAddressIsFreedOnlyByAnOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		e.Kill(0)
		e.Leader()
		if _, err := e.NewMember("n1"); err != nil {
			t.Fatal(err)
		}
		text := e.joinString(1, 0).Text
		refusedWith(t, e.join(3, text), "raftboard node remove n1")
		if _, err := e.local(1).Cluster().Remove(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		e.mustJoin(3, text)
		e.awaitVoters(3, 3)
	})
}

func TestANodeThatIsCutOffDoesNotHonourARevokedString(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		made, err := e.local(0).InviteNode(t.Context(), 0, e.Addr(2))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		e.Isolate(2)
		if err := e.local(e.Leader(2)).RevokeCredential(t.Context(), made.ID); err != nil {
			t.Fatal(err)
		}
		if _, err := e.NewMember("n4"); err != nil {
			t.Fatal(err)
		}
		refusedWith(t, e.join(3, made.Text), "no majority confirms the join string")
	})
}

func TestTheSecretOfAJoinStringOpensNothingElse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		holder := e.holderOf(e.joinString(0, 0).Text, invite.Join)
		_, read := holder.Boards(t.Context())
		_, status := holder.Cluster().Status(t.Context(), true)
		_, more := holder.InviteNode(t.Context(), 0)
		for _, err := range []error{read, status, more} {
			refusedWith(t, err, "only lets nodes join")
		}
		if _, err := e.holderOf(e.loginString(0), invite.Login).InviteNode(t.Context(), 0); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("a worker invites a node: %v", err)
		}
		scoped, err := e.local(0).Invite(t.Context(), &boardpb.Credential{Principal: "bo", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}, Boards: []string{"default"}}, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := e.holderOf(scoped.Text, invite.Login).InviteNode(t.Context(), 0); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("the operator of one board invites a node: %v", err)
		}
		for want, c := range map[string]*boardpb.Credential{
			"must expire": {Principal: "join", AdmitsNodes: true},
			"no roles":    {Principal: "join", AdmitsNodes: true, Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}},
		} {
			_, _, err := e.local(0).CreateCredential(t.Context(), c, 0)
			refusedWith(t, err, want)
		}
	})
}

func TestATokenExpiresOnAnIdleCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		ann := e.holderOf(e.loginString(90*time.Second), invite.Login)
		time.Sleep(89 * time.Second)
		if _, err := ann.Boards(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if _, err := ann.Boards(t.Context()); !errors.Is(err, client.ErrUnauthenticated) {
			t.Errorf("the token reads after its end: %v", err)
		}
		applied := e.Running(0).Node().View().Applied()
		if time.Sleep(3 * time.Minute); e.Running(0).Node().View().Applied() != applied {
			t.Error("the log still grows, though no credential has an end ahead")
		}
	})
}

// handshake connects anew, and returns the certificate that a node shows.
func (e *enrolled) handshake(ctx context.Context, i int, trusted []byte) (*tls.ConnectionState, error) {
	path := filepath.Join(e.Members[i].Dir, "trusted.crt")
	if err := os.WriteFile(path, trusted, 0o600); err != nil {
		return nil, err
	}
	files, err := certs.OpenClient(certs.Paths{CA: path})
	if err != nil {
		return nil, err
	}
	conn, err := e.Dial(ctx, e.Addr(i))
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	config := files.Dialling(e.Members[i].Host)
	config.NextProtos = []string{"h2"}
	secure := tls.Client(conn, config)
	err = secure.HandshakeContext(ctx)
	return new(secure.ConnectionState()), err
}

func TestACertificateOfOneMinuteIsAlwaysValid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, func(c *transport.Config) { c.Enrollment.CertTTL = time.Minute })
		serials := map[string]bool{}
		for range 60 {
			time.Sleep(3 * time.Second)
			state, err := e.handshake(t.Context(), 0, e.read(0, "ca.crt"))
			if err != nil {
				t.Fatal(err)
			}
			if left := time.Until(state.PeerCertificates[0].NotAfter); left < 20*time.Second {
				t.Fatalf("the certificate in use has %v left", left)
			}
			serials[state.PeerCertificates[0].SerialNumber.String()] = true
		}
		if len(serials) < 5 || len(serials) > 8 {
			t.Errorf("%d certificates in three minutes, want one for every half minute", len(serials))
		}
		if warnings := e.warnings(0); strings.Contains(warnings, "certificate") {
			t.Errorf("status warns: %s", warnings)
		}
	})
}

func TestTheAuthorityIsReplacedFileByFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		next, err := certs.NewAuthority("next")
		if err != nil {
			t.Fatal(err)
		}
		e.write(1, "ca.key", next.Key) // too early
		time.Sleep(2 * certs.CheckEvery)
		if warnings := e.warnings(0); !strings.Contains(warnings, "node n2 cannot renew its certificate") {
			t.Errorf("status of another node says %q", warnings)
		}
		for _, name := range []string{"ca.crt", "ca.key"} {
			for _, i := range []int{0, 2, 1} {
				if name == "ca.crt" {
					e.write(i, name, append(e.read(i, name), next.Cert...))
				} else {
					e.write(i, name, next.Key)
				}
			}
			time.Sleep(2 * certs.CheckEvery)
		}
		for i := range 3 {
			if _, err := e.handshake(t.Context(), i, next.Cert); err != nil {
				t.Errorf("node %d: %v", i, err)
			}
			e.write(i, "ca.crt", next.Cert)
			e.Kill(i)
			e.Restart(i) // with the string of the old authority
			e.awaitVoters(i, 3)
		}
		if warnings := e.warnings(0); warnings != "" {
			t.Errorf("status warns: %s", warnings)
		}
		e.holderOf(e.loginString(0), invite.Login)
	})
}

func TestACertificateIsValidWhereTheClockIsWeeksBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		own, _ := certs.Parse(e.read(0, "node.crt"))
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM(e.read(0, "ca.crt"))
		if _, err := own[0].Verify(x509.VerifyOptions{Roots: trusted, CurrentTime: time.Now().AddDate(0, 0, -29)}); err != nil {
			t.Error(err)
		}
	})
}

func TestAMemberStartsWithoutTheAuthoritysKeyOrItsBackupDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		e.Kill(0)
		if err := os.Remove(e.file(0, "ca.key")); err != nil {
			t.Fatal(err)
		}
		e.change = func(c *transport.Config) {
			c.Backups = transport.Backups{Every: time.Hour, Keep: 1, Dir: filepath.Join(e.file(0, "ca.crt"), "backups")}
		}
		for _, init := range []bool{true, false} {
			e.with[0] = transport.Enrollment{Init: init}
			e.Restart(0)
			e.awaitVoters(0, 1)
			time.Sleep(10 * time.Second)
			if warnings := e.warnings(0); !strings.Contains(warnings, "cannot renew") || !strings.Contains(warnings, "--backup-dir") {
				t.Errorf("status warns only: %s", warnings)
			}
			e.Kill(0)
		}
	})
}

func TestANodeThatWasReplacedSaysSoWhenItReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 3, nil)
		text, third := e.with[2].JoinString, e.Members[2]
		dir, disk := third.Dir, third.Disk
		e.Kill(2)
		e.Wipe(2) // as when its volume is not mounted
		e.mustJoin(2, text)
		e.awaitVoters(2, 3)
		e.Kill(2)
		third.Dir, third.Disk = dir, disk
		e.Restart(2)
		refusedWith(t, e.Died(2), "another node has replaced this one")
	})
}

func TestOfTwoNodesThatJoinUnderOneNameOneIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		text := e.joinString(0, 0).Text
		e.Members[2].Name = e.Members[1].Name
		e.mustJoin(2, text)
		e.Kill(2) // it has the key, and has not asked to be a member yet
		e.mustJoin(1, text)
		e.awaitVoters(1, 2)
		e.Restart(2)
		refusedWith(t, e.Died(2), "the name n2 is held")
	})
}

func TestStatusNamesABlockedRaftPortAndASecondCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := foundEnrolled(t, 1, nil)
		// A port forwarder that leads nowhere takes connections, so the node is admitted.
		if _, err := e.Net.Listen(e.Members[1].Host + ":1"); err != nil {
			t.Fatal(err)
		}
		e.change = func(c *transport.Config) { c.AdvertiseRaft = e.Members[1].Host + ":1" }
		e.mustJoin(1, e.joinString(0, 0).Text)
		time.Sleep(15 * time.Second)
		if warnings := e.warnings(0); !strings.Contains(warnings, "can reach its Raft port, "+e.Members[1].Host+":1") {
			t.Errorf("status warns only: %s", warnings)
		}

		e.Kill(1)
		e.Wipe(1)
		e.with[1] = transport.Enrollment{Init: true}
		e.Restart(1)
		time.Sleep(5 * time.Second)
		status, err := e.local(0).Cluster().Status(t.Context(), false)
		if err != nil || !strings.Contains(status.Nodes[1].Note, "founded another cluster") {
			t.Errorf("status says %v, %v", status.GetNodes(), err)
		}
	})
}
