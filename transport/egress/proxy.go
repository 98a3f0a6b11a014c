package egress

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

const maxAnswerBytes = 16 << 10

var (
	errBadURL  = errors.New("the value is not an http:// or https:// URL")
	errNotHTTP = errors.New("its answer is not HTTP")
)

// Variables lists the environment variables that a Dialer reads.
func Variables() []string { return []string{"HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"} }

type proxy struct {
	variable    string
	addr        string // empty if the variable cannot be used
	secure      bool
	credentials string
}

// proxyFor returns nil if addr may only be reached directly.
func proxyFor(addr string) *proxy {
	variable := "HTTPS_PROXY"
	if os.Getenv(variable) == "" {
		variable = "https_proxy"
	}
	value := strings.TrimSpace(os.Getenv(variable))
	host, _, _ := net.SplitHostPort(addr)
	if value == "" || host == "" || net.ParseIP(host).IsUnspecified() {
		return nil
	}
	// The library gets a dummy proxy, and only decides whether NO_PROXY or a loopback address rules the proxy out. It does not
	// parse the real value, because it would silently ignore a malformed one.
	rules := httpproxy.Config{HTTPSProxy: "proxy", NoProxy: "localhost," + cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy"))}
	if applies, _ := rules.ProxyFunc()(&url.URL{Scheme: "https", Host: addr}); applies == nil {
		return nil
	}
	return parseProxy(variable, value)
}

// parseProxy cuts the credentials off first, so that no part of a password with a bare / or # is taken for the host and printed.
func parseProxy(variable, value string) *proxy {
	scheme, rest, found := strings.Cut(value, "://")
	if !found {
		scheme, rest = "http", value
	}
	p := &proxy{variable: variable, secure: strings.EqualFold(scheme, "https")}
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		user, password, _ := strings.Cut(rest[:at], ":")
		p.credentials, rest = user+":"+password, rest[at+1:]
		if decoded, err := url.PathUnescape(p.credentials); err == nil {
			p.credentials = decoded
		}
	}
	port := map[string]string{"http": "80", "https": "443"}[strings.ToLower(scheme)]
	if u, err := url.Parse("//" + rest); err == nil && port != "" && u.Hostname() != "" {
		p.addr = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
	}
	return p
}

// tunnel asks the proxy for a connection to addr. The proxy resolves the name.
func (p *proxy) tunnel(ctx context.Context, addr string, open func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	if p.addr == "" {
		return nil, errBadURL
	}
	raw, err := open(ctx, p.addr)
	if err != nil {
		return nil, err
	}
	conn := raw
	if p.secure {
		host, _, _ := net.SplitHostPort(p.addr)
		conn = tls.Client(raw, &tls.Config{ServerName: host})
	}
	request := http.Request{Method: http.MethodConnect, URL: &url.URL{Host: addr}, Header: http.Header{"User-Agent": {"raftboard"}}}
	if p.credentials != "" {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(p.credentials)))
	}
	// The end of ctx closes the connection. keep cancels that, and returns false if it is too late.
	keep := context.AfterFunc(ctx, func() { _ = raw.Close() })
	if err = request.Write(conn); err == nil {
		err = readAnswer(conn)
	}
	if !keep() {
		return nil, ctx.Err()
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// readAnswer reads single bytes, because a buffer could swallow the first bytes of the node.
func readAnswer(conn io.Reader) error {
	var head []byte
	var next [1]byte
	for !bytes.HasSuffix(head, []byte("\n\r\n")) && !bytes.HasSuffix(head, []byte("\n\n")) {
		if _, err := io.ReadFull(conn, next[:]); err != nil {
			return err
		}
		head = append(head, next[0])
		if head[0] != 'H' || len(head) > maxAnswerBytes {
			return errNotHTTP
		}
	}
	var minor, status int
	if _, err := fmt.Sscanf(string(head), "HTTP/1.%d %d", &minor, &status); err != nil {
		return errNotHTTP
	}
	if status/100 != 2 {
		return refusal(status)
	}
	return nil
}
