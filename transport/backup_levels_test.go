package transport_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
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

// backUpWithClient checks that the Go client states its level on each path.
func backUpWithClient(t *testing.T, c *clustertest.Cluster) {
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
}

func TestAClientOfALowerLevelGetsNoBackupButCanDescribe(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		w := as(t, c, "w1", 0)
		w.ok(set("claims/a", "1"))
		op, _ := operator(t, c, 0)
		w.ctx = metadata.AppendToOutgoingContext(t.Context(), "raftboard-as", "op", "raftboard-level", strconv.Itoa(fsm.MaxLevel-1))
		messages, exportErr := receiveAll(w.board.Export(w.ctx, &wirepb.ExportRequest{Board: "default"}))
		chunks, snapshotErr := receiveAll(op.Snapshot(w.ctx, &wirepb.SnapshotRequest{}))
		if len(messages)+len(chunks) > 0 {
			t.Errorf("%d messages and %d chunks came first", len(messages), len(chunks))
		}
		for _, err := range []error{exportErr, snapshotErr} {
			if r := detail(t, err); r.Code != boardpb.Code_CODE_NOT_ACTIVE || !strings.Contains(r.Hint, "take the backup with") {
				t.Errorf("the refusal is %v", r)
			}
		}
		described := w.read(&wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Describe{Describe: &wirepb.DescribeQuery{}}})
		if len(described.GetDescribe().GetDigest()) == 0 {
			t.Errorf("describe gives %v", described)
		}
		backUpWithClient(t, c)
	})
}

// atNewestLevel states the level that a caller needs in order to get a backup.
func atNewestLevel(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "raftboard-level", strconv.Itoa(fsm.MaxLevel))
}
