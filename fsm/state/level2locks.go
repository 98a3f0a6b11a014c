package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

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
