package egress

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"raftboard/internal/platform"
)

// refusal is the status that a proxy answered. Its own words are left out, because they may repeat the credentials.
type refusal int

func (r refusal) Error() string {
	return strings.TrimSpace(fmt.Sprintf("it answered %d %s", int(r), http.StatusText(int(r))))
}

// Error says why an address was reached neither directly nor through the proxy.
type Error struct {
	proxy          *proxy
	addr           string
	direct, tunnel error
}

func (e *Error) Error() string { return e.Cause() + " (" + e.nextStep() + ")" }

// Unwrap returns the failure of the direct connection.
func (e *Error) Unwrap() error { return e.direct }

// Cause is the message without the next step.
func (e *Error) Cause() string {
	return fmt.Sprintf("%s of %s failed (%s), and so did a direct connection (%s)",
		strings.TrimSpace("the proxy "+e.proxy.addr), e.proxy.variable, brief(e.tunnel), brief(e.direct))
}

// nextStep tells a person what to do.
func (e *Error) nextStep() string {
	var step string
	scheme, form := "http", "http://HOST:PORT"
	if e.proxy.secure {
		scheme, form = "https", "https://HOST:PORT only if it speaks TLS"
	}
	switch status, answered := errors.AsType[refusal](e.tunnel); {
	case errors.As(e.tunnel, new(*tls.CertificateVerificationError)):
		step = "check that the proxy's certificate is valid for the host in " + e.proxy.variable +
			", and that the system or SSL_CERT_FILE has its authority"
	case !answered:
		step = "check that the proxy runs, and that " + e.proxy.variable + " names it as " + form
	case status == http.StatusProxyAuthRequired, status == http.StatusUnauthorized:
		step = "give the proxy's user and password, as in " + e.proxy.variable + "=" + scheme + "://USER:PASSWORD@HOST:PORT"
	case status >= http.StatusInternalServerError:
		return "check that the nodes run, and that the proxy can resolve and reach " + e.addr
	default:
		step = "have the proxy allow CONNECT to " + e.addr + "; many proxies allow only port 443"
	}
	if platform.IsErrno(e.direct, syscall.ECONNREFUSED) {
		return "if this machine needs no proxy to reach the nodes, check that they run; otherwise " + step
	}
	return step
}

// Advice returns the next step if the way out of this machine explains why no node was reached, and otherwise "".
// It takes one cause for each node.
func Advice(causes []error) string {
	if proxied, is := errors.AsType[*Error](errors.Join(causes...)); is {
		return proxied.nextStep()
	}
	hasRoute := func(err error) bool { return !platform.IsErrno(err, syscall.ENETUNREACH) }
	if len(causes) == 0 || slices.ContainsFunc(causes, hasRoute) {
		return ""
	}
	return "this machine has no route to the nodes: check its network, or set HTTPS_PROXY=http://HOST:PORT if it needs a proxy"
}

func brief(err error) string {
	if failed, is := errors.AsType[net.Error](err); is && failed.Timeout() {
		return "no answer"
	}
	if errors.Is(err, io.EOF) {
		return "it closed the connection"
	}
	if errors.As(err, new(*net.DNSError)) {
		return "the name does not resolve"
	}
	if op, is := errors.AsType[*net.OpError](err); is {
		err = op.Err
	}
	return strings.TrimPrefix(err.Error(), "connect: ")
}
