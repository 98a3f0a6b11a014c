package transport_test

import (
	"context"
	"crypto/tls"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"raftboard/client"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// passports are the certificates of a cluster in one directory: NAME.crt, NAME.key, and the
// bundle bundle.crt, which all share.
type passports struct {
	t   *testing.T
	dir string
	ttl time.Duration
}

func (p *passports) authority() *certs.Authority {
	p.t.Helper()
	a, err := certs.NewAuthority("test")
	if err != nil {
		p.t.Fatal(err)
	}
	return a
}

func (p *passports) believe(list ...*certs.Authority) {
	p.t.Helper()
	var text []byte
	for _, a := range list {
		text = append(text, a.Cert...)
	}
	if err := os.WriteFile(filepath.Join(p.dir, "bundle.crt"), text, 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *passports) issue(a *certs.Authority, r certs.Request) certs.Paths {
	p.t.Helper()
	r.TTL = p.ttl
	pair, err := a.Issue(r)
	if err != nil {
		p.t.Fatal(err)
	}
	paths, err := pair.Write(p.dir, r.Name, true)
	if err != nil {
		p.t.Fatal(err)
	}
	paths.CA = filepath.Join(p.dir, "bundle.crt")
	return paths
}

// nodes issues the certificates of n1, n2, n3, which have one address each.
func (p *passports) nodes(a *certs.Authority) (list []certs.Paths) {
	for i, host := range []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"} {
		list = append(list, p.issue(a, certs.Request{Name: "n" + string(rune('1'+i)), Hosts: []string{host}, Nodes: true}))
	}
	return list
}

func (p *passports) client(paths certs.Paths) func() (*tls.Config, error) {
	p.t.Helper()
	f, err := certs.OpenClient(paths)
	if err != nil {
		p.t.Fatal(err)
	}
	return f.Fresh("")
}

// secureCluster is three nodes with TLS, in virtual time.
func secureCluster(t *testing.T, ttl time.Duration) (*clustertest.Cluster, *passports, *certs.Authority) {
	t.Helper()
	p := &passports{t: t, dir: t.TempDir(), ttl: ttl}
	a := p.authority()
	p.believe(a)
	files := p.nodes(a)
	c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) { cfg.TLS = files[i] }})
	return c, p, a
}

// call asks a node with a connection of its own.
func call(t *testing.T, c *clustertest.Cluster, i int, secure func() (*tls.Config, error), ask func(context.Context, *grpc.ClientConn) error) error {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+c.Addr(i), grpc.WithTransportCredentials(certs.Client(secure, nil)), grpc.WithContextDialer(c.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(clustertest.As(t.Context(), "worker-1"), 5*time.Second)
	defer cancel()
	return ask(ctx, conn)
}

func askStatus(ctx context.Context, conn *grpc.ClientConn) error {
	_, err := wirepb.NewClusterClient(conn).Status(ctx, &wirepb.StatusRequest{Local: true})
	return err
}

func TestOnlyNodesAreAnsweredByThePeerServiceAndTheRaftPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, p, a := secureCluster(t, time.Hour)
		nobody := p.client(certs.Paths{CA: filepath.Join(p.dir, "bundle.crt")})
		worker := p.client(p.issue(a, certs.Request{Name: "worker-1"}))
		theirs := p.issue(p.authority(), certs.Request{Name: "n9", Hosts: []string{"n9"}, Nodes: true})

		for who, secure := range map[string]func() (*tls.Config, error){"nobody": nobody, "worker": worker} {
			if err := call(t, c, 0, secure, askStatus); err != nil {
				t.Errorf("%s on the port for clients: %v", who, err)
			}
			for name, ask := range map[string]func(context.Context, *grpc.ClientConn) error{
				"Hello": func(ctx context.Context, conn *grpc.ClientConn) error {
					_, err := wirepb.NewPeerClient(conn).Hello(ctx, &wirepb.HelloRequest{})
					return err
				},
				"Intent": func(ctx context.Context, conn *grpc.ClientConn) error {
					_, err := wirepb.NewPeerClient(conn).Intent(ctx, &wirepb.IntentRequest{})
					return err
				},
				"Join": func(ctx context.Context, conn *grpc.ClientConn) error {
					_, err := wirepb.NewPeerClient(conn).Join(ctx, &wirepb.JoinRequest{})
					return err
				},
				"Forward": func(ctx context.Context, conn *grpc.ClientConn) error {
					stream, err := wirepb.NewPeerClient(conn).Forward(ctx)
					if err == nil {
						_, err = stream.Recv()
					}
					return err
				},
			} {
				if err := call(t, c, 0, secure, ask); status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "is for nodes") {
					t.Errorf("%s says %s: %v", who, name, err)
				}
			}
		}
		if err := call(t, c, 0, p.client(theirs), askStatus); err == nil || !strings.Contains(err.Error(), "bad certificate") {
			t.Errorf("a node of another authority on the port for clients: %v", err)
		}

		for who, secure := range map[string]func() (*tls.Config, error){"nobody": nobody, "worker": worker, "theirs": p.client(theirs)} {
			conn, err := c.Dial(t.Context(), c.Members[0].Host+":8971")
			if err != nil {
				t.Fatal(err)
			}
			cfg, _ := secure()
			cfg.ServerName = c.Members[0].Host
			heard, err := io.ReadAll(tls.Client(conn, cfg))
			if len(heard) > 0 || err == nil {
				t.Errorf("%s on the Raft port: heard %q, %v", who, heard, err)
			}
			conn.Close()
		}
	})
}

func TestOneEndWithoutTLSIsToldSoOnBothSides(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &passports{t: t, dir: t.TempDir(), ttl: time.Hour}
		a := p.authority()
		p.believe(a)
		files := p.nodes(a)
		logs := make([]journal, 3)
		c := clustertest.Start(t, clustertest.Options{Later: true, Configure: func(i int, cfg *transport.Config) {
			if i < 2 { // two speak TLS, and the third does not
				cfg.TLS = files[i]
			}
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &logs[i], Level: hclog.Info})
		}})
		for i := range 3 {
			c.Restart(i)
		}
		time.Sleep(10 * time.Second)
		for i := range logs {
			if logs[i].count(certs.ErrNeedsTLS.Error()) == 0 || logs[i].count(certs.ErrNoTLS.Error()) == 0 {
				t.Errorf("node %d does not say what is wrong: %s", i+1, logs[i].text.String())
			}
		}
		secure := p.client(certs.Paths{CA: filepath.Join(p.dir, "bundle.crt")})
		if err := call(t, c, 0, nil, askStatus); err == nil || !strings.Contains(err.Error(), "this port speaks TLS") {
			t.Errorf("a client without TLS: %v", err)
		}
		if err := call(t, c, 2, secure, askStatus); err == nil || !strings.Contains(err.Error(), "this port speaks no TLS") {
			t.Errorf("a client with TLS: %v", err)
		}
		for i, secure := range map[int]func() (*tls.Config, error){0: nil, 2: secure} {
			member, err := client.Dial(client.Config{Endpoints: []string{c.Addr(i)}, As: "worker-1", TLS: secure, Dialer: c.Dial})
			if err != nil {
				t.Fatal(err)
			}
			if _, _, err := member.Board("default").List(t.Context(), "**", 10, "", client.ReadOptions{}); err == nil || !strings.Contains(err.Error(), "this port speaks") {
				t.Errorf("the client of node %d: %v", i+1, err)
			}
			member.Close()
		}
	})
}

func TestACertificateWithAnHourLeftShowsInStatusLogAndMetrics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &passports{t: t, dir: t.TempDir(), ttl: time.Hour}
		a := p.authority()
		p.believe(a)
		var said journal
		files := p.issue(a, certs.Request{Name: "n1", Hosts: []string{"127.0.1.1"}, Nodes: true})
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
			cfg.TLS, cfg.Logger = files, hclog.New(&hclog.LoggerOptions{Output: &said, Level: hclog.Info})
		}})
		warnings := func() (list []string) {
			err := call(t, c, 0, p.client(certs.Paths{CA: files.CA}), func(ctx context.Context, conn *grpc.ClientConn) error {
				s, err := wirepb.NewClusterClient(conn).Status(ctx, &wirepb.StatusRequest{Local: true})
				list = s.GetWarnings()
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			return list
		}
		if text := strings.Join(warnings(), "\n"); !strings.Contains(text, "the certificate of this node expires at") {
			t.Errorf("status warns of %q", text)
		}
		if n := said.count("the certificate of this node expires at"); n != 1 {
			t.Errorf("the log says it %d times", n)
		}
		scrape := httptest.NewRecorder()
		c.Members[0].Server.AdminHandler().ServeHTTP(scrape, httptest.NewRequest("GET", "/metrics", nil))
		if !strings.Contains(scrape.Body.String(), "\nraftboard_tls_cert_expiry_timestamp_seconds 9.4") { // the year 2000, where bubbles begin
			t.Errorf("no series of the expiry in %s", scrape.Body)
		}
		p.ttl = 30 * 24 * time.Hour
		p.issue(a, certs.Request{Name: "n1", Hosts: []string{"127.0.1.1"}, Nodes: true})
		c.Members[0].Server.Reload()
		if text := strings.Join(warnings(), "\n"); strings.Contains(text, "expires") {
			t.Errorf("after a renewal status warns of %q", text)
		}
	})
}

func TestHalfATLSSettingIsRefusedWithWhatIsMissing(t *testing.T) {
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Auth = "n1", t.TempDir(), transport.AuthOff
	cfg.TLS = certs.Paths{Cert: "n1.crt", CA: "ca.crt"}
	if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "--tls-key: it is missing") {
		t.Errorf("got %v", err)
	}
	cfg.TLS.Key = "n1.key"
	if _, err := transport.Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "--tls-cert: open n1.crt") {
		t.Errorf("got %v", err)
	}
	cfg.GRPCAddr = "10.0.0.1:8970"
	if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "is not a loopback address") {
		t.Errorf("TLS lifted the rule of --auth off: %v", err)
	}
}
