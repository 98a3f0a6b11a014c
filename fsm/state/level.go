package state

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// Level2 is the first feature level after the release of format 1. A rule that changes what the state
// machine decides or stores applies only from the entry that raises the level, so an older log
// replays as it ran.
const Level2 = 2

// AtLevel tells whether the rules of a feature level apply.
func (s *State) AtLevel(level uint32) bool { return s.cluster.Level >= level }

// AtLevel tells whether the rules of a feature level apply to this commit.
func (x *Txn) AtLevel(level uint32) bool { return x.s.AtLevel(level) }

// AtLevel tells whether the cluster had reached a feature level when the View was made.
func (b *Board) AtLevel(level uint32) bool { return b.view.cluster.Level >= level }

// isLevel2Field lists the fields of stored records that feature level 1 does not have.
func isLevel2Field(d protoreflect.FieldDescriptor) bool {
	switch n := d.Number(); d.ContainingMessage().Name() {
	case "SnapshotRecord":
		return n >= 70 && d.ContainingOneof() != nil
	case "Namespace":
		return n >= 12
	case "Entry":
		return n >= 19
	case "Lease":
		return n >= 27
	case "Previous":
		return n >= 9
	case "Ended":
		return n >= 7
	case "Claim":
		return n >= 6
	case "ClaimNext":
		return n >= 5
	case "Posted":
		return n >= 4
	case "Digest":
		return n >= 11
	case "FileWait":
		return n >= 4
	case "FileSeen":
		return n >= 5
	case "Member":
		return n >= 30
	case "Usage":
		return n >= 8
	}
	return false
}

// RecordLevel is the feature level that a cluster needs in order to store a record.
func RecordLevel(r *boardpb.SnapshotRecord) uint32 {
	if hasLevel2Field(r.ProtoReflect()) {
		return Level2
	}
	return 1
}

func hasLevel2Field(m protoreflect.Message) (found bool) {
	m.Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch found = isLevel2Field(d); {
		case found, d.Message() == nil:
		case d.IsList():
			for i := 0; i < v.List().Len() && !found; i++ {
				found = hasLevel2Field(v.List().Get(i).Message())
			}
		default:
			found = hasLevel2Field(v.Message())
		}
		return !found
	})
	return found
}
