package transport_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// guarded is a cluster that checks credentials, and its operator.
type guarded struct {
	t *testing.T
	*clustertest.Cluster
	passports *passports
	authority *certs.Authority
	operator  *client.Client // by a node's certificate
}

func guardedCluster(t *testing.T, log ...hclog.Logger) *guarded {
	t.Helper()
	p := &passports{t: t, dir: t.TempDir(), ttl: 24 * time.Hour}
	g := &guarded{t: t, passports: p, authority: p.authority()}
	p.believe(g.authority)
	files := p.nodes(g.authority)
	g.Cluster = clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
		cfg.TLS, cfg.Auth = files[i], transport.AuthToken
		if len(log) > 0 {
			cfg.Logger = log[0]
		}
	}})
	g.WaitReady()
	g.operator = g.client(client.Config{TLS: p.client(files[0])})
	return g
}

func (g *guarded) client(cfg client.Config) *client.Client {
	g.t.Helper()
	if cfg.TLS == nil {
		cfg.TLS = g.passports.client(certs.Paths{CA: filepath.Join(g.passports.dir, "bundle.crt")})
	}
	if cfg.Dialer == nil {
		cfg.Dialer = g.Dial
	}
	if cfg.Endpoints == nil {
		for i := range g.Members {
			cfg.Endpoints = append(cfg.Endpoints, g.Addr(i))
		}
	}
	c, err := client.Dial(cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { c.Close() })
	return c
}

func (g *guarded) token(cred *boardpb.Credential, ttl time.Duration) (id, token string) {
	g.t.Helper()
	id, token, err := g.operator.CreateCredential(g.t.Context(), cred, ttl)
	if err != nil {
		g.t.Fatal(err)
	}
	return id, token
}

func workerNamed(name string) *boardpb.Credential {
	return &boardpb.Credential{Principal: name, Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
}

func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", what, err, want)
	}
}

func addOne(ctx context.Context, c *client.Client, key string) (*boardpb.Result, error) {
	return c.Board("default").Append(ctx, key, []byte("1"), client.AppendOptions{})
}

func watching(t *testing.T, c *client.Client, o client.WatchOptions) *client.Watch {
	t.Helper()
	w, err := c.Board("default").Watch(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestT03TheAuthorIsWhoseCredentialItIsWhateverTheCallerSays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		_, token := g.token(workerNamed("w1"), 0)
		for i := range g.Members { // each takes it, also a follower that has not heard of it yet
			at := []string{g.Addr(i)}
			if _, err := addOne(ctx, g.client(client.Config{Endpoints: at, Token: token}), "facts/a"); err != nil {
				t.Fatal(err)
			}
			_, err := addOne(ctx, g.client(client.Config{Endpoints: at, Token: token, As: "w2"}), "facts/b")
			wantError(t, "another name", err, client.ErrForbidden)
			_, err = addOne(ctx, g.client(client.Config{Endpoints: at, As: "w1"}), "facts/b")
			wantError(t, "a name alone", err, client.ErrUnauthenticated)
			_, err = addOne(ctx, g.client(client.Config{Endpoints: at, Token: token + "x"}), "facts/b")
			wantError(t, "another secret", err, client.ErrUnauthenticated)
		}
		b := g.operator.Board("default")
		all, _, err := b.History(ctx, "facts/a", 10, 0, client.ReadOptions{})
		if err != nil || len(all.Entries) != len(g.Members) {
			t.Fatalf("%d entries (%v)", len(all.GetEntries()), err)
		}
		for _, e := range all.Entries {
			if e.Author != "w1" {
				t.Errorf("the author is %s", e.Author)
			}
		}
		if got, _, err := b.Get(ctx, "facts/b", client.ReadOptions{}); got.GetEntry() != nil {
			t.Errorf("what was refused is there: %v (%v)", got, err)
		}
	})
}

func TestAnOperatorActsAsAnotherAndBothAreRecorded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		_, token := g.token(&boardpb.Credential{Principal: "alice", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}, 0)
		if _, err := addOne(ctx, g.client(client.Config{Token: token, As: "w2"}), "facts/a"); err != nil {
			t.Fatal(err)
		}
		got, _, err := g.operator.Board("default").Get(ctx, "facts/a", client.ReadOptions{})
		if err != nil || got.Entry.Author != "w2" || got.Entry.ActingFor != "alice" {
			t.Errorf("got %v (%v)", got, err)
		}
	})
}

func TestACredentialThatIsRevokedEndsWatchesAndSessionsEverywhereAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		id, token := g.token(workerNamed("w1"), 0)
		ends := make(chan error, len(g.Members))
		var clients []*client.Client
		for i := range g.Members {
			c := g.client(client.Config{Endpoints: []string{g.Addr(i)}, Token: token})
			if _, err := addOne(ctx, c, "facts/a"); err != nil {
				t.Fatal(err)
			}
			w := watching(t, c, client.WatchOptions{Patterns: []string{"**"}, Snapshot: true})
			for m := (client.Message{}); m.Kind != client.MessageSnapshotEnd; {
				if m, _ = w.Next(ctx); m.Kind == 0 {
					t.Fatal("the watch has no snapshot")
				}
			}
			go func() {
				for {
					if _, err := w.Next(ctx); err != nil { // the others write as well
						ends <- err
						return
					}
				}
			}()
			clients = append(clients, c)
		}
		began := time.Now()
		if err := g.operator.RevokeCredential(ctx, id); err != nil {
			t.Fatal(err)
		}
		for range g.Members {
			wantError(t, "a watch", <-ends, client.ErrUnauthenticated)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the watches ended after %v", took)
		}
		for _, c := range clients {
			_, err := addOne(ctx, c, "facts/a")
			wantError(t, "a write on an open session", err, client.ErrUnauthenticated)
			_, _, err = c.Board("default").Get(ctx, "facts/a", client.ReadOptions{})
			wantError(t, "a read on an open session", err, client.ErrUnauthenticated)
		}
	})
}

func TestT76ATokenIsReplacedUnderAWatchAndLeasesAndNothingLapses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		file := filepath.Join(t.TempDir(), "token")
		renew := func() string {
			id, token := g.token(workerNamed("w1"), 10*time.Second)
			if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			return id
		}
		renew()
		var lost []client.Ended
		c := g.client(client.Config{TokenFile: file, OnEnded: func(e client.Ended) { lost = append(lost, e) }})
		b := c.Board("default")
		loop, err := b.OpenLoop(ctx, client.LoopOptions{TTL: 6 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := loop.Claim(ctx, "claims/a", client.ClaimOptions{Duration: 6 * time.Second}); err != nil {
			t.Fatal(err)
		}
		w := watching(t, c, client.WatchOptions{Patterns: []string{"facts/**"}, Snapshot: true})
		seen := make(chan int)
		go func() {
			n := 0
			for {
				m, err := w.Next(ctx)
				if err != nil {
					t.Logf("the watch ended: %v", err)
					seen <- n
					return
				}
				if m.Kind == client.MessageEvent {
					n++
				}
			}
		}()
		const rounds = 15
		for range rounds { // two minutes, each token for ten seconds
			time.Sleep(8 * time.Second)
			renew()
			if _, err := addOne(ctx, c, "facts/a"); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Second)
		w.Close()
		if n := <-seen; n != rounds {
			t.Errorf("the watch heard of %d of %d writes", n, rounds)
		}
		if len(lost) > 0 {
			t.Errorf("leases were lost: %v", lost)
		}
	})
}

// "raftboard token create > FILE" empties the file first, and a session may have to open just then.
func TestAnEmptyTokenFileIsBeingWrittenAndCostsNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		file := filepath.Join(t.TempDir(), "token")
		write := func(text string) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, token := g.token(workerNamed("w1"), 0)
		write(token)
		var lost []client.Ended
		c := g.client(client.Config{TokenFile: file, OnEnded: func(e client.Ended) { lost = append(lost, e) }})
		loop, err := c.Board("default").OpenLoop(ctx, client.LoopOptions{TTL: 30 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := loop.Claim(ctx, "claims/a", client.ClaimOptions{Duration: 30 * time.Second}); err != nil {
			t.Fatal(err)
		}
		write("")
		leader := g.Leader()
		g.Members[leader].Server.Stop(context.Background())
		g.Restart(leader)
		time.Sleep(15 * time.Second)
		write(token)
		time.Sleep(30 * time.Second)
		if _, err := addOne(ctx, c, "facts/a"); err != nil || len(lost) > 0 {
			t.Errorf("after the file was empty for 15 s: %v, and leases were lost: %v", err, lost)
		}
	})
}

func TestACredentialReachesItsBoardsAndKeysAndNothingElse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		if _, err := g.operator.CreateBoard(ctx, "other", nil); err != nil {
			t.Fatal(err)
		}
		narrow := workerNamed("w1")
		narrow.Boards, narrow.Keys = []string{"default"}, []string{"facts/a*"}
		id, token := g.token(narrow, 0)
		g.token(workerNamed("w2"), 0)
		c := g.client(client.Config{Token: token})
		b, o := c.Board("default"), client.ReadOptions{}
		if _, err := addOne(ctx, c, "facts/ax"); err != nil {
			t.Fatal(err)
		}
		for what, err := range map[string]error{
			"another key":   second(b.Get(ctx, "facts/b", o)),
			"a wider list":  second(b.List(ctx, "facts/**", 10, "", o)),
			"phases":        second(b.Phases(ctx, "", 10, o)),
			"who works":     second(b.Members(ctx, o)),
			"another board": second(c.Board("other").List(ctx, "facts/a*", 10, "", o)),
		} {
			wantError(t, what, err, client.ErrForbidden)
		}
		if got, _, err := b.List(ctx, "facts/a*", 10, "", o); err != nil || len(got.Items) != 1 {
			t.Errorf("its own keys: %v (%v)", got, err)
		}
		boards, err := c.Boards(ctx)
		if err != nil || len(boards.Boards) != 1 {
			t.Fatalf("it is shown %v (%v)", boards, err)
		}
		if own := boards.Cluster.Credentials; len(own) != 1 || own[0].Id != id || own[0].SecretSum != nil {
			t.Errorf("of the credentials it is shown %v, and not its own alone", own)
		}
		_, err = b.Watch(ctx, client.WatchOptions{Patterns: []string{"**"}})
		wantError(t, "a watch of everything", err, client.ErrForbidden)
	})
}

func TestASecretIsInNoLogErrorMetricExportOrSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said journal
		g, ctx := guardedCluster(t, hclog.New(&hclog.LoggerOptions{Output: &said, Level: hclog.Trace})), t.Context()
		id, token := g.token(&boardpb.Credential{Principal: "alice", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}, 0)
		_, secret, _ := transport.SplitToken(token)
		c := g.client(client.Config{Token: token})
		if _, err := addOne(ctx, c, "facts/a"); err != nil {
			t.Fatal(err)
		}
		var export, snapshot bytes.Buffer
		_, err := c.Board("default").Export(ctx, &export)
		if err == nil {
			_, _, err = c.Cluster().Snapshot(ctx, &snapshot)
		}
		if err != nil || !strings.Contains(export.String(), "alice") || snapshot.Len() == 0 {
			t.Fatalf("an export of %d bytes, a snapshot of %d (%v)", export.Len(), snapshot.Len(), err)
		}
		if err := g.operator.RevokeCredential(ctx, id); err != nil {
			t.Fatal(err)
		}
		_, refused := addOne(ctx, c, "facts/a")
		scrape := httptest.NewRecorder()
		g.Members[0].Server.AdminHandler().ServeHTTP(scrape, httptest.NewRequest("GET", "/metrics", nil))
		for where, text := range map[string]string{"log": said.all(), "error": refused.Error(), "metrics": scrape.Body.String(),
			"export": export.String(), "snapshot": snapshot.String()} {
			if strings.Contains(text, secret) {
				t.Errorf("the secret is in the %s", where)
			}
		}
	})
}

func second[A, B any](_ A, _ B, err error) error { return err }

func TestT32LeasesOfARevokedPrincipalExpireOnTimeAndTheOthersGoOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		id, token := g.token(workerNamed("w1"), 0)
		_, other := g.token(workerNamed("w2"), 0)
		const items = 100
		for i := range items {
			if _, err := g.operator.Board("default").Set(ctx, fmt.Sprintf("claims/i%d", i), []byte(`"work"`), client.SetOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		loop, err := g.client(client.Config{Token: token}).Board("default").OpenLoop(ctx, client.LoopOptions{TTL: 10 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		for i := range items {
			if _, _, err := loop.Claim(ctx, fmt.Sprintf("claims/i%d", i), client.ClaimOptions{Duration: 10 * time.Second}); err != nil {
				t.Fatal(err)
			}
		}
		if err := g.operator.RevokeCredential(ctx, id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second) // a lease, the time since its last renewal, and a tick
		_, _, err = loop.Claim(ctx, "claims/i0", client.ClaimOptions{})
		wantError(t, "the revoked one", err, client.ErrUnauthenticated)
		if _, err := addOne(ctx, g.client(client.Config{Token: other}), "facts/a"); err != nil {
			t.Errorf("another one: %v", err)
		}
		free, _, err := g.operator.Board("default").Leases(ctx, &wirepb.LeasesQuery{Reclaimable: true, Limit: 1000}, client.ReadOptions{})
		if err != nil || len(free.Leases) != items {
			t.Errorf("%d of %d leases expired (%v)", len(free.GetLeases()), items, err)
		}
	})
}

// The lease itself runs on until its time is up, and the work under it can be stored no more.
func TestWhoseCredentialEndsHearsOfItAtTheNextKeepaliveAndNotWhenTheLeaseRunsOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		id, token := g.token(workerNamed("w1"), 0)
		loop, err := g.client(client.Config{Token: token}).Board("default").OpenLoop(ctx, client.LoopOptions{TTL: 6 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		lease, _, err := loop.Claim(ctx, "claims/a", client.ClaimOptions{Duration: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		if err := g.operator.RevokeCredential(ctx, id); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		<-lease.Lost()
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("it was told after %v", took)
		}
		if why := lease.Ended().Refused; why.GetCode() != boardpb.Code_CODE_UNAUTHENTICATED {
			t.Errorf("it was told %v", why)
		}
	})
}

func TestT73WhyNobodyComesInIsSaidForEachCauseAndNamesTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		p := g.passports
		theirs := &passports{t: t, dir: t.TempDir(), ttl: time.Hour}
		theirs.believe(theirs.authority())
		short := &passports{t: t, dir: p.dir, ttl: time.Minute}
		late := p.client(short.issue(g.authority, certs.Request{Name: "late"}))
		time.Sleep(2 * time.Minute)
		said := map[string]string{}
		for cause, test := range map[string]struct {
			cfg  client.Config
			says string
		}{
			"another authority":      {client.Config{TLS: theirs.client(certs.Paths{CA: filepath.Join(theirs.dir, "bundle.crt")})}, "unknown authority"},
			"an expired one":         {client.Config{TLS: late}, "certificate"},
			"a token nobody made":    {client.Config{Token: "rbt_abcdefgh_x"}, "is not known, was revoked, or has expired"},
			"no credential":          {client.Config{}, "brings no credential"},
			"a port where no one is": {client.Config{Endpoints: []string{g.Members[0].Host + ":1"}}, "refused"},
		} {
			test.cfg.Timeout, test.cfg.NoLeader = 5*time.Second, 3*time.Second
			_, err := addOne(t.Context(), g.client(test.cfg), "facts/a")
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("%s: %v", cause, err)
				continue
			}
			if twin := said[err.Error()]; twin != "" {
				t.Errorf("%s and %s say the same: %v", cause, twin, err)
			}
			said[err.Error()] = cause
		}
	})
}
