package fsm

import (
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
)

// sameDecoded tells how decode and proto.Unmarshal differ on some bytes, if they do.
func sameDecoded(data []byte) string {
	want := &boardpb.Batch{}
	wrong := proto.Unmarshal(data, want)
	got, err := new(decoder).decode(data)
	switch {
	case (err == nil) != (wrong == nil):
		return "one of them takes it"
	case err == nil && !proto.Equal(got, want):
		return "got " + got.String() + ", want " + want.String()
	}
	return ""
}

func TestEntriesAreDecodedAsProtobufDecodesThem(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		batch := &boardpb.Batch{Format: Format, Stamp: &boardpb.Stamp{TMs: 1, Term: 1}}
		for range rapid.IntRange(0, 4).Draw(t, "commands") {
			c := &boardpb.Command{}
			anything(t, c.ProtoReflect(), 3)
			batch.Commands = append(batch.Commands, c)
			if rapid.Bool().Draw(t, "again") { // what names the caller is the same
				batch.Commands = append(batch.Commands, setOf("a/b", "1", 0))
				batch.Commands[len(batch.Commands)-1].Actor, batch.Commands[len(batch.Commands)-1].Loop = c.Actor, c.Loop
			}
		}
		data, err := proto.Marshal(batch)
		if err != nil {
			return // a text is no UTF-8, and nobody can send it
		}
		if why := sameDecoded(data); why != "" {
			t.Fatal(why)
		}
	})
}

// Clients name the incarnation of the board, and the leader writes entropy behind the operation: that is
// what every entry is full of.
func TestACommandAsTheLeaderWritesItIsReadByHand(t *testing.T) {
	named := on("w1", "", 0, appendOf("facts/a", "1"))
	named.IdempotencyKey, named.CallId = "once", "call-1"
	for _, c := range []*boardpb.Command{on("w1", "l-1", 7, setOf("results/w1/a", "1", 3)), on("w1", "l-1", 8, appendOf("facts/a", "1")), named, completeAndNext(), everyStep()} {
		c.Incarnation = "b-1"
		one, err := proto.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		one = protowire.AppendVarint(protowire.AppendTag(one, 9, protowire.VarintType), 1<<40)
		data := protowire.AppendBytes(protowire.AppendTag(nil, 3, protowire.BytesType), one)
		if !new(decoder).command(one, new(slot)) {
			t.Errorf("it was left to protobuf: %v", c)
		}
		if why := sameDecoded(data); why != "" {
			t.Error(why)
		}
	}
}

func completeAndNext() *boardpb.Command {
	return on("w1", "l-1", 9, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: "claims/a", Generation: 1,
		Result: []byte("1"), ResultsKey: "results/w1/a", Next: &boardpb.ClaimNext{Pattern: "claims/*", DurationMs: new(int64(5000))}}}})
}

func everyStep() *boardpb.Command {
	limited := &boardpb.ClaimNext{Pattern: "claims/*", MaxAttempts: 3, TimeLimitMs: 9}
	return on("w1", "l-1", 10, batchOf(stepOf("l-2", completeAndNext().GetComplete()), stepOf("", limited), &boardpb.WorkStep{},
		stepOf("l-2", &boardpb.Complete{Key: "claims/b", Result: []byte("1"), Cites: []string{"facts/a@1"}}),
		stepOf("", &boardpb.Fail{Key: "claims/c", Park: true}), stepOf("l-3", &boardpb.Release{Key: "claims/d"}),
		storing(&boardpb.StepValue{Name: "a", Value: []byte("1")}), storing(), storing(&boardpb.StepValue{Name: "a"}, &boardpb.StepValue{Name: "b"})))
}

func storing(saved ...*boardpb.StepValue) *boardpb.WorkStep {
	return &boardpb.WorkStep{Loop: "l-2", Op: &boardpb.WorkStep_StoreSteps{StoreSteps: &boardpb.StoreSteps{Key: "claims/e", Generation: 2, Steps: saved}}}
}

func FuzzDecode(f *testing.F) {
	c := on("w1", "l-1", 7, setOf("results/w1/a", `{"a":1}`, 3))
	c.GetSet().Source, c.GetSet().Summary = "a source", "a summary"
	seeds := [][]*boardpb.Command{{c, c}, {completeAndNext()}, {everyStep(), everyStep()}, {on("w1", "l-1", 8, appendOf("facts/a", "1")), c}, {on("w2", "l-2", 1, claimOf("claims/a", 10))}}
	for _, commands := range seeds {
		data, err := proto.Marshal(&boardpb.Batch{Format: Format, Stamp: &boardpb.Stamp{TMs: 5, Term: 2}, Commands: commands})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
		f.Add(append(data, data...))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if why := sameDecoded(data); why != "" {
			t.Fatal(why)
		}
	})
}
