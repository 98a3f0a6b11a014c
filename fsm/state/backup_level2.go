package state

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// This file converts the records of a backup from feature level 3 down to level 2. See backup.go.

// level2BoardBytes is the highest max_board_bytes below feature level 3, where no memory budget guards the nodes.
const level2BoardBytes = 1 << 30

// level3Feature names what a record holds that a user asked for and level 2 cannot express, or returns "".
// A new setting or kind of record counts as that until stripLevel3 has a case for it.
func level3Feature(r *boardpb.SnapshotRecord) string {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Head:
		if hasField(v.Head.GetSettings().ProtoReflect(), isLevel3Field) {
			return "settings of feature level 3"
		}
	case *boardpb.SnapshotRecord_Spared, *boardpb.SnapshotRecord_Removed, *boardpb.SnapshotRecord_QueueRule:
	case *boardpb.SnapshotRecord_Entry, *boardpb.SnapshotRecord_Lease, *boardpb.SnapshotRecord_Event: // too many for reflection
	default:
		if arm := r.ProtoReflect().WhichOneof(recordArms); isLevel3Field(arm) {
			return string(arm.Name()) + " records"
		}
	}
	return ""
}

// stripLevel3 returns r if it has nothing of level 3, nil if it has nothing else, and otherwise a copy without
// the fields that firstLevel3Field lists. It never changes r, whose contents belong to the live state.
func stripLevel3(level3 *fieldFilter, r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Removed, *boardpb.SnapshotRecord_QueueRule:
		return nil
	case *boardpb.SnapshotRecord_Spared: // it is older than the history of its key, and counts the same bytes
		r = &boardpb.SnapshotRecord{Board: r.Board, Record: &boardpb.SnapshotRecord_Entry{Entry: v.Spared}}
	case *boardpb.SnapshotRecord_Head:
		if v.Head.GetSettings().GetMaxBoardBytes() > level2BoardBytes {
			r = proto.CloneOf(r)
			r.GetHead().Settings.MaxBoardBytes = level2BoardBytes
		}
	}
	return without(level3, r)
}

// fieldFilter finds certain fields at any depth. It skips the parts of a message that cannot hold one, which
// is most of a board.
type fieldFilter struct {
	is    func(protoreflect.FieldDescriptor) bool
	leads map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor // by message: its fields that match, or can hold one that does
}

func newFieldFilter(is func(protoreflect.FieldDescriptor) bool) *fieldFilter {
	f := &fieldFilter{is: is, leads: map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor{}}
	holders := map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor{}
	var found []protoreflect.FieldDescriptor
	for todo := []protoreflect.MessageDescriptor{recordArms.Parent().(protoreflect.MessageDescriptor)}; len(todo) > 0; todo = todo[1:] {
		for i := range todo[0].Fields().Len() {
			switch d := todo[0].Fields().Get(i); {
			case is(d):
				found = append(found, d)
			case d.Message() != nil:
				if holders[d.Message()] = append(holders[d.Message()], d); len(holders[d.Message()]) == 1 {
					todo = append(todo, d.Message())
				}
			}
		}
	}
	for ; len(found) > 0; found = found[1:] {
		m := found[0].ContainingMessage()
		if f.leads[m] = append(f.leads[m], found[0]); len(f.leads[m]) == 1 {
			found = append(found, holders[m]...)
		}
	}
	return f
}

// each visits the fields that m sets, with the message that has each.
func (f *fieldFilter) each(m protoreflect.Message, visit func(protoreflect.Message, protoreflect.FieldDescriptor)) {
	for _, d := range f.leads[m.Descriptor()] {
		switch {
		case !m.Has(d):
		case f.is(d):
			visit(m, d)
		case d.IsList():
			for list, i := m.Get(d).List(), 0; i < list.Len(); i++ {
				f.each(list.Get(i).Message(), visit)
			}
		default:
			f.each(m.Get(d).Message(), visit)
		}
	}
}

// without returns m if it sets none of the fields, and otherwise a copy in which they are unset.
func without[M proto.Message](f *fieldFilter, m M) M {
	found := false
	if f.each(m.ProtoReflect(), func(protoreflect.Message, protoreflect.FieldDescriptor) { found = true }); found {
		m = proto.CloneOf(m)
		f.each(m.ProtoReflect(), protoreflect.Message.Clear)
	}
	return m
}

// isOfPathLock tells the records that only a board with locks on paths has.
func isOfPathLock(r *boardpb.SnapshotRecord) bool {
	return IsPathLock(r.GetLease().GetKey()) || r.GetWait().GetLock() != nil
}

// withoutPathLocks converts a record of a board for a backup of feature level 2. A restore ends every lock
// anyway. It returns r if that needs no change, nil if it is left out, and otherwise a copy.
func withoutPathLocks(b *Board, r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch {
	case isOfPathLock(r):
		return nil
	case treesOf(b).locks == nil:
	case r.GetHead() != nil:
		r = proto.CloneOf(r)
		b.PathLocks("", func(l *boardpb.Lease) bool {
			r.GetHead().LiveBytes -= LockBytes(l.Key)
			return true
		})
	case r.GetLoop() != nil:
		if locks := len(b.LockKeysOf(r.GetLoop())); locks > 0 {
			r = proto.CloneOf(r)
			r.GetLoop().Holds -= uint32(locks)
		}
	}
	return r
}
