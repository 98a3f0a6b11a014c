package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A file that adds up to its digest may still say anything: somebody can have written it. A node
// that restores it refuses it or has a board, and what that is survives a snapshot.
func TestARestoreOfAnyRecordsLeavesANodeAlive(outer *testing.T) {
	var all []*boardpb.SnapshotRecord
	for _, s := range seedScripts(outer, "s1.8_12_fork", "x8_executions", "s3.7_audit", "s2.9_35_park", "s2.9_33_claim_next") {
		for _, name := range s.main.View().BoardNames() {
			s.main.View().Board(name).Export(func(r *boardpb.SnapshotRecord) error {
				r = proto.CloneOf(r)
				if r.Board = "b"; r.GetHead() != nil {
					r.GetHead().Name = "b"
				}
				all = append(all, r)
				return nil
			})
		}
	}
	taken, tried := 0, 0
	rapid.Check(outer, func(t *rapid.T) {
		records := drawRecords(t, all)
		var data bytes.Buffer
		for _, r := range records {
			if _, err := protodelim.MarshalTo(&data, r); err != nil {
				return // a text that is no UTF-8
			}
		}
		saved := foldedAnyhow(records)
		if saved == nil || data.Len() > state.MaxPartBytes {
			return // nobody gets that far
		}
		r := newRig(outer)
		r.do(levelOf(MaxLevel))
		tried++
		digest := saved.Digest()
		do := func(c *boardpb.Command) *boardpb.Result {
			c.Actor = everyRole()
			return r.do(c)
		}
		do(&boardpb.Command{Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{Restore: "r", Part: 1, Data: data.Bytes()}}})
		if got := do(&boardpb.Command{Op: &boardpb.Command_BoardRestore{BoardRestore: &boardpb.BoardRestore{Name: "b", Restore: "r", Parts: 1,
			Rev: saved.Rev(), Digest: digest[:]}}}); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			return // refused, and alive
		}
		taken++
		loop := do(&boardpb.Command{Board: "b", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}).Loop
		for _, c := range []*boardpb.Command{
			{Loop: loop, Seq: 1, Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "**"}}},
			{Loop: loop, Seq: 2, Op: &boardpb.Command_PhaseLock{PhaseLock: &boardpb.PhaseLock{Phase: "research"}}},
			{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1")}}},
			{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: "plan", Value: []byte("1"), Overwrite: true}}},
			{Op: &boardpb.Command_ExecutionBegin{ExecutionBegin: &boardpb.ExecutionBegin{Id: "again", FreshPhases: true}}},
			{Board: state.ClusterBoard, Op: &boardpb.Command_BoardCompact{BoardCompact: &boardpb.BoardCompact{Name: "b", BeforeRev: 3}}},
			{Board: state.ClusterBoard, Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: "b", Name: "c"}}},
		} {
			if c.Board = "b"; isCluster(c) {
				c.Board = state.ClusterBoard
			}
			do(c)
			r.now += 3_600_000
		}
		if got, want := restored(r.fsm).View().Digest(), r.fsm.View().Digest(); got != want {
			t.Fatalf("after a snapshot the digest is %x, was %x", got, want)
		}
	})
	if outer.Logf("%d of %d files were taken", taken, tried); taken == 0 {
		outer.Error("none was taken: nothing was tested")
	}
}

// drawRecords is a board's records with some left out, some twice, some moved, and fields changed.
func drawRecords(t *rapid.T, all []*boardpb.SnapshotRecord) (out []*boardpb.SnapshotRecord) {
	first := rapid.IntRange(0, len(all)-1).Draw(t, "first")
	for all[first].GetHead() == nil {
		first--
	}
	for i := first; i < len(all) && (i == first || all[i].GetHead() == nil); i++ {
		out = append(out, proto.CloneOf(all[i]))
	}
	for n := range rapid.IntRange(0, 3).Draw(t, "changes") {
		i := rapid.IntRange(0, len(out)-1).Draw(t, fmt.Sprint("record ", n))
		switch rapid.IntRange(0, 7).Draw(t, "what") {
		case 0:
			out = slices.Delete(out, i, i+1)
		case 1:
			out = append(out, proto.CloneOf(out[i]))
		case 2:
			j := rapid.IntRange(0, len(out)-1).Draw(t, "with")
			out[i], out[j] = out[j], out[i]
		default:
			spoil(t, out[i].ProtoReflect())
		}
		if len(out) == 0 {
			break
		}
	}
	return out
}

// spoil changes one field somewhere in a message, but the board's name.
func spoil(t *rapid.T, m protoreflect.Message) {
	var set []protoreflect.FieldDescriptor
	m.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		if f.Name() != "board" && f.Name() != "name" {
			set = append(set, f)
		}
		return true
	})
	if len(set) == 0 {
		return
	}
	f := rapid.SampledFrom(set).Draw(t, "field")
	v := m.Get(f)
	switch {
	case f.IsList() || f.IsMap():
		m.Clear(f)
	case f.Message() != nil:
		if rapid.IntRange(0, 5).Draw(t, "clear") == 0 {
			m.Set(f, m.NewField(f))
			return
		}
		spoil(t, v.Message())
	case f.Kind() == protoreflect.StringKind:
		m.Set(f, protoreflect.ValueOfString(rapid.SampledFrom([]string{"", "b", "claims/x", "a//b", "\x00", "phase:x", "facts/a"}).Draw(t, "text")))
	case f.Kind() == protoreflect.BytesKind:
		m.Set(f, protoreflect.ValueOfBytes(rapid.SampledFrom([][]byte{nil, []byte("{}"), []byte("]"), []byte("{")}).Draw(t, "bytes")))
	case f.Kind() == protoreflect.Uint64Kind:
		m.Set(f, protoreflect.ValueOfUint64(rapid.SampledFrom([]uint64{0, 1, v.Uint() + 1, v.Uint() - 1, 1 << 40, 1<<64 - 1}).Draw(t, "number")))
	case f.Kind() == protoreflect.Int64Kind:
		m.Set(f, protoreflect.ValueOfInt64(rapid.SampledFrom([]int64{0, -1, v.Int() + 1, 1<<63 - 1, -1 << 63}).Draw(t, "number")))
	case f.Kind() == protoreflect.Uint32Kind:
		m.Set(f, protoreflect.ValueOfUint32(rapid.SampledFrom([]uint32{0, 1, 1<<32 - 1}).Draw(t, "number")))
	case f.Kind() == protoreflect.EnumKind:
		m.Set(f, protoreflect.ValueOfEnum(rapid.SampledFrom([]protoreflect.EnumNumber{0, 1, 2, 3, 99}).Draw(t, "enum")))
	case f.Kind() == protoreflect.BoolKind:
		m.Set(f, protoreflect.ValueOfBool(!v.Bool()))
	}
}

// foldedAnyhow is what records add up to, or nil.
func foldedAnyhow(records []*boardpb.SnapshotRecord) (b *state.Board) {
	defer func() { recover() }()
	fold := state.NewReplay()
	for _, r := range records {
		if fold.Take(proto.CloneOf(r)) != nil {
			return nil
		}
	}
	b, _ = fold.Board("b")
	return b
}
