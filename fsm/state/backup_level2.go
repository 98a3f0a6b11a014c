package state

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// This file converts the records of a backup from feature level 3 down to level 2. See backup.go.

// level2BoardBytes is the highest max_board_bytes below feature level 3, where no memory budget guards the nodes.
const level2BoardBytes = 1 << 30

// level3Feature returns the name of a feature that the record uses and level 2 cannot express, or "". Only features that a
// user asked for count. Those are the settings and the kinds of record of level 3, except for the kinds that stripLevel3
// converts or leaves out.
func level3Feature(r *boardpb.SnapshotRecord) string {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Head:
		if hasField(v.Head.GetSettings().ProtoReflect(), isLevel3Field) {
			return "settings of feature level 3"
		}
	case *boardpb.SnapshotRecord_Spared, *boardpb.SnapshotRecord_Removed, *boardpb.SnapshotRecord_QueueRule: // see stripLevel3
	// Level 2 has these kinds too. They are too numerous for the slow check by reflection below.
	case *boardpb.SnapshotRecord_Entry, *boardpb.SnapshotRecord_Lease, *boardpb.SnapshotRecord_Event:
	default:
		if arm := r.ProtoReflect().WhichOneof(recordArms); isLevel3Field(arm) {
			return string(arm.Name()) + " records"
		}
	}
	return ""
}

// stripLevel3 returns r if it has nothing of level 3, and nil if the whole record belongs to level 3. Otherwise it returns a
// copy without the fields that firstLevel3Field lists. It never changes r, whose contents belong to the live state.
func stripLevel3(level3 *fieldFilter, r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Removed, *boardpb.SnapshotRecord_QueueRule:
		return nil
	// A spared record is a version that has left its key's history, but that an item still needs. It can become a plain entry,
	// because it is older than the rest of that history, and counts for the same bytes.
	case *boardpb.SnapshotRecord_Spared:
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

// newFieldFilter makes two passes. The first goes down from SnapshotRecord through all message types. It finds the fields that
// match, and notes for each type the fields that hold it. The second goes back up from the matches, and fills leads.
func newFieldFilter(is func(protoreflect.FieldDescriptor) bool) *fieldFilter {
	f := &fieldFilter{is: is, leads: map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor{}}
	holders := map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor{}
	var found []protoreflect.FieldDescriptor
	snapshotRecord := recordArms.Parent().(protoreflect.MessageDescriptor)
	for todo := []protoreflect.MessageDescriptor{snapshotRecord}; len(todo) > 0; todo = todo[1:] {
		for i := range todo[0].Fields().Len() {
			switch d := todo[0].Fields().Get(i); {
			case is(d):
				found = append(found, d)
			case d.Message() != nil:
				holders[d.Message()] = append(holders[d.Message()], d)
				if len(holders[d.Message()]) == 1 { // this type is met for the first time
					todo = append(todo, d.Message())
				}
			}
		}
	}
	for ; len(found) > 0; found = found[1:] {
		m := found[0].ContainingMessage()
		f.leads[m] = append(f.leads[m], found[0])
		if len(f.leads[m]) == 1 { // m is now known to lead to a match, and so do the fields that hold it
			found = append(found, holders[m]...)
		}
	}
	return f
}

// each visits the matching fields that are set in m, at any depth. It passes each field with the message that has it.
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
	f.each(m.ProtoReflect(), func(protoreflect.Message, protoreflect.FieldDescriptor) { found = true })
	if found {
		m = proto.CloneOf(m)
		f.each(m.ProtoReflect(), protoreflect.Message.Clear)
	}
	return m
}

// isOfPathLock tells whether a record is a lock on a path, or a wait for one.
func isOfPathLock(r *boardpb.SnapshotRecord) bool {
	return IsPathLock(r.GetLease().GetKey()) || r.GetWait().GetLock() != nil
}

// withoutPathLocks removes the locks on paths from a record, for a backup of feature level 2. That loses nothing, because a
// restore ends every lock anyway. It returns r if r needs no change, nil if r is left out, and otherwise a copy.
func withoutPathLocks(b *Board, r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch {
	case isOfPathLock(r):
		return nil
	case treesOf(b).locks == nil: // the board has no locks, so no count below needs correcting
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
