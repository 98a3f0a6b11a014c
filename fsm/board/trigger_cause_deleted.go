package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// CauseWasDeleted tells whether somebody has deleted the version of k that a trigger has copied into an item. The reader of
// that item is then warned that its input was withdrawn. k and space may be nil.
func CauseWasDeleted(k *state.Key, space *state.Space, version uint64) bool {
	switch {
	case space == nil || space.Mode == boardpb.Mode_MODE_APPEND:
		// Find gives the index of the first entry at or above a version. Equal indexes mean that the key no longer has this version.
		items := k.Items(space)
		return items.Find(version) == items.Find(version+1)
	case k == nil: // in the modes leased and owned, a purge may have removed the key, which withdraws nothing
		return space.Mode != boardpb.Mode_MODE_LEASED && space.Mode != boardpb.Mode_MODE_OWNED
	}
	// The version was deleted if it lies before the versions that were written since the key's last deletion.
	index := k.Find(version)
	firstSinceDelete := k.History().Len() - k.SinceDelete().Len()
	return index < firstSinceDelete
}
