package state

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// Records are copied, hashed and read by hand, for speed. Each subtest is named after the code that must know a new field.
func TestNoPlaceLacksAStoredField(t *testing.T) {
	t.Parallel()
	t.Run("clone.go", clonesCopyEveryField)
	t.Run("digest.go", func(t *testing.T) {
		digestsCoverEveryField(t)
		clusterDigestCoversEveryField(t)
		laterDigestsCoverEveryField(t)
	})
	t.Run("reader.go", readersRestoreEveryField)
	t.Run("record_folded.go", foldingKeepsEveryField)
	t.Run("level.go", level6StoresOnlyReleasedFields)
	t.Run("decisions", func(t *testing.T) {
		const decided = 1812
		if got := countStoredFields(func(protoreflect.FieldDescriptor) bool { return false }); got != decided {
			t.Errorf(`the stored fields have changed. Go through this list, and then set decided to %d:
sound.go: a field with a valid range needs a check, which guards imports
room_memory.go: a text or a list needs a price
restore_time.go: a board time from which the board still decides something needs a shift
record_folded.go: a field that a claim or a completion changes must be folded, or finished items take more memory`, got)
		}
	})
}

func filledRecord[M proto.Message]() M {
	var none M
	m := none.ProtoReflect().New()
	fill(m, new(int))
	return m.Interface().(M)
}

// keepsEveryField names each field that a function loses. It also tries each field with a second value.
func keepsEveryField[M proto.Message](t *testing.T, function string, through func(M) M) {
	t.Helper()
	var lost []protoreflect.FullName
	compare := func(want M) {
		got := through(want)
		if any(got) == any(want) {
			t.Fatalf("%s returns its argument instead of a copy", function)
		}
		fields := want.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			d, g, w := fields.Get(i), got.ProtoReflect(), want.ProtoReflect()
			if (g.Has(d) != w.Has(d) || !g.Get(d).Equal(w.Get(d))) && !slices.Contains(lost, d.FullName()) {
				lost = append(lost, d.FullName())
			}
		}
	}
	record := filledRecord[M]()
	compare(record)
	change(record.ProtoReflect(), "", func(string) { compare(record) })
	proto.Reset(record)
	if compare(record); lost != nil {
		t.Errorf("%s loses %v", function, lost)
	}
}

func clonesCopyEveryField(t *testing.T) {
	keepsEveryField(t, "copyLoop", CloneLoop)
	keepsEveryField(t, "copyLease", CloneLease)
	keepsEveryField(t, "copyUsage", func(u *boardpb.Usage) *boardpb.Usage { return copyUsage(new(boardpb.Usage), u) })
	keepsEveryField(t, "copyEntry", func(e *boardpb.Entry) *boardpb.Entry { return copyEntry(new(boardpb.Entry), e) })
	keepsEveryField(t, "withText", func(f *boardpb.File) *boardpb.File { return withText(f, f.Text) })
	keepsEveryField(t, "cloneAudit", cloneAudit)
	keepsEveryField(t, "cloneCluster", cloneCluster)
	keepsEveryField(t, "cloneCounts", cloneCounts)
	keepsEveryField(t, "CloneEnded", CloneEnded)
	keepsEveryField(t, "CloneMember", CloneMember)
	keepsEveryField(t, "ClonePhase", ClonePhase)
	keepsEveryField(t, "ClonePrevious", ClonePrevious)
	keepsEveryField(t, "CloneRule", CloneRule)
}

func readersRestoreEveryField(t *testing.T) {
	var e encoder
	keepsEveryField(t, "readKept", func(k *boardpb.Kept) *boardpb.Kept {
		e.kept("default", k)
		return readKept(e.written())
	})
	keepsEveryField(t, "readEvent", func(v *boardpb.Event) *boardpb.Event {
		e.event("default", v)
		return readEvent(e.written())
	})
	keepsEveryField(t, "the reader of entries", func(v *boardpb.Entry) *boardpb.Entry {
		return e.pack(packed{sum: e.entry("default", v)}).entry()
	})
	keepsEveryField(t, "the reader of leases", func(l *boardpb.Lease) *boardpb.Lease {
		return e.pack(packed{sum: e.lease("default", l)}).lease()
	})
}

// laterDigestsCoverEveryField checks the tables that feature level 1 lacks, which have no golden vectors.
func laterDigestsCoverEveryField(t *testing.T) {
	hashesEveryField(t, (*encoder).job)
	hashesEveryField(t, (*encoder).spared)
	hashesEveryField(t, (*encoder).removed)
	hashesEveryField(t, (*encoder).rule)
	hashesEveryField(t, (*encoder).groupRule)
	hashesEveryField(t, (*encoder).followUp)
	hashesEveryField(t, (*encoder).steered)
	hashesEveryField(t, (*encoder).trigger)
	hashesEveryField(t, (*encoder).firing)
	hashesEveryField(t, (*encoder).attemptLog)
	hashesEveryField(t, (*encoder).itemCounts)
	hashesEveryField(t, (*encoder).failureStreak)
	hashesEveryField(t, (*encoder).itemReview)
	hashesEveryField(t, (*encoder).pointer)
	hashesEveryField(t, (*encoder).upload)
	hashesEveryField(t, (*encoder).storedFile)
	hashesEveryField(t, (*encoder).groupTurn)
	hashesEveryField(t, (*encoder).awaited)
	hashesEveryField(t, (*encoder).askedKeys)
	hashesEveryField(t, (*encoder).expirySweep)
	hashesEveryField(t, (*encoder).piece)
	hashesEveryField(t, (*encoder).leaseScope)
}

func hashesEveryField[M proto.Message](t *testing.T, sum func(*encoder, string, M) Sum) {
	t.Helper()
	var e encoder
	record := filledRecord[M]()
	whole := sum(&e, "default", record)
	change(record.ProtoReflect(), string(proto.MessageName(record)), func(path string) {
		if sum(&e, "default", record) == whole {
			t.Errorf("%s is not in the digest", path)
		}
	})
}
