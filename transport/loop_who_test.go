package transport_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

func TestWhoSaysWhatEachNameDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		boards := map[string]*client.Board{}
		for _, name := range []string{"asker", "idler", "left", "lost", "scoped", "waiter", "worker"} {
			credential := workerNamed(name)
			if name == "scoped" {
				credential.Keys = []string{"claims/*"}
			}
			_, token := g.token(credential, 0)
			boards[name] = g.client(client.Config{Token: token}).Board("default")
		}
		open := func(name string, opts client.LoopOptions) *client.Loop {
			loop, err := boards[name].OpenLoop(ctx, opts)
			wantError(t, "open a loop", err, nil)
			return loop
		}
		send := func(from string, letter client.Letter) uint64 {
			letter.Text = "hello"
			sent, err := boards[from].Send(ctx, letter)
			wantError(t, "send", err, nil)
			return sent.GetVersion()
		}
		want := func(limit uint32, total uint64, rows ...*wirepb.WhoRow) {
			t.Helper()
			got, _, err := boards["idler"].Who(ctx, limit, client.ReadOptions{})
			wantError(t, "who", err, nil)
			for _, row := range got.GetRows() {
				row.LastSeenWallMs = 0
			}
			if wanted := (&wirepb.WhoAnswer{Rows: rows, Total: total}); !proto.Equal(got, wanted) {
				t.Errorf("got  %v\nwant %v", got, wanted)
			}
		}

		lostAt := time.Now()
		open("lost", client.LoopOptions{TTL: 10 * time.Second, Manual: true})
		open("idler", client.LoopOptions{})
		working := open("worker", client.LoopOptions{})
		var paths []string
		for i := range 12 {
			paths = append(paths, fmt.Sprintf("src/a b%02d.go", i))
		}
		_, _, err := working.Lock(ctx, paths, client.LockOptions{})
		wantError(t, "lock", err, nil)
		_, _, err = working.Claim(ctx, "claims/a", client.ClaimOptions{})
		wantError(t, "claim", err, nil)
		_, _, err = open("asker", client.LoopOptions{}).Claim(ctx, "claims/b", client.ClaimOptions{})
		wantError(t, "claim", err, nil)
		first := send("asker", client.Letter{To: []string{client.Human}})
		second := send("asker", client.Letter{To: []string{client.Human, "idler"}})
		for range 2 {
			loop := open("waiter", client.LoopOptions{})
			go func() { _, _, _ = loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{Wait: time.Minute}) }()
		}
		forItem, forPath := open("waiter", client.LoopOptions{}), open("waiter", client.LoopOptions{})
		go func() { _, _, _ = forItem.Claim(ctx, "claims/a", client.ClaimOptions{Wait: time.Minute}) }()
		go func() { _, _, _ = forPath.Lock(ctx, []string{"./src/"}, client.LockOptions{Wait: time.Minute}) }()
		time.Sleep(15 * time.Second)
		for range 3 {
			wantError(t, "close", open("left", client.LoopOptions{}).Close(ctx), nil)
		}

		asker := &wirepb.WhoRow{Name: "asker", Status: "asking", Items: []string{"claims/b"}, Held: 1, Question: first, Sessions: 1}
		idler := &wirepb.WhoRow{Name: "idler", Status: "idle", Unread: 1, Sessions: 1}
		left, lost := &wirepb.WhoRow{Name: "left", Status: "gone"}, &wirepb.WhoRow{Name: "lost", Status: "gone"}
		waiter := &wirepb.WhoRow{Name: "waiter", Status: "waiting", WaitsFor: []string{"claims/*", "claims/a"}, WaitsForPaths: []string{"src"}, Sessions: 4}
		worker := &wirepb.WhoRow{Name: "worker", Status: "working", Items: []string{"claims/a"}, Held: 1, Paths: paths[:10], Locks: 12, Sessions: 1}
		want(0, 6, asker, idler, left, lost, waiter, worker)
		want(5, 6, asker, idler, left, waiter, worker)
		want(4, 6, asker, idler, waiter, worker) // although left was seen last
		all, _, err := boards["idler"].Who(ctx, 0, client.ReadOptions{})
		wantError(t, "who", err, nil)
		if seen := time.UnixMilli(all.Rows[3].LastSeenWallMs); seen.Sub(lostAt).Abs() > time.Second {
			t.Errorf("a loop that fell silent at %v was last seen at %v", lostAt, seen)
		}

		send("idler", client.Letter{ReplyTo: first, Person: true})
		asker.Question, asker.Unread = second, 1
		want(4, 6, asker, idler, waiter, worker)
		send("idler", client.Letter{ReplyTo: second, Person: true})
		asker.Status, asker.Question, asker.Unread = "working", 0, 2
		want(4, 6, asker, idler, waiter, worker)

		_, _, err = boards["scoped"].Who(ctx, 0, client.ReadOptions{})
		wantError(t, "who with a key scope", err, client.ErrForbidden)
	})
}
