package transport_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

func TestStreamsAnnounceTheMembersOnceAndAtEachChangeWhileTheirTokenIsValid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		trust := g.passports.client(certs.Paths{CA: filepath.Join(g.passports.dir, "bundle.crt")})
		conn, err := grpc.NewClient("passthrough:///"+g.Addr(g.Leader()),
			grpc.WithTransportCredentials(certs.Client(trust, nil)), grpc.WithContextDialer(g.Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		id, token := g.token(workerNamed("w1"), 0)
		worker := caller{t, wirepb.NewBoardClient(conn), metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token)}
		session := openSession(t, worker)
		watch, err := worker.board.Watch(worker.ctx,
			&wirepb.WatchRequest{Board: "default", Patterns: []string{"**"}, Start: &wirepb.WatchRequest_Now{Now: true}})
		if err != nil {
			t.Fatal(err)
		}
		watched := func() *wirepb.WatchResponse {
			m, err := watch.Recv()
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		greet := func() *wirepb.MembersResponse {
			if err := session.stream.Send(&wirepb.SessionRequest{Packs: true, Call: &wirepb.SessionRequest_Cancel{Cancel: &wirepb.Cancel{}}}); err != nil {
				t.Fatal(err)
			}
			return session.next().Members
		}
		removeFollower := func() {
			follower := g.Follower()
			if _, err := g.operator.Cluster().Remove(t.Context(), g.Members[follower].Name); err != nil {
				t.Fatal(err)
			}
			_ = g.Died(follower)
		}
		want := func(what string, list *wirepb.MembersResponse, count int) {
			t.Helper()
			if len(list.GetMembers()) != count {
				t.Errorf("%s announces %v, want %d members", what, list, count)
			}
		}

		want("a new session", greet(), 3)
		want("a ping", greet(), 0)
		want("a new watch", watched().Members, 3)
		want("an ordinary bookmark", watched().Members, 0)
		removeFollower()
		want("the session", session.next().Members, 2)
		want("the watch", watched().Members, 2)
		if err := g.operator.RevokeCredential(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		removeFollower()
		want("the session of a revoked token", greet(), 0)
	})
}
