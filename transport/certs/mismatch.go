package certs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"syscall"
)

// What both ends are told where one speaks TLS and the other does not.
var (
	ErrNeedsTLS = errors.New("this port speaks TLS and its caller does not: give a client --cacert, and a node --tls-cert, --tls-key and --tls-ca")
	ErrNoTLS    = errors.New("this port speaks no TLS and its caller does: start its node with --tls-cert, --tls-key and --tls-ca, or call it without TLS")
)

// ErrNoGRPC is what a caller is told at a port that speaks TLS and nothing of gRPC's, as that of Raft.
var ErrNoGRPC = errors.New("this port speaks TLS and no gRPC")

// ErrHTTPPort is what a caller is told at a port that answers in plain HTTP.
var ErrHTTPPort = errors.New("this is an HTTP port, not the gRPC port (8970 by default)")

// TLS says by the first byte what a message is. Neither HTTP/2 nor the hello of the Raft port
// begins like that.
const (
	tlsAlert     = 21
	tlsHandshake = 22
)

// opening is a connection whose first bytes are looked at when they arrive, whoever reads them.
type opening struct {
	net.Conn
	secure bool        // this end speaks TLS
	accept bool        // the other end called
	failed func(error) // hears why the first read failed, if that tells something; may be nil
	begun  bool
}

// Look returns a connection that fails with ErrNeedsTLS or ErrNoTLS when the other end does not
// speak as this one does. Secure says that this end speaks TLS, accept that it was called.
func Look(conn net.Conn, secure, accept bool) net.Conn {
	return &opening{Conn: conn, secure: secure, accept: accept}
}

func (o *opening) Read(b []byte) (int, error) {
	n, err := o.Conn.Read(b)
	if o.begun || n == 0 && err == nil {
		return n, err
	}
	o.begun = true
	if n > 0 {
		if wrong := o.judge(b[0]); wrong != nil {
			n, err = 0, wrong
		} else if !o.accept && bytes.HasPrefix(b[:n], []byte("HTTP/1.")) {
			n, err = 0, ErrHTTPPort
		}
	}
	if o.failed != nil && tells(err) {
		o.failed(err)
	}
	return n, err
}

// tells says whether an error is about how the two ends speak. One that went away or is silent is
// not: probes of a port do that all day.
func tells(err error) bool {
	for _, gone := range []error{nil, io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, net.ErrClosed, context.Canceled} {
		if errors.Is(err, gone) {
			return false
		}
	}
	var broken syscall.Errno
	var late net.Error
	return !errors.As(err, &broken) && !(errors.As(err, &late) && late.Timeout())
}

// judge compares how the other end speaks to how this one does. A caller is answered in its own
// way of speaking, or in none that it could take for an answer, so that it finds out too.
func (o *opening) judge(first byte) error {
	spoken := first == tlsAlert || first == tlsHandshake
	switch {
	case spoken == o.secure:
		return nil
	case o.accept && o.secure:
		_, _ = o.Write([]byte{tlsAlert, 3, 3, 0, 2, 2, 10}) // fatal: unexpected message
	case o.accept:
		_, _ = o.Write([]byte("no TLS here\n"))
	}
	if o.secure == o.accept {
		return ErrNeedsTLS
	}
	return ErrNoTLS
}
