package triggercause

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// WasDeleted tells whether somebody has deleted the version of k that a trigger has copied into an item. The reader of
// that item is then warned that its input was withdrawn. k and space may be nil.
func WasDeleted(k *state.Key, space *state.Space, version uint64) bool {
	switch {
	case space == nil || space.Mode == boardpb.Mode_MODE_APPEND:
		items := k.Items(space)
		return items.Find(version) == items.Find(version+1)
	case k == nil: // in those two modes a purge may have removed the key, which withdraws nothing
		return space.Mode != boardpb.Mode_MODE_LEASED && space.Mode != boardpb.Mode_MODE_OWNED
	}
	return k.Find(version) < k.History().Len()-k.SinceDelete().Len()
}
