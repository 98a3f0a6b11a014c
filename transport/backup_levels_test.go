package transport_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func receiveAll[T any](stream grpc.ServerStreamingClient[T], err error) (all []*T, _ error) {
	for err == nil {
		var m *T
		if m, err = stream.Recv(); err == nil {
			all = append(all, m)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return all, err
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestACallerThatStatesNoLevelGetsBackupsOfLevel1(t *testing.T) { wantBackupsOfLevel(t, 1) }

func TestACallerThatStatesLevel2GetsBackupsOfThatLevel(t *testing.T) {
	t.Parallel()
	wantBackupsOfLevel(t, 2, "raftboard-level", "2")
}

func wantBackupsOfLevel(t *testing.T, level uint32, stated ...string) {
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		w := as(t, c, "w1", 0)
		w.ctx = metadata.AppendToOutgoingContext(w.ctx, stated...)
		w.ok(set("claims/a", "1"))
		loop := w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "n"}}}).Loop
		w.ok(&boardpb.Command{Board: "default", Loop: loop, Seq: 1, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a", MaxAttempts: 2}}})
		const items = 150 // more than level 1 keeps of an owned key
		for range items {
			w.ok(add("results/w1/list", "1"))
		}

		messages, err := receiveAll(w.board.Export(w.ctx, &wirepb.ExportRequest{Board: "default"}))
		noError(t, err)
		replay := state.NewReplay()
		for _, m := range messages {
			for _, r := range m.GetRecords().GetRecords() {
				if state.RecordLevel(r) > level {
					t.Fatalf("the export holds %v", r)
				}
				noError(t, replay.Take(r))
			}
		}
		b, err := replay.Board("default")
		noError(t, err)
		if got := len(b.Key("results/w1/list").Versions()); got != items {
			t.Errorf("the export has %d of %d items", got, items)
		}
		digest := b.Digest()
		described := w.read(&wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Describe{Describe: &wirepb.DescribeQuery{}}}).GetDescribe()
		if stated := messages[0].GetHeader().Digest; !bytes.Equal(stated, digest[:]) || !bytes.Equal(described.Digest, stated) {
			t.Errorf("the records add up to %x, the header says %x, and describe %x", digest, stated, described.Digest)
		}

		op, ctx := operator(t, c, 0)
		chunks, err := receiveAll(op.Snapshot(metadata.AppendToOutgoingContext(ctx, stated...), &wirepb.SnapshotRequest{}))
		noError(t, err)
		var file bytes.Buffer
		for _, chunk := range chunks {
			file.Write(chunk.Data)
		}
		loader := state.NewLoader()
		header, err := fsm.ReadSnapshot(&file, loader.Load)
		noError(t, err)
		loaded, err := loader.Finish(header)
		noError(t, err)
		if header.Cluster.Level != level || loaded.Publish(nil).Board("default").Digest() != digest {
			t.Errorf("the snapshot is not the exported board at level %d: %v", level, header)
		}
		if backUpWithClient(t, c) == hex.EncodeToString(digest[:]) {
			t.Error("the Go client got the converted form too")
		}
	})
}

// backUpWithClient checks that the Go client states its level on each path, and returns the board's digest.
func backUpWithClient(t *testing.T, c *clustertest.Cluster) string {
	t.Helper()
	conn, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: "op", Dialer: c.Dial})
	noError(t, err)
	defer func() { noError(t, conn.Close()) }()
	var file bytes.Buffer
	_, _, err = conn.Cluster().Snapshot(t.Context(), &file)
	noError(t, err)
	header, err := fsm.VerifySnapshot(&file)
	noError(t, err)
	exported, err := conn.Board("default").Export(t.Context(), io.Discard)
	noError(t, err)
	described, _, err := conn.Board("default").Describe(t.Context(), client.ReadOptions{})
	noError(t, err)
	if header.Cluster.Level != fsm.MaxLevel || exported.Digest != hex.EncodeToString(described.Digest) {
		t.Errorf("the snapshot has level %d, the export digest %s, and describe %x", header.Cluster.Level, exported.Digest, described.Digest)
	}
	return exported.Digest
}

func TestABackupThatLevel1CannotHoldIsRefusedBeforeItsFirstByte(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		w := as(t, c, "w1", 0)
		w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{
			Items: []*boardpb.Item{{Key: "claims/urgent", Value: []byte("1"), Priority: new(uint32(0))}}}}})
		op, ctx := operator(t, c, 0)
		messages, exportErr := receiveAll(w.board.Export(ctx, &wirepb.ExportRequest{Board: "default"}))
		chunks, snapshotErr := receiveAll(op.Snapshot(ctx, &wirepb.SnapshotRequest{}))
		if len(messages)+len(chunks) > 0 {
			t.Errorf("%d messages and %d chunks came first", len(messages), len(chunks))
		}
		for _, err := range []error{exportErr, snapshotErr} {
			if r := detail(t, err); r.Code != boardpb.Code_CODE_NOT_ACTIVE || !strings.Contains(r.Message, "priorities (claims/urgent)") {
				t.Errorf("the refusal is %v", r)
			}
		}
		backUpWithClient(t, c)
	})
}

func TestAPostedDelayStopsBackupsOfLevel1UntilItEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := as(t, clustertest.Start(t, clustertest.Options{Nodes: 1}), "w1", 0)
		w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{
			Items: []*boardpb.Item{{Key: "claims/later", Value: []byte("1"), DelayMs: 5000}}}}})
		_, err := receiveAll(w.board.Export(w.ctx, &wirepb.ExportRequest{Board: "default"}))
		if !strings.Contains(detail(t, err).Message, "delays (claims/later)") {
			t.Errorf("the export gives %v", err)
		}
		time.Sleep(10 * time.Second)
		_, err = receiveAll(w.board.Export(w.ctx, &wirepb.ExportRequest{Board: "default"}))
		noError(t, err)
	})
}

func TestAStalledSnapshotOfLevel1EndsWithAnError(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		w := as(t, c, "w1", 0)
		for range 100 { // more than the stream buffers
			w.ok(add("facts/large", `"`+strings.Repeat("x", 60_000)+`"`))
		}
		op, ctx := operator(t, c, 0)
		stream, err := op.Snapshot(ctx, &wirepb.SnapshotRequest{})
		time.Sleep(6 * time.Minute)
		if _, err = receiveAll(stream, err); !strings.Contains(detail(t, err).Message, "within 5m") {
			t.Errorf("the stream ended with %v", err)
		}
	})
}
