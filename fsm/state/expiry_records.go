package state

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// This file removes the records that a sweep has found to be due. Package board decides which of them are still needed.

// ExpireSpared removes a version that has left its key's history before.
func (x *Txn) ExpireSpared(e *boardpb.Entry) {
	at := sparedKey(e.Key, e.Version)
	p, _ := lookup(x, sparedTable, at)
	x.noteExpired(e)
	x.head.removeVersion(p)
	sparedTable.put(x, at, nil, true)
}

// ExpireOldest removes the oldest version of a key, whose header is e. The key must have a later one. If isNeeded, the version only
// leaves the history, as at the history's limit: an item that names it can still read it.
func (x *Txn) ExpireOldest(e *boardpb.Entry, isNeeded bool) {
	k := newKey(x.Key(e.Key))
	if isNeeded {
		x.s.budget.Spend(limits.ChangeWork)
		x.dropOldest(e.Key, k)
	} else {
		x.noteExpired(e)
		x.recordPostedVersion(e.Key, k)
		x.head.removeVersion(k.versions[0])
		k.dropOldest()
	}
	if e.Appended {
		k.recheckAppended()
	}
	entryTable.put(x, e.Key, k, false)
}

// noteExpired is called before a version is removed.
func (x *Txn) noteExpired(e *boardpb.Entry) {
	x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*(len(e.Cites)+len(e.Attachments)))
	x.NoteLostResult(e)
}

// OldestHeader is the header of the oldest version in the history.
func (k *Key) OldestHeader() *boardpb.Entry { return k.History().list[0].header() }

// HasSpared tells whether versions of a key that have left its history are still kept. It misses those that this Txn has spared.
func (x *Txn) HasSpared(key string) (found bool) {
	x.eachSpared(key, func(p *packed) bool {
		_, found = lookup(x, sparedTable, sparedKey(key, p.Version))
		return !found
	})
	return found
}

// IsBeforeDelete tells whether the key of a version has been deleted since.
func (x *Txn) IsBeforeDelete(e *boardpb.Entry) bool { return e.Version <= x.Key(e.Key).deleted() }

// IsPinned tells whether the wait of a job has a version as the input or the result of an item that it waited for.
func (x *Txn) IsPinned(e *boardpb.Entry) bool { return x.isPinned(x.Key(e.Key), e.Key, e.Version) }

// HasWaitingFollower tells whether an unfinished item comes after a finished one, and is to get its result.
func (x *Txn) HasWaitingFollower(l *boardpb.Lease) bool {
	if x.b.after.followed+len(x.b.lineage.parked) == 0 {
		return false
	}
	return slices.ContainsFunc(x.entriesOfFollowers(l), func(entry string) bool { return x.b.wants(entry, lineage.StatusRev(l)) })
}

// ExpireTomb forgets a key that has no value, and that is neither an item nor held. Its numbers become the board's floors.
func (x *Txn) ExpireTomb(key string) {
	x.s.budget.Spend(2 * limits.ChangeWork)
	at, _ := tombAt(key, x.Key(key), x.b.packedLease(key))
	rev, _ := splitRevKey(at)
	x.forget(key, rev)
}

// ExpireMark removes an invalidation if its record is gone and nothing rests on it. Otherwise it tells that the invalidation stays.
func (x *Txn) ExpireMark(ref string) (stays bool) {
	if !x.b.idle.Contains(ref) {
		return true
	}
	x.s.budget.Spend(limits.ChangeWork)
	v := x.Invalidation(ref)
	x.head.liveBytes -= MarkBytes(v)
	// One such mark tells readers that a broken chain of citations may hide an invalidation (see dropMarks). It needs no reason.
	isLast := x.b.idle.Len()-len(markTable.staged(x).list) <= 1
	if !isLast || x.b.citing.Len()+x.b.lineage.ancestry.memory == 0 {
		markTable.put(x, ref, nil, true)
		return false
	}
	if v.Reason != "" {
		v = proto.CloneOf(v)
		v.Reason = ""
		markTable.put(x, ref, v, false)
	}
	x.head.liveBytes += MarkBytes(v)
	return true
}
