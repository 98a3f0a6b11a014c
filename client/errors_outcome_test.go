package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func clientOfNewNode(t *testing.T) *client.Client {
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
	c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), Dialer: cluster.Dial, As: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func withoutLease[T any](_ T, res *boardpb.Result, err error) (*boardpb.Result, error) {
	return res, err
}

func TestEveryOutcomeButOKIsAnError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, ctx, one := clientOfNewNode(t), t.Context(), []byte("1")
		b := c.Board("")
		done := func(res *boardpb.Result, err error) { t.Helper(); ok(t, "the call", res, err) }
		want := func(sentinel error) func(*boardpb.Result, error) {
			return func(res *boardpb.Result, err error) {
				t.Helper()
				if !strings.EqualFold(res.GetOutcome().String(), "outcome_"+sentinel.Error()) || err == nil {
					t.Fatalf("got %v, %v; want %v", res, err, sentinel)
				}
				if e, _ := errors.AsType[*client.Error](err); !errors.Is(err, sentinel) || errors.Is(err, client.ErrCancelled) ||
					e.Result != res || !strings.HasPrefix(err.Error(), sentinel.Error()) {
					t.Errorf("got %v, want %v with its Result", err, sentinel)
				}
			}
		}
		ann, err := b.OpenLoop(ctx, client.LoopOptions{})
		bob, err2 := b.As("bob").OpenLoop(ctx, client.LoopOptions{})
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		done(b.Set(ctx, "draft", one, client.SetOptions{}))
		want(client.ErrConflict)(b.Set(ctx, "draft", one, client.SetOptions{}))
		want(client.ErrConflict)(bob.Delete(ctx, "draft", client.DeleteOptions{IfVersion: 7}))
		want(client.ErrConflict)(c.SetBoard(ctx, "default", jobSettings(0, 0), 7))
		done(b.Set(ctx, "claims/a", one, client.SetOptions{}))
		lease, res, err := ann.Claim(ctx, "claims/a", client.ClaimOptions{})
		done(res, err)
		want(client.ErrConflict)(lease.Set(ctx, one, client.SetOptions{IfVersion: 7}))
		want(client.ErrHeld)(withoutLease(bob.Claim(ctx, "claims/a", client.ClaimOptions{})))
		want(client.ErrHeld)(withoutLease(bob.ClaimAll(ctx, []string{"claims/a", "claims/b"}, client.ClaimOptions{})))
		want(client.ErrTimeout)(withoutLease(bob.ClaimNext(ctx, "claims/*", client.ClaimOptions{Wait: time.Second})))
		done(lease.Fail(ctx, "later", 3*time.Second))
		want(client.ErrNotReady)(withoutLease(bob.Claim(ctx, "claims/a", client.ClaimOptions{})))
		done(ann.CreateFile(ctx, "/shared_memory/a", "x", client.FileOptions{}))
		want(client.ErrNotSeen)(bob.CreateFile(ctx, "/shared_memory/a", "y", client.FileOptions{}))

		// Work still waits, Mutate still retries, and a model is still told of its conflict.
		if err := b.Work(ctx, client.WorkOptions{Pattern: "claims/*", UntilEmpty: true},
			func(context.Context, *client.Lease) (client.Done, error) { return client.Done{}, nil }); err != nil {
			t.Fatal(err)
		}
		want(client.ErrDone)(withoutLease(bob.Claim(ctx, "claims/a", client.ClaimOptions{})))
		disturbed := func(times int) (*boardpb.Result, error) {
			return b.Mutate(ctx, "draft", func(cur *boardpb.Entry) ([]byte, error) {
				if times--; times >= 0 {
					done(bob.Set(ctx, "draft", one, client.SetOptions{IfVersion: cur.Version}))
				}
				return one, nil
			})
		}
		done(disturbed(3))
		want(client.ErrConflict)(disturbed(4))
		seen, err := b.UseTool(ctx, "bb_write", []byte(`{"key":"draft","content":"x","expected_version":1,"summary":"s"}`))
		if err != nil || seen.Outcome != "version_conflict" {
			t.Errorf("the tool answered %v, %v", seen, err)
		}
	})
}

func TestOneClientActsUnderSeveralNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clientOfNewNode(t)
		b := c.Board("")
		if b.As("bob").As("ann") != b || b.As("bob").As("cy") != b.As("cy") {
			t.Error("a name got a second handle")
		}
		write := func(name string, want error) {
			t.Helper()
			if _, err := b.As(name).Append(t.Context(), "results/bob/log", []byte("1"), client.AppendOptions{}); !errors.Is(err, want) {
				t.Errorf("as %q: got %v, want %v", name, err, want)
			}
		}
		write("bob", nil)
		write("cy", client.ErrForbidden)
		write("ann", client.ErrForbidden)
		for _, invalid := range []string{"", "Bob", "bö\n"} {
			write(invalid, client.ErrBadRequest)
		}
		_ = c.Close()
		write("bob", client.ErrClosed)
		write("new", client.ErrClosed)
	})
}

func TestAUniqueAppendIsRefusedWhereNothingWouldBeCompared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := clientOfNewNode(t).Board("")
		for key, want := range map[string]error{"findings/a": nil, "facts/a": client.ErrWrongMode} {
			for range 2 {
				_, err := b.Append(t.Context(), key, []byte("1"), client.AppendOptions{Unique: true})
				mustBe(t, err, want)
			}
		}
		_, _, err := b.Get(t.Context(), "facts/a", client.ReadOptions{})
		mustBe(t, err, client.ErrNotFound)
	})
}

func TestAWorkerClaimsNothingFromNodesThatAreTooOld(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			if c.cmd.GetClaimNext() != nil {
				t.Error("the worker has claimed")
			}
			if c.read == nil {
				return c.routine()
			}
			return c.readAnswer(&wirepb.ReadResponse{Failure: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "query"}})
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := s.client(client.Config{}, "n1:1").Board("").Work(ctx, client.WorkOptions{Pattern: "claims/*"}, succeeds)
		mustBe(t, err, client.ErrNotActive, "0.6.0 or later")
	})
}
