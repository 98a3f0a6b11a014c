package board

import (
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// In a namespace with keep_ms, each version goes when it is that old, and an item when it has been finished that long. What an
// unfinished item needs stays. This file decides that for the records that are due.

// reasonExpired is like reasonPurged, for a key that has expired by age.
const reasonExpired = "expired"

// ExpireByAge removes a bounded number of the records that have reached the age of their namespace.
func ExpireByAge(x *state.Txn) {
	s := sweeper{purger{x: x, byRetention: true, reason: reasonExpired, tally: &boardpb.Tally{}}}
	x.Sweep(func(due state.Due) (stays bool) {
		switch {
		case due.Mark != "":
			return x.ExpireMark(due.Mark)
		case due.Version == 0:
			return s.expireItem(due.Key)
		}
		return s.expireVersion(due.Key, due.Version)
	})
}

type sweeper struct{ purger }

func (s sweeper) isDue(key string, wallMs int64) bool {
	return s.x.Space(key).DueWallMs(wallMs) <= s.x.Wall()
}

// keepsWork tells whether an item is unfinished, or an unfinished item needs it.
func (s sweeper) keepsWork(l *boardpb.Lease) bool {
	return state.IsUnfinished(l) || s.isNeeded(l) || s.x.HasWaitingFollower(l)
}

func (s sweeper) expireItem(key string) (stays bool) {
	switch l := s.x.Lease(key); {
	case l == nil: // this commit has removed it with its tombstone
		return false
	case l.Status() == boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED:
		return s.expireTomb(key)
	case s.keepsWork(l):
		return true
	default:
		s.x.Budget().Spend(4 * limits.ChangeWork)
		s.removeItem(l, s.x.Space(key).KeepResults)
		return false
	}
}

// expireTomb forgets a key without a value, once both its tombstone and its last lease are old enough.
func (s sweeper) expireTomb(key string) (stays bool) {
	if l := s.x.Lease(key); l != nil {
		isItem := l.Status() != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED
		if isItem || !s.isDue(key, l.EndedWallMs) {
			return true
		}
	}
	if k := s.x.Key(key); k != nil {
		if k.Live() || k.History().Len() > 1 || !s.isDue(key, k.NewestHeader().WallMs) {
			return true
		}
	}
	s.x.ExpireTomb(key)
	return false
}

// isVersionNeeded tells whether a version is the partial work or the result of an item that keeps its work.
func (s sweeper) isVersionNeeded(e *boardpb.Entry) bool {
	if s.x.IsBeforeDelete(e) {
		return false
	}
	l := itemOfWork(s.x, e)
	if l == nil && s.x.IsNamed(e) { // an item can name a result of an attempt that it no longer lists
		l = s.x.Lease(e.ForClaim.GetKey())
	}
	return l != nil && s.keepsWork(l) || s.x.IsPinned(e)
}

func (s sweeper) expireVersion(key string, version uint64) (stays bool) {
	switch e := s.x.HeaderAt(key, version); {
	case e == nil, s.x.Key(key) == nil: // this commit has removed it with its item
		return false
	case s.x.Key(key).Retains(version):
		return s.expireHistory(key)
	case s.isVersionNeeded(e):
		return true
	default:
		s.x.ExpireSpared(e)
		return false
	}
}

// expireHistory removes the versions of a key that are due, the oldest first, and with the last one the key.
func (s sweeper) expireHistory(key string) (stays bool) {
	x, space := s.x, s.x.Space(key)
	var lastEntry uint64 // the newest of the removed versions that were a part of the key's present value
	var spared bool
	for first := true; first || !x.Budget().Spent(); first = false {
		k := x.Key(key)
		e := k.OldestHeader()
		belongsToItem := space.Mode == boardpb.Mode_MODE_LEASED && !x.IsBeforeDelete(e)
		if belongsToItem || !s.isDue(key, e.WallMs) {
			break
		}
		isNeeded := s.isVersionNeeded(e)
		if k.History().Len() == 1 {
			// Spared versions cannot outlast their key.
			stays = isNeeded || spared || x.HasSpared(key) || s.expireKey(key)
			break
		}
		items := k.Items(space)
		isEntry := items.Find(e.Version+1) > 0
		if isNeeded && (isEntry || k.HasAppended()) { // a job reads all that it has appended, so that cannot leave the history
			stays = true
			break
		}
		if isEntry {
			lastEntry = e.Version
		}
		spared = spared || isNeeded && x.IsNamed(e)
		x.ExpireOldest(e, isNeeded)
	}
	if lastEntry > 0 && x.Key(key) != nil {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_EXPIRE, Surface: boardpb.Surface_SURFACE_KV, Key: key, Version: lastEntry})
	}
	return stays
}

// expireKey removes a key whose only version is due.
func (s sweeper) expireKey(key string) (stays bool) {
	if !s.x.Key(key).Live() {
		return s.expireTomb(key)
	}
	s.x.Budget().Spend(3 * limits.ChangeWork)
	s.x.NoteLostResult(s.x.Key(key).NewestHeader())
	s.remove(key)
	return false
}
