//go:build medium || long

package transport_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

// at asks one node and no other, with a connection of its own; a certificate "" is none.
func (g *guarded) at(i int, certificate string, ask func(context.Context, *grpc.ClientConn) error, headers ...string) error {
	g.t.Helper()
	paths := certs.Paths{CA: filepath.Join(g.passports.dir, "bundle.crt")}
	if certificate != "" {
		paths.Cert, paths.Key = filepath.Join(g.passports.dir, certificate+".crt"), filepath.Join(g.passports.dir, certificate+".key")
	}
	conn, err := grpc.NewClient("passthrough:///"+g.Addr(i), grpc.WithTransportCredentials(certs.Client(g.passports.client(paths), nil)),
		grpc.WithContextDialer(g.Dial))
	if err != nil {
		g.t.Fatal(err)
	}
	defer conn.Close()
	return ask(metadata.AppendToOutgoingContext(g.t.Context(), headers...), conn)
}

func applying(c *boardpb.Command) func(context.Context, *grpc.ClientConn) error {
	return func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := wirepb.NewBoardClient(conn).Apply(ctx, &wirepb.ApplyRequest{Command: c})
		return err
	}
}

func appendingOne(key string) *boardpb.Command {
	return &boardpb.Command{Board: "default", Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: key, Value: []byte("1")}}}
}

// A follower sends on what it is asked, and the leader must believe it for every name that the
// follower can resolve.
func TestEveryNodeServesTheOperatorWithANodesCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		for i := range g.Members {
			for what, ask := range map[string]func(context.Context, *grpc.ClientConn) error{
				"a write": applying(appendingOne("facts/a")),
				"a change of the members": func(ctx context.Context, conn *grpc.ClientConn) error {
					_, err := wirepb.NewClusterClient(conn).Promote(ctx, &wirepb.PromoteRequest{Id: g.Members[0].Server.NodeID()})
					return err
				},
			} {
				for _, as := range [][]string{nil, {"raftboard-as", "w2"}} {
					if err := g.at(i, "n1", ask, as...); err != nil {
						t.Errorf("%s at node %d, as %q: %v", what, i+1, as, err)
					}
				}
			}
		}
	})
}

// refusedAs is what a call was refused with; nil if it was not.
func refusedAs(err error) *boardpb.Result {
	for _, detail := range status.Convert(err).Details() {
		if r, ok := detail.(*boardpb.Result); ok {
			return r
		}
	}
	return nil
}

// What a stream sends may take minutes, and the credential may end meanwhile.
func TestWhatIsUnderWayEndsWithItsCredential(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		value := func() []byte { return []byte(`"` + strings.Repeat(rand.Text(), 300) + `"`) }
		for i := range 10 {
			txn := &boardpb.Txn{}
			for j := range 40 {
				txn.Ops = append(txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: fmt.Sprintf("facts/%d-%d", i, j), Value: value()}}})
			}
			if err := g.at(0, "n1", applying(&boardpb.Command{Board: "default", Op: &boardpb.Command_Txn{Txn: txn}})); err != nil {
				t.Fatal(err)
			}
		}
		whole := errors.New("all of it was sent")
		for what, open := range map[string]func(context.Context, *grpc.ClientConn) (func() error, error){
			"an export": func(ctx context.Context, conn *grpc.ClientConn) (func() error, error) {
				s, err := wirepb.NewBoardClient(conn).Export(atNewestLevel(ctx), &wirepb.ExportRequest{Board: "default"})
				return func() error { _, err := s.Recv(); return err }, err
			},
			"a snapshot": func(ctx context.Context, conn *grpc.ClientConn) (func() error, error) {
				s, err := wirepb.NewClusterClient(conn).Snapshot(atNewestLevel(ctx), &wirepb.SnapshotRequest{})
				return func() error { _, err := s.Recv(); return err }, err
			},
			"a watch": func(ctx context.Context, conn *grpc.ClientConn) (func() error, error) {
				s, err := wirepb.NewBoardClient(conn).Watch(ctx, &wirepb.WatchRequest{Board: "default", Patterns: []string{"**"},
					Start: &wirepb.WatchRequest_Snapshot{Snapshot: true}, IncludeValues: true})
				return func() error {
					m, err := s.Recv()
					if m.GetSnapshotEnd() != nil {
						return whole
					}
					return err
				}, err
			},
		} {
			id, token := g.token(&boardpb.Credential{Principal: "alice", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}, 0)
			err := g.at(0, "", func(ctx context.Context, conn *grpc.ClientConn) error {
				next, err := open(ctx, conn)
				if err == nil {
					err = next()
				}
				if err != nil {
					t.Fatal(what, err)
				}
				if err := g.operator.RevokeCredential(ctx, id); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second) // until this node has heard of it
				for err == nil {
					err = next()
				}
				return err
			}, "authorization", "Bearer "+token)
			if refusedAs(err).GetCode() != boardpb.Code_CODE_UNAUTHENTICATED {
				t.Errorf("%s went on after its credential: %v", what, err)
			}
		}
	})
}

// Keys that a credential does not reach are not named to it in answers about something else.
func TestACredentialForSomeKeysIsNotToldOfOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		narrow := workerNamed("w1")
		narrow.Keys = []string{"facts/a*"}
		_, token := g.token(narrow, 0)
		_, other := g.token(workerNamed("w2"), 0)
		opened := func(token string) (loop string) {
			err := g.at(0, "", func(ctx context.Context, conn *grpc.ClientConn) error {
				answer, err := wirepb.NewBoardClient(conn).Apply(ctx, &wirepb.ApplyRequest{Command: &boardpb.Command{Board: "default",
					Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}})
				loop = answer.GetResult().GetLoop()
				return err
			}, "authorization", "Bearer "+token)
			if err != nil {
				t.Fatal(err)
			}
			return loop
		}
		own, others := opened(token), opened(other)
		ask := func(request *wirepb.ReadRequest) error {
			request.Board = "default"
			return g.at(0, "", func(ctx context.Context, conn *grpc.ClientConn) error {
				_, err := wirepb.NewBoardClient(conn).Read(ctx, request)
				return err
			}, "authorization", "Bearer "+token)
		}
		if err := ask(&wirepb.ReadRequest{Query: &wirepb.ReadRequest_LoopStatus{LoopStatus: &wirepb.LoopQuery{Loop: own}}}); err != nil {
			t.Errorf("its own loop: %v", err)
		}
		for what, err := range map[string]error{
			"another's loop": ask(&wirepb.ReadRequest{Query: &wirepb.ReadRequest_LoopStatus{LoopStatus: &wirepb.LoopQuery{Loop: others}}}),
			"the numbers":    ask(&wirepb.ReadRequest{Query: &wirepb.ReadRequest_Stats{Stats: &wirepb.StatsQuery{}}}),
			"a file": g.at(0, "", applying(&boardpb.Command{Board: "default", Loop: own,
				Op: &boardpb.Command_FileView{FileView: &boardpb.FileView{Path: "/shared_memory/a"}}}), "authorization", "Bearer "+token),
		} {
			if r := refusedAs(err); r.GetCode() != boardpb.Code_CODE_FORBIDDEN || r.File.GetStatus() != nil {
				t.Errorf("%s: %v, with %v", what, err, r)
			}
		}
	})
}

// What a record rests on, and what somebody left behind for a claim, is told with them: names of keys
// beyond a credential's own can be seen, and nothing of what is stored there.
func TestACredentialForSomeKeysSeesNamesOfOthersAndNothingThatTheyHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		var last *boardpb.Result
		do := func(c *boardpb.Command) {
			t.Helper()
			c.Board = "default"
			if err := g.at(0, "n1", func(ctx context.Context, conn *grpc.ClientConn) error {
				answer, err := wirepb.NewBoardClient(conn).Apply(ctx, &wirepb.ApplyRequest{Command: c})
				last = answer.GetResult()
				return err
			}, "raftboard-as", "w2"); err != nil {
				t.Fatal(err)
			}
		}
		const secret = "hush"
		value := []byte(`"` + secret + `"`)
		do(&boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/x", Value: value, Summary: secret, Source: secret}}})
		do(&boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1"), Cites: []string{"facts/x"}}}})
		do(&boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/x", Value: value, Cites: []string{"facts/a"}}}})
		do(&boardpb.Command{Op: &boardpb.Command_Invalidate{Invalidate: &boardpb.Invalidate{Ref: "facts/x@1", Reason: secret}}})
		do(&boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}})
		loop := last.Loop
		do(&boardpb.Command{Loop: loop, Seq: 1, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}})
		do(&boardpb.Command{Loop: loop, Seq: 2, Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: "results/w2/x", Value: value,
			ForClaim: &boardpb.LeaseRef{Key: "claims/a", Generation: 1}}}})

		narrow := workerNamed("w1")
		narrow.Keys = []string{"facts/a", "claims/a"}
		_, token := g.token(narrow, 0)
		told := map[string]string{}
		for what, request := range map[string]*wirepb.ReadRequest{
			"get":     {Query: &wirepb.ReadRequest_Get{Get: &wirepb.GetQuery{Key: "facts/a"}}},
			"history": {Query: &wirepb.ReadRequest_History{History: &wirepb.HistoryQuery{Key: "facts/a"}}},
			"list":    {Query: &wirepb.ReadRequest_List{List: &wirepb.ListQuery{Pattern: "facts/a", Text: true}}},
			"dump":    {Query: &wirepb.ReadRequest_Dump{Dump: &wirepb.DumpQuery{Namespace: "facts/a"}}},
			"content": {Query: &wirepb.ReadRequest_Content{Content: &wirepb.ContentQuery{Key: "facts/a@1"}}},
			"view":    {Query: &wirepb.ReadRequest_View{View: &wirepb.ViewQuery{Subscribe: []string{"facts/a"}}}},
			"diff":    {Query: &wirepb.ReadRequest_Diff{Diff: &wirepb.DiffQuery{Pattern: "facts/a"}}},
			"why":     {Query: &wirepb.ReadRequest_Why{Why: &wirepb.WhyQuery{Key: "facts/a"}}},
			"lease":   {Query: &wirepb.ReadRequest_Leases{Leases: &wirepb.LeasesQuery{Pattern: "claims/a"}}},
		} {
			request.Board = "default"
			if err := g.at(0, "", func(ctx context.Context, conn *grpc.ClientConn) error {
				answer, err := wirepb.NewBoardClient(conn).Read(ctx, request)
				told[what] = answer.String()
				return err
			}, "authorization", "Bearer "+token); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		for what, text := range told {
			if strings.Contains(text, secret) || text == "" {
				t.Errorf("%s tells %s", what, text)
			}
		}
		for what, name := range map[string]string{"get": "facts/x", "view": "facts/x", "why": "facts/x", "lease": "results/w2/x"} {
			if !strings.Contains(told[what], name) { // SECURITY.md says that it may be seen
				t.Errorf("%s does not name %s: %s", what, name, told[what])
			}
		}
	})
}

// TRIALS T-73: a header that is no token is not passed over as if there were none.
func TestOddHeadersAreRefusedWithWhatToSend(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		_, token := g.token(workerNamed("w1"), 0)
		ask := applying(appendingOne("facts/a"))
		if err := g.at(0, "", ask, "authorization", "bearer "+token); err != nil {
			t.Error(err)
		}
		for what, headers := range map[string][]string{
			"no scheme":       {"authorization", token},
			"nothing in it":   {"authorization", "Bearer "},
			"two of them":     {"authorization", "Bearer " + token, "authorization", "Bearer " + token},
			"another's first": {"authorization", "Basic " + token, "authorization", "Bearer " + token},
		} {
			for _, certificate := range []string{"", "n1"} { // which must not take its place
				r := refusedAs(g.at(0, certificate, ask, headers...))
				if r.GetCode() != boardpb.Code_CODE_UNAUTHENTICATED || !strings.Contains(r.Hint, "Bearer") || strings.Contains(r.String(), token) {
					t.Errorf("%s: %v", what, r)
				}
			}
		}
		if err := g.at(0, "", ask, "authorization", "Bearer "+token, "x-much", strings.Repeat("a", 1<<20)); err == nil {
			t.Error("a header of 1 MiB was read")
		}
	})
}

// A call's message is read before its credential can be asked for, so those of strangers are counted.
func TestStrangersTakeNoRoomFromThoseWhoAreKnown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		_, token := g.token(workerNamed("w1"), 0)
		time.Sleep(time.Second) // until each node has heard of it
		stranger := []string{"authorization", "Bearer rbt_nobody_x"}
		err := g.at(0, "", func(ctx context.Context, conn *grpc.ClientConn) error {
			half, end := context.WithCancel(ctx)
			defer end()
			for range 200 { // headers, and never a message
				if _, err := conn.NewStream(half, &grpc.StreamDesc{ClientStreams: true}, wirepb.Board_Apply_FullMethodName); err != nil {
					return err
				}
			}
			refused := applying(appendingOne("facts/a"))(ctx, conn)
			if r := refusedAs(refused); r.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || r.Limit == 0 || r.RetryAfterMs == 0 {
				t.Errorf("one stranger more: %v", refused)
			}
			if err := g.at(0, "", applying(appendingOne("facts/a")), "authorization", "Bearer "+token); err != nil {
				t.Errorf("a worker beside them: %v", err)
			}
			end()
			time.Sleep(time.Second)
			return applying(appendingOne("facts/a"))(ctx, conn)
		}, stranger...)
		if refusedAs(err).GetCode() != boardpb.Code_CODE_UNAUTHENTICATED {
			t.Errorf("a stranger when the others have gone: %v", err)
		}
	})
}
