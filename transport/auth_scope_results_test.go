package transport_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"raftboard/client"
)

func TestAResultOutsideATokensKeysIsWithheldAndTheOtherRowsAreListed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		_, token := g.token(workerNamed("ann"), 0)
		b := g.client(client.Config{Token: token}).Board("default")
		loop, err := b.OpenLoop(ctx, client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for key, resultKey := range map[string]string{"claims/a": "results/ann/a", "claims/b": ""} {
			if _, err := b.Set(ctx, key, []byte("1"), client.SetOptions{}); err != nil {
				t.Fatal(err)
			}
			lease, res, err := loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{})
			if lease == nil {
				t.Fatal(res, err)
			}
			if _, err := lease.Complete(ctx, []byte("2"), resultKey); err != nil {
				t.Fatal(err)
			}
		}
		reader := workerNamed("bob")
		reader.Keys = []string{"claims/*"}
		_, token = g.token(reader, 0)
		var got []string
		for item, err := range g.client(client.Config{Token: token}).Board("default").Results(ctx, "claims/*", client.ReadOptions{}) {
			got = append(got, fmt.Sprintf("%s %q %v %v %v", item.GetKey(), item.GetResult(), item.GetResultWithheld(), item.GetResultGone(), err))
		}
		if want := []string{`claims/a "" true true <nil>`, `claims/b "2" false false <nil>`}; !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}
