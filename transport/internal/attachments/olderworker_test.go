package attachments_test

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/service"
	wirepb "raftboard/transport/pb"
)

func TestOnlyACallerThatStatesLevel4GetsAnItemWithFiles(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		f := start(t, newStore(t))
		files, board := []*boardpb.Attachment{f.piece(0, 1, "", []byte("a")).Attachment}, wirepb.NewBoardClient(f.conn(0))
		for _, key := range []string{"claims/a", "claims/b", "claims/c"} {
			f.apply(&boardpb.Command{Board: "default", Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: key, Value: []byte("1"), Attachments: files}}})
		}
		open := &boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}
		claim := &wirepb.ApplyRequest{Command: &boardpb.Command{Board: "default", Loop: must(board.Apply(f.ctx, &wirepb.ApplyRequest{Command: open})).Result.Loop,
			Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}}
		for level, knows := range map[string]bool{"3": false, "4": true} {
			ctx := metadata.AppendToOutgoingContext(f.ctx, service.LevelHeader, level)
			session := must(board.Session(ctx))
			noError(session.Send(&wirepb.SessionRequest{Id: 1, Call: &wirepb.SessionRequest_Apply{Apply: claim}}))
			for _, r := range []*boardpb.Result{must(session.Recv()).GetApplied().GetResult(), must(board.Apply(ctx, claim)).Result} {
				if r.HasAttachments != knows || (r.Field == boardpb.FieldAssigned) == knows {
					t.Errorf("level %s is answered %v", level, r)
				}
			}
			queue := must(board.Read(ctx, &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Queue{Queue: &wirepb.QueueQuery{Pattern: "claims/*"}}}))
			if (queue.GetQueue().ForOthers == 0) != knows {
				t.Errorf("level %s sees %v", level, queue)
			}
		}
	})
}

func TestACallerOfLevel4GetsBackupsWithTheirFiles(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		f := start(t, newStore(t))
		files := []*boardpb.Attachment{f.piece(0, 1, "", []byte("a")).Attachment}
		f.apply(&boardpb.Command{Board: "default", Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: "claims/a", Value: []byte("1"), Attachments: files}}})
		ctx := metadata.AppendToOutgoingContext(f.ctx, service.LevelHeader, "4")
		var file bytes.Buffer
		for _, chunk := range receive(must(wirepb.NewClusterClient(f.conn(0)).Snapshot(ctx, &wirepb.SnapshotRequest{})).Recv) {
			file.Write(chunk.Data)
		}
		loader := state.NewLoader()
		header := must(fsm.ReadSnapshot(&file, loader.Load))
		saved := must(loader.Finish(header)).Publish(nil).Board("default").Key("claims/a").Versions()[0]
		if header.Cluster.Level != state.Level4 || len(saved.Attachments) != 1 {
			t.Errorf("the snapshot has level %d, and holds %v", header.Cluster.Level, saved)
		}
	})
}
