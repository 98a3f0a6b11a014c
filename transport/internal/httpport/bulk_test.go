package httpport

import (
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func postOf(key string) *wirepb.ApplyRequest {
	op := &boardpb.Enqueue{Items: []*boardpb.Item{{Key: key, Value: []byte("1")}}}
	return &wirepb.ApplyRequest{Command: &boardpb.Command{Board: "b", IdempotencyKey: "k", Op: &boardpb.Command_Enqueue{Enqueue: op}}}
}

func TestTheNodeFillsInABulkCommandWithoutChangingTheCallers(t *testing.T) {
	own, request := &wirepb.ApplyRequest{}, postOf("claims/a")
	if refused := new(Port).shareBulk(own, request); refused != nil || !proto.Equal(own, request) {
		t.Fatalf("got %v and %v", own, refused)
	}
	own.Command.Actor = &boardpb.Actor{Principal: "ann"}
	if !proto.Equal(request, postOf("claims/a")) {
		t.Errorf("a repeat would send %v", request)
	}
}

func TestABulkCommandThatGRPCCouldNotCarryIsRefused(t *testing.T) {
	if refused := new(Port).shareBulk(&wirepb.ApplyRequest{}, postOf("claims/\xff")); refused.GetCode() != boardpb.Code_CODE_BAD_ENCODING {
		t.Errorf("got %v", refused)
	}
}

func TestAnAnswerIsCopiedIfTheStateMayHoldItsEndedLeases(t *testing.T) {
	batch := &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{}}}
	plain, ended := &boardpb.Result{Key: "claims/a"}, &boardpb.Result{Ended: []*boardpb.Ended{{Key: "claims/a"}}}
	for r, want := range map[*boardpb.Result]bool{ended: true, {Results: []*boardpb.Result{plain, ended}}: true, {Results: []*boardpb.Result{plain}}: false} {
		if got := mayBeRemembered(batch, r); got != want {
			t.Errorf("%v: got %t", r, got)
		}
	}
}
