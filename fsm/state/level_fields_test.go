package state

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// An import with a field that isLevel2Field misses is accepted by new nodes and refused by old ones.
func TestLevel1StoresOnlyTheFieldsThatWereReleased(t *testing.T) {
	const released = 506
	got := countStoredFields(func(d protoreflect.FieldDescriptor) bool { return isLevel2Field(d) || isLevel3Field(d) })
	if got != released {
		t.Errorf("level 1 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func TestLevel2StoresOnlyTheFieldsThatWereReleased(t *testing.T) {
	const released = 918
	if got := countStoredFields(isLevel3Field); got != released {
		t.Errorf("level 2 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func TestLevel3StoresOnlyTheFieldsThatWereReleased(t *testing.T) {
	const released = 1037
	if got := countStoredFields(isLevel4Field); got != released {
		t.Errorf("level 3 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func TestLevel4StoresOnlyTheFieldsThatWereReleased(t *testing.T) {
	const released = 1290
	if got := countStoredFields(isLevel5Field); got != released {
		t.Errorf("level 4 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func TestLevel5StoresOnlyTheFieldsThatWereReleased(t *testing.T) {
	const released = 1433
	if got := countStoredFields(isLevel6Field); got != released {
		t.Errorf("level 5 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func level6StoresOnlyReleasedFields(t *testing.T) {
	const released = 1605
	if got := countStoredFields(isLevel7Field); got != released {
		t.Errorf("level 6 has %d stored fields, and was released with %d: list each new field in firstLevel7Field", got, released)
	}
}

func countStoredFields(skip func(protoreflect.FieldDescriptor) bool) int {
	seen := map[protoreflect.FullName]bool{}
	var visit func(protoreflect.MessageDescriptor)
	visit = func(m protoreflect.MessageDescriptor) {
		for i := range m.Fields().Len() {
			d := m.Fields().Get(i)
			if seen[d.FullName()] || skip(d) {
				continue
			}
			if seen[d.FullName()] = true; d.Message() != nil {
				visit(d.Message())
			}
		}
	}
	visit(new(boardpb.SnapshotRecord).ProtoReflect().Descriptor())
	return len(seen)
}
