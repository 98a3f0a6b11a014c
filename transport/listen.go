package transport

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"raftboard/internal/platform"
	"raftboard/transport/certs"
	"raftboard/transport/internal/wire"
)

const (
	acceptPause = 50 * time.Millisecond
	// debianHostIP is where Debian's /etc/hosts puts the machine's own names.
	debianHostIP = "127.0.1.1"
)

// openWire reads the certificates, if there are to be any.
func openWire(cfg *Config) (*wire.Wire, error) {
	if cfg.TLS == (certs.Paths{}) {
		return wire.New(cfg.Network.Dial, nil, cfg.Logger), nil
	}
	files, err := certs.OpenNode(cfg.TLS)
	if errors.Is(err, fs.ErrPermission) {
		return nil, &ConfigError{Setting: "tls-cert", Problem: err.Error(),
			Hint: fmt.Sprintf("the node's user must be able to read the files and enter their directory; run as root: chown %d %q %q %q",
				os.Geteuid(), cfg.TLS.Cert, cfg.TLS.Key, cfg.TLS.CA)}
	} else if err != nil {
		return nil, &ConfigError{Setting: "tls-cert", Problem: err.Error(),
			Hint: "raftboard cert show FILE says what a certificate is good for, raftboard cert issue makes one"}
	}
	return wire.New(cfg.Network.Dial, files, cfg.Logger), nil
}

// openPort listens on the address that a flag gives.
func (s *Server) openPort(flag, addr string) (net.Listener, error) {
	listener, err := s.cfg.Network.Listen(addr)
	host, port, _ := net.SplitHostPort(addr)
	if err == nil && !wire.Loopback(host) {
		// The host does not look like loopback, but may have resolved to it.
		switch bound, _, _ := net.SplitHostPort(listener.Addr().String()); {
		case !wire.Loopback(bound): // other machines can reach the port, as intended
		// The machine's own name has resolved to loopback, so listen on all interfaces instead. That is safe: Validate took the
		// host for a network address, so authentication is on, or the operator has waived it. The admin port is the exception,
		// because it has no authentication.
		case flag != "admin-addr" && (bound == debianHostIP || isMachineName(host)):
			s.cfg.Logger.Info("listening on all interfaces, because this machine resolves its own name to loopback", flag, addr, "resolved", bound)
			if err = listener.Close(); err == nil {
				listener, err = s.cfg.Network.Listen(":" + port)
			}
		default:
			s.cfg.Logger.Warn("other machines cannot reach this port, because its name resolves to loopback", flag, addr,
				"hint", fmt.Sprintf("--%s :%s listens on all interfaces", flag, port))
		}
	}
	if err != nil {
		hint := "is another raftboard running? give a free address with --" + flag
		if errors.As(err, new(*net.DNSError)) || platform.IsErrno(err, syscall.EADDRNOTAVAIL) {
			hint = fmt.Sprintf("this machine has no such address now; listen on all interfaces with --%s :%s --advertise %s", flag, port, host)
		}
		return nil, &ConfigError{Setting: flag, Problem: fmt.Sprintf("cannot listen on %s: %v", addr, err), Hint: hint}
	}
	return &retryListener{Listener: listener, server: s, flag: flag, closed: make(chan struct{}), logged: rate.Sometimes{Interval: time.Minute}}, nil
}

// isMachineName reports whether host is this machine's host name, with or without a domain.
func isMachineName(host string) bool {
	own, _ := os.Hostname()
	own, _, _ = strings.Cut(own, ".")
	host, _, _ = strings.Cut(host, ".")
	return strings.EqualFold(host, own) && !strings.EqualFold(host, "localhost")
}

// retryListener retries Accept after temporary errors, such as ENOBUFS, at which gRPC and net/http would stop serving for good.
// If the socket itself is gone, it stops the node, which would otherwise call itself ready behind a dead port.
type retryListener struct {
	net.Listener
	server  *Server
	flag    string
	logged  rate.Sometimes
	closing sync.Once
	closed  chan struct{}
}

func (l *retryListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err == nil {
			return conn, nil
		}
		select {
		case <-l.closed:
			return nil, err
		case <-time.After(acceptPause):
		}
		if errors.Is(err, net.ErrClosed) || platform.IsErrno(err, syscall.EINVAL, syscall.EBADF) {
			l.server.portFailed(l.flag, err)
			return nil, err
		}
		l.logged.Do(func() {
			l.server.cfg.Logger.Warn("cannot accept a connection; trying again", l.flag, l.Addr().String(), "error", err)
		})
	}
}

func (l *retryListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// portFailed makes Wait stop the node.
func (s *Server) portFailed(flag string, err error) {
	select {
	case s.failure <- fmt.Errorf("the port of --%s stopped serving: %w; start the node again", flag, err):
	default: // the first failure counts
	}
}
