//go:build deploy

package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
)

// patience is long enough for a loaded machine.
const patience = time.Minute

// site is a cluster, and a certificate for its proxies from another authority, which stands for a public one.
type site struct {
	*localcluster.Cluster
	binary, token string
	publicCA      string
	public        certs.Paths
	web           *http.Client
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startSite(t *testing.T) *site {
	s, dir := &site{binary: os.Getenv("RAFTBOARD_BIN")}, t.TempDir()
	if s.binary == "" || os.Getenv("TEST_PYTHON") == "" {
		t.Fatal("run this test with tools/deploy.sh test")
	}
	var err error
	s.Cluster, err = localcluster.Start(t.Context(), localcluster.Options{Binary: s.binary, Dir: dir, Nodes: 3, TLS: true, Auth: "token",
		HTTP: true, Flags: []string{"--http-host", "localhost", "--attachments", t.TempDir()}})
	t.Cleanup(s.Close)
	check(t, err)
	check(t, s.AwaitLevel(t.Context()))
	roles := []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_WORKER}
	_, s.token, err = s.Client.CreateCredential(t.Context(), &boardpb.Credential{Principal: "ann", Roles: roles}, time.Hour)
	check(t, err)

	authority, err := certs.NewAuthority("public")
	check(t, err)
	written, err := authority.Write(dir, "public-ca", false)
	check(t, err)
	s.publicCA = written.Cert
	pair, err := authority.Issue(certs.Request{Name: "web", Hosts: []string{"localhost"}, Nodes: true, TTL: time.Hour})
	check(t, err)
	s.public, err = pair.Write(dir, "public", false)
	check(t, err)
	trust, err := certs.OpenClient(certs.Paths{CA: s.publicCA})
	check(t, err)
	s.web = &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trust.Dialling("").RootCAs}}}
	return s
}

// nginx is a running proxy.
type nginx struct {
	*site
	dir, origin, prefix, grpc string
	process                   *os.Process
}

func (n *nginx) url() string { return n.origin + n.prefix }

// example runs deploy/nginx/raftboard.conf with what its first lines tell a user to replace, after the edits.
func (s *site) example(t *testing.T, edits ...string) *nginx {
	text, err := os.ReadFile("../../../deploy/nginx/raftboard.conf")
	check(t, err)
	ports, releasePorts, err := localcluster.ReservePorts(1)
	t.Cleanup(releasePorts)
	check(t, err)
	edits = append(edits, "board.example.com", "localhost", "listen 443", fmt.Sprint("listen 127.0.0.1:", ports[0]),
		"/etc/nginx/raftboard/public.crt", s.public.Cert, "/etc/nginx/raftboard/public.key", s.public.Key, "/etc/nginx/raftboard/ca.crt", s.CACert)
	for i, node := range s.Nodes {
		edits = append(edits, fmt.Sprintf("10.0.0.%d:8970", i+1), node.GRPC, fmt.Sprintf("10.0.0.%d:8972", i+1), node.HTTP)
	}
	n := &nginx{site: s, origin: fmt.Sprint("https://localhost:", ports[0]), grpc: fmt.Sprint("localhost:", ports[0])}
	n.run(t, strings.NewReplacer(edits...).Replace(string(text)))
	return n
}

// plain runs nginx with its defaults, except that their 60 seconds are two.
func (s *site) plain(t *testing.T) *nginx {
	ports, releasePorts, err := localcluster.ReservePorts(2)
	t.Cleanup(releasePorts)
	check(t, err)
	n := &nginx{site: s, origin: fmt.Sprint("http://localhost:", ports[0]), prefix: "/board", grpc: fmt.Sprint("localhost:", ports[1])}
	n.run(t, fmt.Sprintf(`
		proxy_read_timeout 2s; grpc_read_timeout 2s; client_body_timeout 2s;
		upstream nodes { server %s; }
		server { listen 127.0.0.1:%d; location /board/ { proxy_pass https://nodes/; } }
		server {
			listen 127.0.0.1:%d ssl http2; ssl_protocols TLSv1.2 TLSv1.3; ssl_certificate %s; ssl_certificate_key %s;
			location / { grpc_pass grpcs://%s; }
		}`, s.Nodes[0].HTTP, ports[0], ports[1], s.public.Cert, s.public.Key, s.Nodes[0].GRPC))
	return n
}

func (n *nginx) run(t *testing.T, servers string) {
	n.dir = t.TempDir()
	check(t, os.WriteFile(filepath.Join(n.dir, "nginx.conf"), []byte(`daemon off; user root; pid pid; error_log error.log info; events {}
		http { access_log off; client_body_temp_path a; proxy_temp_path b; fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
		`+servers+"}"), 0o600))
	cmd := exec.Command("nginx", "-p", n.dir, "-c", "nginx.conf")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	check(t, cmd.Start())
	n.process = cmd.Process
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(n.log())
		}
	})
	n.await(t, "nginx did not listen", func() bool {
		conn, err := net.Dial("tcp", n.grpc)
		return err == nil && conn.Close() == nil
	})
}

func (n *nginx) log() string {
	text, err := os.ReadFile(filepath.Join(n.dir, "error.log"))
	return cmp.Or(string(text), fmt.Sprint(err))
}

func (s *site) await(t *testing.T, otherwise string, done func() bool) {
	t.Helper()
	check(t, s.Await(t.Context(), patience, otherwise, done))
}
