package transport_test

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// saidAt is all that was said at a desk, the oldest first.
func saidAt(t testing.TB, face wirepb.BoardClient, desk string) (messages []*boardpb.Message) {
	t.Helper()
	window := uint32(512)
	query := &wirepb.ProjectQuery{Desk: desk, Raw: true, Window: &window}
	for {
		answer, err := face.Read(clustertest.As(context.Background(), "reader"),
			&wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Project{Project: query}}, grpc.WaitForReady(true))
		if err != nil {
			t.Fatal(err)
		}
		rows := answer.GetProject().Rows
		if len(rows) == 0 {
			return messages
		}
		var page []*boardpb.Message
		for _, row := range rows {
			page = append(page, row.Message)
		}
		messages = append(page, messages...)
		query.Before = messages[0].Sequence
	}
}
