package transport_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestAMessageOfTooManyPartsIsRefusedUndecoded(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := as(t, clustertest.Start(t, clustertest.Options{Nodes: 1}), "w1", 0)
		post := func(items []*boardpb.Item) *wirepb.ApplyRequest {
			return &wirepb.ApplyRequest{Command: &boardpb.Command{Board: "default", Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}}}
		}
		for name, items := range map[string][]*boardpb.Item{"items": slices.Repeat([]*boardpb.Item{{}}, 200_000), "needs": {{Needs: make([]string, 1_500_000)}}} {
			if _, err := w.board.Apply(w.ctx, post(items)); !strings.Contains(fmt.Sprint(err), "too many parts") {
				t.Errorf("many %s: %v", name, err)
			}
		}

		// This is the fullest message that a client packs.
		call := &wirepb.SessionRequest{Id: 1, Call: &wirepb.SessionRequest_Apply{Apply: post(slices.Repeat([]*boardpb.Item{{Key: "a/b", Value: []byte("1")}}, 256))}}
		session, err := w.board.Session(w.ctx)
		noError(t, err)
		noError(t, session.Send(&wirepb.SessionRequest{Id: 2, Call: call.Call, More: slices.Repeat([]*wirepb.SessionRequest{call}, 255)}))
		_, err = session.Recv()
		noError(t, err)
	})
}

func TestAClientOfAnOldReleaseIsToldToUpgrade(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := as(t, clustertest.Start(t, clustertest.Options{Nodes: 1}), "w1", 0)
		for level, isOld := range map[string]bool{"": true, "5": true, "6": false} {
			ctx := metadata.AppendToOutgoingContext(w.ctx, "x-raftboard-client", "raftboard", "raftboard-level", level)
			_, unary := w.board.Read(ctx, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Boards{Boards: &wirepb.BoardsQuery{}}})
			session, err := w.board.Session(ctx)
			noError(t, err)
			noError(t, session.CloseSend())
			_, stream := session.Recv()
			for _, err := range []error{unary, stream} {
				if strings.Contains(fmt.Sprint(err), "older than raftboard 0.6.0") != isOld {
					t.Errorf("level %q: %v", level, err)
				}
			}
		}
	})
}
