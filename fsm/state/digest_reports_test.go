package state

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

func writesAsReflectionDoes[M proto.Message](t *testing.T, write func(*encoder, string, M) Sum, others ...M) {
	record := filledRecord[M]()
	fields := record.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		without := proto.CloneOf(record)
		without.ProtoReflect().Clear(fields.Get(i))
		others = append(others, without)
	}
	for _, v := range append(others, record) {
		var byHand, reflected encoder
		write(&byHand, "b", v)
		if reflected.message(v, nil); !bytes.Equal(byHand.written(), reflected.b) {
			t.Errorf("%v is written as %x instead of %x", v, byHand.written(), reflected.b)
		}
	}
}

func TestLogsAndCountsAreWrittenAsReflectionDoes(t *testing.T) {
	writesAsReflectionDoes(t, (*encoder).attemptLog, &boardpb.AttemptLog{Process: &boardpb.Process{}, WallMs: -1})
	writesAsReflectionDoes(t, (*encoder).itemCounts, &boardpb.ItemCounts{Attempts: []*boardpb.AttemptCounts{{}, {Values: []float64{0}}}})
}
