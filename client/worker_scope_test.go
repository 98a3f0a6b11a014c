//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// customersOn makes a board with a finding for each of two customers, and an item for the first.
func customersOn(t *testing.T, c *client.Client) *client.Board {
	res, err := c.CreateBoard(t.Context(), "service", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: "jobs/**", Mode: boardpb.Mode_MODE_LEASED}, {Pattern: "findings/**", Mode: boardpb.Mode_MODE_APPEND}}})
	ok(t, "create the board", res, err)
	b := c.Board("service")
	for _, customer := range []string{"acme", "zeta"} {
		res, err := b.Append(t.Context(), "findings/"+customer+"/notes", fmt.Appendf(nil, `"the plan of %s"`, customer), client.AppendOptions{})
		ok(t, "append", res, err)
	}
	res, err = b.Set(t.Context(), "jobs/acme/1", []byte(`"parent"`), client.SetOptions{})
	ok(t, "post", res, err)
	return b
}

func scopedOptions(t *testing.T) client.WorkOptions {
	return client.WorkOptions{Pattern: "jobs/*/**", Scope: []string{"findings/{group}/**"}, UntilEmpty: true, MaxAttempts: 1,
		OnItem: func(a client.Attempt) {
			if a.Err != nil {
				t.Errorf("%s: %v", a.Key, a.Err)
			}
		}}
}

// confinedJob checks what its board reaches, and waits for a child that it posts through that board.
func confinedJob(t *testing.T) func(context.Context, *client.Lease) (client.Done, error) {
	return func(ctx context.Context, l *client.Lease) (done client.Done, _ error) {
		own, err := l.Board(ctx)
		if err != nil {
			return done, err
		}
		if again, err := l.Board(ctx); again != own {
			t.Errorf("a second call gave another board: %v", err)
		}
		seen, err := own.UseTool(ctx, "bb_search", []byte(`{"query":"plan"}`))
		if err != nil || !strings.Contains(seen.Text, "acme") || strings.Contains(seen.Text, "zeta") {
			t.Errorf("the search gave %v, %v", seen, err)
		}
		if _, _, err := own.Get(ctx, "findings/zeta/notes", client.ReadOptions{}); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("a read of another customer gave %v", err)
		}
		if string(l.Value()) == `"child"` {
			_, err := own.Append(ctx, "findings/acme/notes", []byte(`"more"`), client.AppendOptions{})
			return client.Done{Result: []byte("7")}, err
		}
		if _, _, err := own.PostTo(ctx, "jobs/zeta", []*boardpb.Item{{Value: []byte("1")}}, client.PostToOptions{Child: true}); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("a child for another customer gave %v", err)
		}
		keys, _, err := own.PostTo(ctx, "jobs/acme", []*boardpb.Item{{Value: []byte(`"child"`)}}, client.PostToOptions{Child: true})
		if err != nil {
			return done, err
		}
		got, err := l.WaitFor(ctx, "child", keys, client.WaitOptions{})
		if err != nil {
			return done, err
		}
		return client.Done{Result: got.Results[keys[0]]}, nil
	}
}

func workConfined(t *testing.T, b *client.Board) {
	mustWork(t, b.Work(t.Context(), scopedOptions(t), confinedJob(t)))
	var results []string
	for item, err := range b.Results(t.Context(), "jobs/**", client.ReadOptions{}) {
		mustWork(t, err)
		results = append(results, string(item.Result))
	}
	if !slices.Equal(results, []string{"7", "7"}) {
		t.Errorf("results: %q", results)
	}
}

func TestAScopedJobReachesOnlyItsCustomer(t *testing.T) {
	workers := map[string]func(*testing.T) *client.Board{
		"a node's certificate": func(t *testing.T) *client.Board {
			_, operator := nodeWithLogin(t)
			return customersOn(t, operator)
		},
		"a saved login": func(t *testing.T) *client.Board {
			cluster, operator := nodeWithLogin(t)
			customersOn(t, operator)
			return dialConfig(t, savedConfig(t, cluster)).Board("service")
		},
		"no credential": openCustomers,
	}
	for name, connect := range workers {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { workConfined(t, connect(t)) }) })
	}
}

func openCustomers(t *testing.T) *client.Board {
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
	return customersOn(t, dial(t, cluster, "w1", cluster.Addrs()...))
}

func TestAScopedWorkerRefusesTheToolsOfItsOwnClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, input := openCustomers(t), []byte(`{"query":"plan"}`)
		mustWork(t, b.Work(t.Context(), scopedOptions(t), func(ctx context.Context, l *client.Lease) (client.Done, error) {
			for _, ctx := range []context.Context{ctx, t.Context()} {
				for _, use := range []func(context.Context, string, []byte) (*client.Observation, error){b.UseTool, b.As("other").UseTool, l.Loop().UseTool} {
					_, err := use(ctx, "bb_search", input)
					mustBe(t, err, client.ErrBadRequest, "Lease.Board")
				}
			}
			return client.Done{}, nil
		}))
		_, err := b.UseTool(t.Context(), "bb_search", input)
		mustWork(t, err)
	})
}

func TestAScopedJobWaitsOnlyWithinItsScope(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, opts := openCustomers(t), scopedOptions(t)
		for _, key := range []string{"jobs/zeta/1", "jobs/common/1", "jobs/common/deep/1"} {
			res, err := b.Set(t.Context(), key, []byte("1"), client.SetOptions{})
			ok(t, "post", res, err)
		}
		mustWork(t, b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/**", UntilEmpty: true}, func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{Result: []byte("7")}, nil
		}))
		res, err := b.Set(t.Context(), "jobs/acme/run", []byte("1"), client.SetOptions{})
		ok(t, "post", res, err)
		opts.Scope = []string{"jobs/common/*"}
		mustWork(t, b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			atOnce := client.WaitOptions{Timeout: -1, Partial: true}
			for i, keys := range [][]string{{"jobs/zeta/1"}, {"jobs/acme/1", "jobs/*/1"}, {"jobs/acme-2/1"}, {"jobs/common/**"}, {"jobs/**"}} {
				_, direct := l.WaitFor(ctx, fmt.Sprint("lease ", i), keys, atOnce)
				_, byLoop := l.Loop().WaitFor(ctx, l.For(), fmt.Sprint("loop ", i), keys, atOnce)
				if !errors.Is(direct, client.ErrForbidden) || !errors.Is(byLoop, client.ErrForbidden) {
					t.Errorf("the waits for %q gave %v and %v", keys, direct, byLoop)
				}
			}
			got, err := l.WaitFor(ctx, "within", []string{"jobs/acme/1*", "jobs/common/*"}, client.WaitOptions{})
			if err == nil && len(got.Results) != 2 {
				t.Errorf("the wait within the scope gave %q", got.Results)
			}
			return client.Done{}, err
		}))
	})
}

func TestAWorkerWithAnUnfitScopeClaimsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, opts := openCustomers(t), scopedOptions(t)
		mustBe(t, b.WorkBatch(t.Context(), opts, 2, nil), client.ErrBadRequest, "batch")
		opts.Scope = []string{"findings/{customer}/**"}
		mustBe(t, b.Work(t.Context(), opts, nil), client.ErrBadRequest, "{group}")
		opts.Pattern, opts.Scope = "jobs/**", []string{}
		mustBe(t, b.Work(t.Context(), opts, nil), client.ErrBadRequest, "*")
	})
}

func TestAJobsTokenComesThroughAnOutageIsMaskedAndEndsWithItsLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		b := customersOn(t, dialConfig(t, client.Config{Endpoints: cluster.Addrs(), As: "w1", Dialer: cluster.Dial}))
		opts := scopedOptions(t)
		opts.Duration = 2 * time.Minute
		var token string
		mustWork(t, b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (_ client.Done, err error) {
			cluster.Kill(0)
			time.AfterFunc(15*time.Second, func() { cluster.Restart(0) })
			token, err = l.Token(ctx)
			l.Logger().Info("got " + token)
			return client.Done{}, err
		}))
		logs, _, err := b.Logs(t.Context(), &wirepb.LogsQuery{Key: "jobs/acme/1"}, client.ReadOptions{})
		if text := logs.String(); err != nil || !strings.Contains(text, "got ***") {
			t.Errorf("the log is %s, %v", text, err)
		}
		late := dialConfig(t, client.Config{Endpoints: cluster.Addrs(), Token: token, Dialer: cluster.Dial})
		_, _, err = late.Board("service").Get(t.Context(), "findings/acme/notes", client.ReadOptions{})
		mustBe(t, err, client.ErrUnauthenticated)
	})
}

func TestAScopedJobGetsNoCopyOfAnotherGroupsRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, ctx := openCustomers(t), t.Context()
		res, err := b.AddTrigger(ctx, &boardpb.TriggerAdd{Name: "check", On: "findings/**", Post: "jobs/acme/", Existing: true})
		ok(t, "add the trigger", res, err)
		var seen, warnings []string
		opts := scopedOptions(t)
		opts.Pattern = "jobs/*/" // the scope is checked with the pattern that this stands for
		if err := b.Work(ctx, opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			input, err := l.Input(ctx)
			seen, warnings = append(seen, string(input), string(l.Value())), append(warnings, l.ScopeWarning())
			return client.Done{}, err
		}); err != nil {
			t.Fatal(err)
		}
		all := strings.Join(seen, "\n")
		if strings.Count(all, "plan of acme") != 2 || strings.Count(all, `"withheld":true`) != 2 || strings.Contains(all, "plan of zeta") {
			t.Errorf("the jobs got\n%s", all)
		}
		if !strings.HasPrefix(strings.Join(warnings, ""), "findings/zeta/notes lies beyond") {
			t.Errorf("the warnings are %q", warnings)
		}
	})
}
