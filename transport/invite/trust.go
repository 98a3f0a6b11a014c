package invite

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"raftboard/transport/certs"
	"raftboard/transport/egress"
	wirepb "raftboard/transport/pb"
)

// The two ways in which Trust fails. Waiting can mend only the first.
var (
	ErrUnreachable  = errors.New("no node of the cluster can be reached")
	ErrOtherCluster = errors.New("the cluster could not be verified, so no secret was sent")
)

const (
	answerWithin   = 10 * time.Second // for two new connections in a row, over a long link that loses packets
	maxAnswerBytes = 1 << 20
)

// Dialer opens a connection. Every function but Call takes nil for the dialer that clients use,
// which may go through a proxy.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

func (d Dialer) orOfClient() Dialer {
	// The direct connection gets a long head start. There is no second try, so a proxy that intercepts TLS must not win the race
	// against a far node.
	if d == nil {
		return (&egress.Dialer{HeadStart: egress.LongHeadStart}).Dial
	}
	return d
}

// Trust returns the certificates of the cluster's authorities as PEM. It takes them from the first endpoint that the
// pinned authority vouches for, and sends no secret.
func (i Invitation) Trust(ctx context.Context, dial Dialer) ([]byte, error) {
	_, bundle, err := i.FindNode(ctx, dial)
	return bundle, err
}

// FindNode is Trust, and also tells which endpoint answered.
func (i Invitation) FindNode(ctx context.Context, dial Dialer) (addr string, bundle []byte, err error) {
	dial = dial.orOfClient()
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	type answer struct {
		addr   string
		bundle []byte
		err    error
	}
	answers := make(chan answer, len(i.Endpoints))
	for _, addr := range i.Endpoints {
		go func() {
			bundle, err := i.askOne(ctx, addr, dial)
			answers <- answer{addr, bundle, err}
		}()
	}
	kind, causes := ErrUnreachable, []string(nil)
	var failures []error
	for range i.Endpoints {
		a := <-answers
		if a.err == nil {
			return a.addr, a.bundle, nil
		}
		if errors.As(a.err, new(unverifiedError)) {
			kind = ErrOtherCluster
		}
		cause := a.err.Error()
		if proxied, is := errors.AsType[*egress.Error](a.err); is {
			cause = proxied.Cause()
		}
		causes, failures = append(causes, a.addr+": "+cause), append(failures, a.err)
	}
	slices.Sort(causes)
	return "", nil, searchError{fmt.Errorf("%w: %s", kind, strings.Join(causes, "; ")), egress.Advice(failures)}
}

type searchError struct {
	error
	proxyStep string
}

func (e searchError) Unwrap() error { return e.error }

// ProxyStep returns the next step if Trust failed at a proxy or may need one, and otherwise "".
func ProxyStep(err error) string {
	failed, _ := errors.AsType[searchError](err)
	return failed.proxyStep
}

// unverifiedError says that something answers, and why it is not trusted.
type unverifiedError string

func (e unverifiedError) Error() string { return string(e) }

// askOne asks one node twice for its authorities. The first connection is not verified, so its answer could be anybody's, and only
// the certificate with the pinned hash is taken from it. That certificate then verifies the second connection.
func (i Invitation) askOne(ctx context.Context, addr string, dial Dialer) ([]byte, error) {
	unverified, err := authorities(ctx, addr, dial, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	if err != nil {
		return nil, err
	}
	offered, _ := certs.Parse(unverified) // what is no certificate is not the pinned one either
	at := slices.IndexFunc(offered, func(c *x509.Certificate) bool { return sha256.Sum256(c.Raw) == i.Pin })
	if at < 0 {
		return nil, unverifiedError("it does not have the authority that the string pins: it is another cluster, or the authority was replaced")
	}
	pinned := x509.NewCertPool()
	pinned.AddCert(offered[at])
	return authorities(ctx, addr, dial, &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: pinned})
}

func authorities(ctx context.Context, addr string, dial Dialer, config *tls.Config) (bundle []byte, err error) {
	err = Call(addr, dial, config, func(enrollment wirepb.EnrollmentClient) error {
		answer, err := enrollment.Authorities(ctx, &wirepb.AuthoritiesRequest{})
		bundle = answer.GetBundle()
		return err
	})
	switch status.Code(err) {
	// The code is Unknown for an error that is not gRPC's, such as the cause that Call returns.
	case codes.OK, codes.Unknown:
		return bundle, err
	case codes.Unimplemented:
		return nil, unverifiedError("it is no raftboard node, or one of a release that has no invitations")
	case codes.DeadlineExceeded:
		return nil, fmt.Errorf("no answer within %v", answerWithin)
	}
	return nil, errors.New(status.Convert(err).Message())
}

// Call runs call on a new connection to one node. If no connection comes about, it returns the cause in place of
// gRPC's summary.
func Call(addr string, dial Dialer, config *tls.Config, call func(wirepb.EnrollmentClient) error) error {
	var cause atomic.Pointer[error]
	conn, err := grpc.NewClient("passthrough:///"+url.PathEscape(addr), grpc.WithDisableServiceConfig(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswerBytes)),
		grpc.WithTransportCredentials(certs.Client(func() (*tls.Config, error) { return config, nil }, func(err error) {
			err = explainHandshake(err)
			cause.Store(&err)
		})),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			if errors.As(err, new(*egress.Error)) {
				cause.Store(&err)
			} else if failed, is := errors.AsType[*net.OpError](err); is {
				cause.Store(&failed.Err)
			}
			return conn, err
		}))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // the answer has arrived, or never will
	if err = call(wirepb.NewEnrollmentClient(conn)); status.Code(err) == codes.Unavailable && cause.Load() != nil {
		return *cause.Load()
	}
	return err
}

func explainHandshake(err error) error {
	if name, is := errors.AsType[x509.HostnameError](err); is {
		return unverifiedError(fmt.Sprintf("its certificate lacks the name %s: use another address, or add the name to the certificate "+
			"(`raftboard serve --cert-host %[1]s`)", name.Host))
	}
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.Expired {
		return unverifiedError(invalid.Error() + "; check the clocks of both machines")
	}
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return unverifiedError("the pinned authority did not issue its certificate: a proxy answers there, or the authority was replaced")
	case errors.Is(err, certs.ErrNoTLS):
		return unverifiedError("it speaks no TLS, so it is another cluster")
	}
	return unverifiedError(err.Error())
}
