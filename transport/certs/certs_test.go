package certs_test

import (
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport/certs"
)

func authority(t *testing.T) *certs.Authority {
	t.Helper()
	a, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// issued writes a certificate of a, and the bundle of all who are to be believed.
func issued(t *testing.T, dir string, r certs.Request, a *certs.Authority, bundle ...*certs.Authority) certs.Paths {
	t.Helper()
	if r.TTL == 0 {
		r.TTL = time.Hour
	}
	pair, err := a.Issue(r)
	if err != nil {
		t.Fatal(err)
	}
	p, err := pair.Write(dir, r.Name, true)
	if err != nil {
		t.Fatal(err)
	}
	p.CA = filepath.Join(dir, "bundle-of-"+r.Name+".crt")
	var text []byte
	for _, b := range append(bundle, a) {
		text = append(text, b.Cert...)
	}
	replace(t, p.CA, text)
	return p
}

func replace(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func node(name string) certs.Request {
	return certs.Request{Name: name, Hosts: []string{name}, Nodes: true}
}

func openNode(t *testing.T, p certs.Paths) *certs.Files {
	t.Helper()
	f, err := certs.OpenNode(p)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// meet lets a caller and a port shake hands and exchange a word, and answers what each got.
func meet(t *testing.T, caller, port *tls.Config) (called, answered error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			done <- err
			return
		}
		defer conn.Close()
		secure := tls.Server(conn, port)
		if err = secure.Handshake(); err == nil {
			_, err = secure.Write([]byte("word"))
		}
		done <- err
	}()
	conn, err := tls.Dial("tcp", l.Addr().String(), caller)
	if err == nil {
		defer conn.Close()
		_, err = io.ReadFull(conn, make([]byte, 4)) // with TLS 1.3 a refusal comes behind the handshake
	}
	return err, <-done
}

func TestWhoIsLetInWhereAndByWhom(t *testing.T) {
	ours, theirs, dir := authority(t), authority(t), t.TempDir()
	n1 := openNode(t, issued(t, dir, node("n1"), ours))
	n2 := openNode(t, issued(t, dir, node("n2"), ours))
	stranger := openNode(t, issued(t, dir, node("n9"), theirs, ours)) // it believes us
	client, err := certs.OpenClient(issued(t, dir, certs.Request{Name: "worker-1"}, ours))
	if err != nil {
		t.Fatal(err)
	}
	nobody, err := certs.OpenClient(certs.Paths{CA: filepath.Join(dir, "bundle-of-n1.crt")})
	if err != nil {
		t.Fatal(err)
	}
	old := n2.Dialling("n1")
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	cbc, older, oldStranger := old.Clone(), old.Clone(), stranger.Dialling("n1")
	cbc.CipherSuites = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA}
	older.MinVersion, older.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	oldStranger.MinVersion, oldStranger.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	for _, c := range []struct {
		who    string
		caller *tls.Config
		port   *tls.Config
		wrong  string
	}{
		{"a node on the port for nodes", n2.Dialling("n1"), n1.NodePort(), ""},
		{"a node on the port for clients", n2.Dialling("n1"), n1.ClientPort(), ""},
		{"a client with a certificate on the port for clients", client.Dialling("n1"), n1.ClientPort(), ""},
		{"a client without a certificate on the port for clients", nobody.Dialling("n1"), n1.ClientPort(), ""},
		{"a client with a certificate on the port for nodes", client.Dialling("n1"), n1.NodePort(), "bad certificate"},
		{"a client without a certificate on the port for nodes", nobody.Dialling("n1"), n1.NodePort(), "certificate required"},
		{"another authority's node on the port for nodes", stranger.Dialling("n1"), n1.NodePort(), "bad certificate"},
		{"another authority's node on the port for clients", stranger.Dialling("n1"), n1.ClientPort(), "bad certificate"},
		{"a node that is dialled by another name", n2.Dialling("n3"), n1.NodePort(), "not n3"},
		{"a node of another authority that is dialled", n2.Dialling("n9"), stranger.NodePort(), "unknown authority"},
		{"TLS 1.2", old, n1.ClientPort(), "protocol version"},
		{"TLS 1.2 on the port for nodes", old, n1.NodePort(), "protocol version"},
		{"TLS 1.2 from a proxy", old, n1.ProxiedPort(), ""},
		{"TLS 1.2 without authenticated encryption", cbc, n1.ProxiedPort(), "handshake failure"},
		{"TLS 1.2 with another authority's certificate", oldStranger, n1.ProxiedPort(), "bad certificate"},
		{"TLS 1.1 from a proxy", older, n1.ProxiedPort(), "protocol version"},
	} {
		called, answered := meet(t, c.caller, c.port)
		if c.wrong == "" && (called != nil || answered != nil) {
			t.Errorf("%s: the caller got %v, the port %v", c.who, called, answered)
		}
		if c.wrong != "" && (called == nil || !strings.Contains(called.Error(), c.wrong) || answered == nil) {
			t.Errorf("%s: the caller got %v, want %q, and the port %v", c.who, called, c.wrong, answered)
		}
	}
}

func TestAHalfWrittenFileChangesNothingAndAWholeOneIsTakenWithinSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, dir := authority(t), t.TempDir()
		p := issued(t, dir, node("n1"), a)
		f := openNode(t, p)
		before := f.Expires()
		var told []error
		var taken int
		go f.Keep(t.Context(), func(changed bool, err error) {
			told = append(told, err)
			if changed {
				taken++
			}
		})
		pass := func() error {
			time.Sleep(certs.CheckEvery)
			synctest.Wait()
			return told[len(told)-1]
		}
		if err := pass(); err != nil || taken != 0 {
			t.Errorf("without a change %d sets were taken: %v", taken, err)
		}

		longer := node("n1")
		longer.TTL = 2 * time.Hour
		next := issued(t, t.TempDir(), longer, a)
		cert, key := read(t, next.Cert), read(t, next.Key)
		replace(t, p.Cert, cert[:len(cert)/2])
		if err := pass(); err == nil || !strings.Contains(err.Error(), "middle of a certificate") {
			t.Errorf("half a certificate: %v", err)
		}
		replace(t, p.Cert, cert)
		if err := pass(); err == nil || !strings.Contains(err.Error(), "private key does not match") {
			t.Errorf("a new certificate with the old key: %v", err)
		}
		bundle := read(t, p.CA)
		replace(t, p.CA, append(bundle, bundle[:len(bundle)/2]...))
		replace(t, p.Key, key)
		if err := pass(); err == nil || !strings.Contains(err.Error(), "middle of a certificate") {
			t.Errorf("a bundle with one and a half authorities: %v", err)
		}
		if taken != 0 || !f.Expires().Equal(before) {
			t.Error("something half was taken")
		}
		replace(t, p.CA, bundle)
		if err := pass(); err != nil || taken != 1 || !f.Expires().After(before) {
			t.Errorf("the whole set was not taken: %v, %d taken", err, taken)
		}
		other := issued(t, t.TempDir(), node("n1"), authority(t))
		replace(t, p.Cert, read(t, other.Cert))
		replace(t, p.Key, read(t, other.Key))
		if err := pass(); err == nil || taken != 1 {
			t.Errorf("a certificate that the own bundle does not know was taken: %v", err)
		}
	})
}

func TestAnExistingFileIsReplacedOnlyWhenAskedAndKeysAreTheOwners(t *testing.T) {
	a, dir := authority(t), t.TempDir()
	p, err := a.Write(dir, certs.AuthorityName, false)
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(p.Key)
	hasModes := runtime.GOOS != "windows"
	if err != nil || hasModes && info.Mode().Perm() != 0o600 {
		t.Errorf("the key has mode %v: %v", info.Mode(), err)
	}
	if _, err := authority(t).Write(dir, certs.AuthorityName, false); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
	if again, err := certs.OpenAuthority(dir); err != nil || string(again.Cert) != string(a.Cert) {
		t.Errorf("the authority is another one: %v", err)
	}
	if _, err := authority(t).Write(dir, certs.AuthorityName, true); err != nil {
		t.Error(err)
	}
}
