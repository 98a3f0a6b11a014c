//go:build medium || long

package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

// These tests need export_test.go. All test files inside package client have the tag medium, because with any of them
// go test compiles the client again, and every package between it and a cluster.

func TestACommandWithoutAnIdentityIsNotRepeatedAfterALostAnswerAndOneWithAKeyIs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse { return unavailable(c, perhaps) })
		c := s.client(client.Config{}, "n1:1")
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		bare := &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/x", Value: []byte(`1`)}}}
		if err := c.DoBare(ctx, bare); !errors.Is(err, client.ErrUnknown) {
			t.Errorf("without identity: %v, want unknown", err)
		}
		if got := len(s.nodes["n1:1"].seen()); got != 1 {
			t.Errorf("a command without identity was sent %d times", got)
		}
		_, err := c.Board("default").Set(ctx, "draft", []byte(`1`), client.SetOptions{})
		if !errors.Is(err, client.ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("with a key: %v; want unknown, because of the deadline", err)
		}
		keys := map[string]bool{}
		tries := s.nodes["n1:1"].seen()[1:]
		for _, req := range tries {
			keys[req.GetApply().GetCommand().GetIdempotencyKey()] = true
		}
		if len(keys) != 1 || keys[""] || len(tries) < 3 {
			t.Errorf("%d tries under the keys %v; want several under one key", len(tries), keys)
		}
	})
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
	defer func() { _ = port.Close() }()
	go func() {
		conn, err := port.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		_ = conn.(*tls.Conn).HandshakeContext(t.Context())
		<-t.Context().Done() // closing it sooner could cost the caller the refusal
	}()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.Cert)
	conn, err := tls.Dial("tcp", port.Addr().String(), &tls.Config{RootCAs: roots, ServerName: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.Read(make([]byte, 1))
	if got := client.Remedy(err); !strings.Contains(got, "--cert") {
		t.Errorf("%v: the hint is %q", err, got)
	}
}

func TestABatchGivesEachItemItsOwnOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(5, 8)
		loop := b.loop()
		l := b.claimBatch(t.Context(), loop, 8, 5)
		attempts, err := loop.FinishBatch(t.Context(), []client.ItemResult{
			{Lease: l[4], Done: client.Done{Result: []byte(`4`)}},
			{Lease: l[0], Err: errors.New("no such file")},
			{Lease: l[1], Err: client.Permanent(errors.New("not a picture"))},
			{Lease: l[2], Err: client.ErrStopWork},
			{Lease: l[3]},
		})
		if got := outcomesOf(attempts); err != nil || got != "done, failed, parked, given back, done" || loop.Commands() != 2 {
			t.Errorf("got %s and %v in %d commands, want 2", got, err, loop.Commands())
		}
		b.wantItem(jobKey(0), itemDelayed, 1, 1)
		b.wantItem(jobKey(1), itemParked, 1, 1)
		b.wantItem(jobKey(2), itemReady, 1, 0)
		b.wantItem(jobKey(4), itemDone, 1, 1)
		if len(loop.Leases()) > 0 {
			t.Error("the loop still renews a lease")
		}
	})
}

func TestABatchThatIsTooLargeForOneCommandIsSplit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ items, size, commands int }{{300, 8, 2 + 2}, {5, 400 << 10, 2 + 3}} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0))
			b.postMany(c.items, c.size)
			loop := b.loop()
			leases := b.claimBatch(t.Context(), loop, c.items, c.items)
			for i, l := range leases {
				if l.Key() != jobKey(i) || len(l.Value()) != c.size {
					t.Fatalf("item %d is %s with %d bytes", i, l.Key(), len(l.Value()))
				}
			}
			attempts, err := loop.FinishBatch(t.Context(), allDone(leases, jsonOfSize(c.size)))
			if done := strings.Count(outcomesOf(attempts), "done"); err != nil || done != c.items || loop.Commands() != c.commands {
				t.Errorf("%+v: %d done in %d commands, %v", c, done, loop.Commands(), err)
			}
		})
	}
}

func TestMoreLoopsThanOneReadTakesAllHearOfACancel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		leases := make([]*client.Lease, client.LoopsPerCommand+10)
		b.postAll(jobItems(len(leases))...)
		for i := range leases {
			leases[i] = claim(t, t.Context(), b.loopWith(client.LoopOptions{TTL: time.Hour}), fmt.Sprintf("jobs/%04d", i), time.Hour)
		}
		if did, err := b.lead().Cancel(t.Context(), client.Selection{Pattern: "jobs/*"}, client.CancelOptions{}); err != nil || int(did.Held) != len(leases) {
			t.Fatalf("%+v, %v", did, err)
		}
		time.Sleep(2 * time.Second)
		for _, lease := range leases {
			if !isLost(lease) {
				t.Fatalf("%s goes on", lease.Key())
			}
		}
	})
}
