package transport_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestAHooksRuleAboutAPathBindsWritesByID(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var loop *client.Loop
		var moved atomic.Bool
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(ctx context.Context, e *transport.Exchange) (string, error) {
			if slices.Contains(e.Texts, transport.Text{At: "path", Text: planPath}) {
				return "the plan is frozen", nil
			}
			if e.Operation == "file_delete" && !moved.Swap(true) { // after the hook has seen the old path
				_, err := loop.RenameFile(ctx, "f-1", planPath, client.FileOptions{})
				return "", err
			}
			return "", nil
		}}))
		conn, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "w1", Dialer: c.Dialer("w1")})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		if loop, err = conn.Board("default").OpenLoop(t.Context(), client.LoopOptions{}); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/shared_memory/draft", "f-1"} {
			if r, err := loop.AppendToFile(t.Context(), path, "x", client.FileOptions{}); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
				t.Fatalf("append to %s: %v, %v", path, r, err)
			}
		}
		remove := &boardpb.FileDelete{Path: "f-1"}
		for _, cmd := range []*boardpb.Command{
			{Op: &boardpb.Command_FileDelete{FileDelete: remove}},
			onFile(&boardpb.FileAppend{Path: "f-1", Text: "x"}),
			{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: []*boardpb.TxnOp{{Op: &boardpb.TxnOp_FileDelete{FileDelete: remove}}}}}},
		} {
			if r, err := loop.Do(t.Context(), cmd); client.CodeOf(err) != boardpb.Code_CODE_FORBIDDEN {
				t.Errorf("%v: %v, %v", cmd, r, err)
			}
		}
	})
}
