package client_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
)

func TestConfigNamesTheFieldThatIsWrong(t *testing.T) {
	for want, cfg := range map[string]client.Config{
		"Endpoints": {Timeout: 1, NoLeader: 1},
		"endpoint":  {Endpoints: []string{"n1"}, Timeout: 1, NoLeader: 1},
		"As":        {Endpoints: []string{"n1:1"}, As: "W 1", Timeout: 1, NoLeader: 1},
		"Timeout":   {Endpoints: []string{"n1:1"}, Timeout: -1, NoLeader: 1},
	} {
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v; want %s named", cfg, err, want)
		}
	}
	if err := client.DefaultConfig().Validate(); err != nil {
		t.Errorf("the default: %v", err)
	}
}

func TestEveryCodeHasASentinel(t *testing.T) {
	all := []error{
		client.ErrBadRequest, client.ErrBadKey, client.ErrBadPath, client.ErrBadEncoding, client.ErrUndeclaredNamespace,
		client.ErrNamespaceOverlap, client.ErrWrongMode, client.ErrWrongState, client.ErrForbidden, client.ErrNotFound,
		client.ErrExists, client.ErrStaleLease, client.ErrLeaseExpired, client.ErrNoLease, client.ErrNotHolder,
		client.ErrRateLimited, client.ErrStopping, client.ErrTooLarge, client.ErrCompacted, client.ErrExpiredRequest,
		client.ErrRequestIDReused, client.ErrLoopEnded, client.ErrSlowReader, client.ErrReset, client.ErrUnauthenticated,
		client.ErrNotActive, client.ErrUnavailable, client.ErrReadTimeout, client.ErrInternal, client.ErrNotInitialized,
		client.ErrLimitInFlight, client.ErrLimitWaits, client.ErrLimitKeys, client.ErrLimitLeases, client.ErrLimitTxn, client.ErrLimitBoardBytes,
		client.ErrLimitBoards, client.ErrLimitLoops, client.ErrLimitNamespaces, client.ErrLimitRequests, client.ErrLimitCites, client.ErrLimitSchema,
		client.ErrLimitFiles, client.ErrFenceTag, client.ErrNoMatch, client.ErrMultipleMatches, client.ErrIsDirectory, client.ErrPathConflict,
		client.ErrWatermarkRegression, client.ErrPresentSetOverflow, client.ErrConversations,
		client.ErrDigestEmpty, client.ErrDigestTooLarge, client.ErrDigestRegressed,
		client.ErrStoreUnavailable, client.ErrAttachmentLost, client.ErrLimitAttachments,
	}
	for n := range boardpb.Code_name {
		code := boardpb.Code(n)
		if code == boardpb.Code_CODE_UNSPECIFIED {
			continue
		}
		err := fmt.Errorf("wrapped: %w", &client.Error{Result: &boardpb.Result{Code: code}})
		matches := 0
		for _, sentinel := range all {
			if errors.Is(err, sentinel) {
				matches++
			}
		}
		if matches != 1 || client.CodeOf(err) != code {
			t.Errorf("%v is matched by %d sentinels, want 1", code, matches)
		}
	}
}

func TestARefusedCertificateLeadsToTheAuthorityOfTheCluster(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	made, err := authority.Issue(certs.Request{Name: "n1", Nodes: true, Hosts: []string{"n1"}, TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(made.Cert, made.Key)
	if err != nil {
		t.Fatal(err)
	}
	port, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert,
		VerifyConnection: func(tls.ConnectionState) error { return errors.New("a stranger") }})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	go func() {
		conn, err := port.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_ = conn.(*tls.Conn).HandshakeContext(t.Context())
		<-t.Context().Done() // closing it sooner could cost the caller the refusal
	}()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.Cert)
	conn, err := tls.Dial("tcp", port.Addr().String(), &tls.Config{RootCAs: roots, ServerName: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = conn.Read(make([]byte, 1))
	if got := client.Remedy(err); !strings.Contains(got, "--cert") {
		t.Errorf("%v: the hint is %q", err, got)
	}
}
