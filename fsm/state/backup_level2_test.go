package state

import (
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// A failure here asks for a case in encoder.record or in stripLevel3.
func TestEveryFieldOfLevel3IsStrippedFromACopyAndItsDigest(t *testing.T) {
	filter, r, fields := newFieldFilter(isLevel3Field), &boardpb.SnapshotRecord{Board: "b"}, 0
	setEachLevel3Field(r.ProtoReflect(), nil, func(d protoreflect.FieldDescriptor) {
		if isOfJob(r) || r.GetFollowUp() != nil || r.GetSteered() != nil || r.GetTrigger() != nil || r.GetFiring() != nil || r.GetUpload() != nil || r.GetStoredFile() != nil ||
			r.GetPatternRuns() != nil || r.GetAncestry() != nil || r.GetGroupTurn() != nil || r.GetJobStep() != nil ||
			r.GetJobWait() != nil || r.GetAwaited() != nil ||
			r.GetAttemptLog() != nil || r.GetItemCounts() != nil || r.GetFailureStreak() != nil || r.GetItemReview() != nil || r.GetPointer() != nil { // no backup for an older client has these
			return
		}
		fields++
		if settings := r.GetHead().GetSettings(); settings != nil { // only a head that loads has a digest
			r.GetHead().Name, settings.Namespaces = "b", DefaultSettings().Namespaces
		}
		if feature := level3Feature(without(newFieldFilter(isLevel4Field), r)); feature != "" {
			t.Errorf("%s stops the backups of released clients, as %q", d.FullName(), feature)
		}
		var e encoder
		before := proto.CloneOf(r)
		stripped := stripLevel3(filter, r)
		if RecordLevel(stripped) > Level2 || !proto.Equal(r, before) {
			t.Errorf("stripping %s gives %v and leaves %v", d.FullName(), stripped, r)
		}
		if e.record(r) == e.record(stripped) {
			t.Errorf("stripping %s from %v does not change the digest", d.FullName(), r)
		}
	})
	if fields == 0 {
		t.Error("no field of level 3 was found")
	}
}

// setEachLevel3Field sets one field at a time, with the messages that lead to it.
func setEachLevel3Field(m protoreflect.Message, path []protoreflect.MessageDescriptor, each func(protoreflect.FieldDescriptor)) {
	if slices.Contains(path, m.Descriptor()) {
		return
	}
	for i := range m.Descriptor().Fields().Len() {
		d := m.Descriptor().Fields().Get(i)
		var v protoreflect.Value
		if d.IsList() {
			v = nonZero(m.Mutable(d).List().NewElement())
			m.Mutable(d).List().Append(v)
		} else {
			v = nonZero(m.NewField(d))
			m.Set(d, v)
		}
		if isLevel3Field(d) {
			each(d)
		} else if d.Message() != nil {
			setEachLevel3Field(v.Message(), append(path, m.Descriptor()), each)
		}
		m.Clear(d)
	}
}

func nonZero(zero protoreflect.Value) protoreflect.Value {
	for _, v := range []any{true, "1", int32(1), int64(1), uint32(1), uint64(1), protoreflect.EnumNumber(1), []byte("1")} {
		if reflect.TypeOf(v) == reflect.TypeOf(zero.Interface()) {
			return protoreflect.ValueOf(v)
		}
	}
	return zero
}

func TestABackupOfLevel2HasTheClusterRecordAndTheCapOfThatLevel(t *testing.T) {
	filter := newFieldFilter(isLevel3Field)
	cluster := &boardpb.ClusterRecord{MemoryBudgetBytes: 1, Restores: 2, Nodes: []*boardpb.Node{{Id: "a", MemoryBytes: 3}}}
	if got := without(filter, cluster); !proto.Equal(got, &boardpb.ClusterRecord{Restores: 2, Nodes: []*boardpb.Node{{Id: "a"}}}) || cluster.Nodes[0].MemoryBytes != 3 {
		t.Errorf("the cluster record becomes %v, and leaves %v", got, cluster)
	}
	for limit, want := range map[uint64]uint64{0: 0, 1 << 20: 1 << 20, 1 << 40: 1 << 30} {
		head := &boardpb.BoardHead{Settings: &boardpb.BoardSettings{MaxBoardBytes: limit}}
		got := stripLevel3(filter, &boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Head{Head: head}}).GetHead()
		if got.Settings.MaxBoardBytes != want || head.Settings.MaxBoardBytes != limit {
			t.Errorf("max_board_bytes=%d becomes %v, and leaves %v", limit, got, head)
		}
	}
}
