package httpapi

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// requestAtLevel is a request to the board "default" of a new node. The level 0 is the newest.
func requestAtLevel(t *testing.T, level uint32) *request {
	t.Helper()
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.MaxFeatureLevel = level }})
	c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "w1", Dialer: cluster.Dialer("w1")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &request{ctx: t.Context(), r: httptest.NewRequestWithContext(t.Context(), "POST", "/", nil),
		caller: &caller.Caller{Client: c}, board: c.Board("default")}
}

func TestAWorkerIsAdvisedFromItsStartToItsEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := requestAtLevel(t, 0)
		want := func(w workerState, parts ...string) {
			t.Helper()
			o, notices, err := q.adviseWorker(&w)
			o.Add("notices", jsonform.Each(notices, notice.json))
			got := string(jsonform.AppendJSON(nil, o, false))
			for _, part := range parts {
				if err != nil || !strings.Contains(got, part) {
					t.Errorf("%+v: got %s, %v; want %s", w, got, err, part)
				}
			}
		}
		want(workerState{Asks: "start", Pattern: "claims", Language: "python"}, `{"pattern":"claims/**","max_attempts":3,"notices":[]}`)
		want(workerState{Asks: "start", Pattern: "claims/*", Language: "typescript"}, `{"pattern":"claims/*","max_attempts":3,"ttl_ms":30000,`)
		want(workerState{Asks: "idle", Pattern: "claims/*"}, `{"verdict":"go_on","ask_again_ms":2000,"notices":[]}`)
		want(workerState{Asks: "idle", Pattern: "claims/*", Idle: 8000}, `"ask_again_ms":8000,`)
		want(workerState{Asks: "idle", Pattern: "claims/*", Idle: 3_600_000}, `"ask_again_ms":30000,`)
		ends := workerState{Asks: "idle", Pattern: "claims/*", UntilEmpty: true}
		want(ends, `{"verdict":"done","ask_again_ms":500,"queue":{"rev":`, `"subject":"no_match"`, `GET /claims lists the items","quiet_ms":`)

		_, err := q.board.Enqueue(q.ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/a", Value: []byte("1"), After: []string{"claims/page-*"}}}})
		if err != nil {
			t.Fatal(err)
		}
		want(ends, `"verdict":"stuck"`, `"stuck":1,"parked":[{"key":"claims/a"`, `0 parked, 1 stuck","hint":"GET /why/claims/a shows`)
	})
}

func TestAWorkerIsRefusedAtItsStartWhileTheLevelIsHeld(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if _, _, err := requestAtLevel(t, 6).adviseWorker(&workerState{Asks: "start", Pattern: "claims/*"}); !errors.Is(err, client.ErrNotActive) {
			t.Errorf("got %v", err)
		}
	})
}
