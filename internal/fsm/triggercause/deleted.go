package triggercause

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// WasDeleted tells whether a delete has withdrawn a version of k that a trigger has copied. k and space may be nil.
func WasDeleted(k *state.Key, space *state.Space, version uint64) bool {
	switch {
	case space == nil || space.Mode == boardpb.Mode_MODE_APPEND:
		items := k.Items(space)
		return items.Find(version) == items.Find(version+1)
	case k == nil: // a purge takes items and results away, but does not withdraw what they say
		return space.Mode != boardpb.Mode_MODE_LEASED && space.Mode != boardpb.Mode_MODE_OWNED
	}
	return k.Find(version) < k.History().Len()-k.SinceDelete().Len()
}
