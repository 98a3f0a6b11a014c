package egress

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// secureProxy speaks TLS, wants a password, and leads tunnels for n1:8970 to node. It counts the requests that it has read.
func secureProxy(t *testing.T, node string, requests *atomic.Int32) *httptest.Server {
	gate := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("ann:sesame")) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if r.Method != http.MethodConnect || r.RequestURI != "n1:8970" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		far, err := new(net.Dialer).DialContext(r.Context(), "tcp", node)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer func() { _ = far.Close() }()
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			_, _ = io.Copy(near, far)
			_ = near.Close()
		}()
		_, _ = io.Copy(far, near)
	}))
	gate.Config.ErrorLog = log.New(io.Discard, "", 0)
	gate.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}} // a client that offered HTTP/2 would get it
	gate.StartTLS()
	t.Cleanup(gate.Close)
	return gate
}

// This runs only on Linux, because other systems may ignore SSL_CERT_FILE.
func TestAProxyThatSpeaksTLS(t *testing.T) {
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	defer node.Close()
	var requests atomic.Int32
	gate := secureProxy(t, node.Listener.Addr().String(), &requests)
	addr := gate.Listener.Addr().String()

	// A process reads its authorities only once, so no other test of this package may verify with them.
	authority := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: gate.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", authority)

	// An address on loopback gets no proxy, so the node has a name, and every other name leads to the proxy.
	d := &Dialer{network: func(ctx context.Context, to string) (net.Conn, error) {
		if to == "n1:8970" {
			return nil, syscall.EHOSTUNREACH
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}}

	t.Run("carries TLS to the node", func(t *testing.T) {
		setProxy(t, "https://ann:sesame@"+addr, "")
		client := node.Client()
		client.Transport.(*http.Transport).DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return d.Dial(ctx, "n1:8970")
		}
		sent := strings.Repeat("x", 400_000)
		answer, err := client.Post(node.URL, "text/plain", strings.NewReader(sent))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = answer.Body.Close() }()
		if got, err := io.ReadAll(answer.Body); err != nil || string(got) != sent {
			t.Errorf("%d of %d bytes came back: %v", len(got), len(sent), err)
		}
	})
	for name, tc := range map[string]struct {
		value, cause, step string
		requests           int32
	}{
		"gets no password under another name": {"https://ann:sesame@gate", "failed to verify certificate", "SSL_CERT_FILE", 0},
		"keeps its scheme in the advice":      {"https://" + addr, "407", "=https://USER:PASSWORD@", 1},
	} {
		t.Run(name, func(t *testing.T) {
			setProxy(t, tc.value, "")
			requests.Store(0)
			_, err := d.Dial(t.Context(), "n1:8970")
			if err == nil || !strings.Contains(err.Error(), tc.cause) || !strings.Contains(err.Error(), tc.step) || requests.Load() != tc.requests {
				t.Errorf("%v after %d requests, want %+v", err, requests.Load(), tc)
			}
		})
	}
}
