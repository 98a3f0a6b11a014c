package attachments_test

import (
	"testing"

	"google.golang.org/grpc/metadata"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/query"
	wirepb "raftboard/transport/pb"
)

func TestOnlyACallerThatStatesItsLevelGetsAnItemWithFiles(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		f := start(t, newStore(t))
		files, board := []*boardpb.Attachment{f.piece(0, 1, "", []byte("a")).Attachment}, wirepb.NewBoardClient(f.conn(0))
		for _, key := range []string{"claims/a", "claims/b", "claims/c"} {
			f.apply(&boardpb.Command{Board: "default", Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: key, Value: []byte("1"), Attachments: files}}})
		}
		open := &boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}
		claim := &wirepb.ApplyRequest{Command: &boardpb.Command{Board: "default", Loop: must(board.Apply(f.ctx, &wirepb.ApplyRequest{Command: open})).Result.Loop,
			Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}}
		for _, knows := range []bool{false, true} {
			ctx := f.ctx
			if knows {
				ctx = metadata.AppendToOutgoingContext(ctx, query.LevelHeader, "6")
			}
			session := must(board.Session(ctx))
			noError(session.Send(&wirepb.SessionRequest{Id: 1, Call: &wirepb.SessionRequest_Apply{Apply: claim}}))
			for _, r := range []*boardpb.Result{must(session.Recv()).GetApplied().GetResult(), must(board.Apply(ctx, claim)).Result} {
				if r.HasAttachments != knows || (r.Field == boardpb.FieldAssigned) == knows {
					t.Errorf("with a level (%v), the answer is %v", knows, r)
				}
			}
			queue := must(board.Read(ctx, &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Queue{Queue: &wirepb.QueueQuery{Pattern: "claims/*"}}}))
			if (queue.GetQueue().ForOthers == 0) != knows {
				t.Errorf("with a level (%v), the caller sees %v", knows, queue)
			}
		}
	})
}
