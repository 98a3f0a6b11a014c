package transport_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func TestTheReadsThatExplainAQueueStayWithinATokensKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, now := guardedCluster(t), t.Context(), client.ReadOptions{}
		boardOf := func(name string, keys ...string) *client.Board {
			credential := workerNamed(name)
			credential.Keys = keys
			_, token := g.token(credential, 0)
			return g.client(client.Config{Token: token}).Board("default")
		}
		ann, bob := boardOf("ann"), boardOf("bob", "claims/a*")
		one := []byte("1")
		_, err := ann.PostAll(ctx, []*boardpb.Item{{Key: "claims/a1", Value: one}, {Key: "claims/a2", Value: one}, {Key: "claims/secret", Value: one},
			{Key: "claims/a3", Value: one, Needs: []string{"claims/a1", "claims/secret"}, After: []string{"claims/s*"}},
			{Key: "claims/later", Value: one, Needs: []string{"claims/a3"}}, {Key: "claims/later2", Value: one, Needs: []string{"claims/a3"}}}, client.PostAllOptions{})
		wantError(t, "post", err, nil)
		loop, err := ann.OpenLoop(ctx, client.LoopOptions{})
		wantError(t, "loop", err, nil)
		for key, resultKey := range map[string]string{"claims/a1": "results/ann/a", "claims/a2": ""} {
			lease, _, err := loop.Claim(ctx, key, client.ClaimOptions{})
			wantError(t, "claim", err, nil)
			_, err = lease.Complete(ctx, []byte("2"), resultKey)
			wantError(t, "complete", err, nil)
		}

		for pattern, want := range map[string]error{"": client.ErrForbidden, "claims/*": client.ErrForbidden, "claims/a*": nil} {
			_, _, err = bob.Failures(ctx, &wirepb.FailuresQuery{Pattern: pattern}, now)
			wantError(t, "failures of "+pattern, err, want)
			_, _, err = bob.Workers(ctx, &wirepb.WorkersQuery{Pattern: pattern}, now)
			wantError(t, "workers of "+pattern, err, want)
			_, _, err = bob.Runs(ctx, &wirepb.RunsQuery{Pattern: pattern}, now)
			wantError(t, "runs of "+pattern, err, want)
			_, _, err = bob.Activity(ctx, &wirepb.ActivityQuery{Pattern: pattern}, now)
			wantError(t, "activity of "+pattern, err, want)
			_, _, err = bob.Forecast(ctx, &wirepb.ForecastQuery{Patterns: []string{"claims/a1", pattern}}, now)
			wantError(t, "forecast of "+pattern, err, want)
		}
		_, _, err = bob.Forecast(ctx, &wirepb.ForecastQuery{}, now)
		wantError(t, "forecast of all", err, client.ErrForbidden)
		_, _, err = bob.Graph(ctx, &wirepb.GraphQuery{Key: "claims/secret"}, now)
		wantError(t, "graph", err, client.ErrForbidden)
		graph, _, err := bob.Graph(ctx, &wirepb.GraphQuery{Key: "claims/a3"}, now)
		if n := graph.GetNodes(); len(n) != 2 || len(graph.Edges) != 1 || n[1].Key != "claims/a1" || n[0].MorePrerequisites != 2 || n[0].MoreDependents != 1 {
			t.Error(graph, err)
		}
		why, _, err := bob.Why(ctx, "claims/a3", now)
		if !strings.Contains(why.String(), "unfinished items beyond your keys need it") || strings.Contains(why.String(), "2 in all") {
			t.Error(why, err)
		}

		wantReaders := func(ref string, want int) {
			t.Helper()
			time.Sleep(2 * time.Second) // nodes commit their receipts once a second
			if who, _, err := ann.WhoRead(ctx, ref, now); err != nil || len(who.Readers) != want {
				t.Errorf("%s: %v, %v; want %d readers", ref, who, err, want)
			}
		}
		_, _, err = bob.Search(ctx, &wirepb.SearchQuery{Pattern: "claims/a*"}, now)
		wantError(t, "search", err, nil)
		wantReaders("claims/a2@2", 0)
		found, _, err := bob.Search(ctx, &wirepb.SearchQuery{Pattern: "claims/a*", Status: "done", Previews: true}, now)
		if rows := found.GetRows(); len(rows) != 2 || !rows[0].Result.GetWithheld() || rows[0].Result.Text != "" || rows[1].Result.GetText() != "2" {
			t.Error(found, err)
		}
		wantReaders("claims/a2@2", 1)
		for _, err := range bob.PartialResults(ctx, "claims/a*", now) {
			wantError(t, "results", err, nil)
		}
		wantReaders("results/ann/a@1", 0)
	})
}

func TestAdviceTellsNothingOfItemsOutsideATokensKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		boardOf := func(name string, keys ...string) *client.Board {
			credential := workerNamed(name)
			credential.Keys = keys
			_, token := g.token(credential, 0)
			return g.client(client.Config{Token: token}).Board("default")
		}
		ann, bob := boardOf("ann"), boardOf("bob", "claims/*")
		_, err := ann.PostAll(ctx, []*boardpb.Item{{Key: "claims/run/secret", Value: []byte("1")}}, client.PostAllOptions{})
		wantError(t, "post", err, nil)
		for _, ask := range []wirepb.AdviceQuery_Ask{wirepb.AdviceQuery_ASK_START, wirepb.AdviceQuery_ASK_IDLE} {
			for _, pattern := range []string{"claims/*", "claims/run"} {
				for b, hearsOfIt := range map[*client.Board]bool{ann: true, bob: false} {
					answer, _, err := b.Advice(ctx, &wirepb.AdviceQuery{Ask: ask, Pattern: pattern})
					if err != nil || strings.Contains(answer.String(), "leaves out") != hearsOfIt {
						t.Errorf("%v of %s: %v, %v", ask, pattern, answer, err)
					}
				}
			}
		}
		_, _, err = bob.Advice(ctx, &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: "claims/**", UntilEmpty: true})
		wantError(t, "a wider pattern", err, client.ErrForbidden)
	})
}
