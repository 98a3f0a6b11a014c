package state

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A purge removes only keys that nothing needs. An erasure removes any key, so this file does what is left to do around Remove.

// versionsErasedPerStep is how many versions of one key a commit of an erasure gives up.
const versionsErasedPerStep = 2048

// ErasedReason takes the place of the reason that a job's wait has copied from an erased item.
const ErasedReason = "erased"

// ErasableKeyBytes is what the erasure of a key counts as freed. It leaves out the earlier states of the key's lease, to which the
// erasure itself may add between its steps.
func (x *Txn) ErasableKeyBytes(key string) uint64 {
	if x.Lease(key) == nil {
		return x.KeyBytes(key)
	}
	return x.KeyBytes(key) - x.pastBytes(key)
}

// ErasableKeyBytes is that of a Txn.
func (b *Board) ErasableKeyBytes(key string) (n uint64) {
	if k, _ := entryTable.in(b.published).get(key, b.at); k != nil {
		for _, p := range k.versions {
			n += p.entryBytes()
		}
	}
	b.eachSpared(key, func(p *packed) bool { n += p.entryBytes(); return true })
	if stored, _ := leaseTable.in(b.published).get(key, b.at); stored.now != nil {
		n += leaseOverhead + listBytes(stored.now.lease())
	}
	return n
}

// ShortenForErasure gives up the oldest versions of a key that has too many for one commit, and returns the bytes that this frees.
// If it has given up any, the key is not yet short enough to be removed in this Txn.
func (x *Txn) ShortenForErasure(key string) (freed uint64, isShort bool) {
	most, before := cmp.Or(x.s.budget.StepItems, versionsErasedPerStep), x.head.liveBytes
	isShort = !x.shortenSpared(key, most) && !x.shortenHistory(key, most)
	return before - x.head.liveBytes, isShort
}

// shortenSpared drops so many of a key's spared versions if it has more, although items name them. It tells whether it has.
func (x *Txn) shortenSpared(key string, most int) bool {
	var oldest []*packed
	input := x.Lease(key).GetPostedVersion() // the record of the key's own item says whether this has files
	x.eachSpared(key, func(p *packed) bool {
		if p, found := lookup(x, sparedTable, sparedKey(key, p.Version)); found && p.Version != input {
			oldest = append(oldest, p)
		}
		return len(oldest) <= most
	})
	if len(oldest) <= most {
		return false
	}
	for _, p := range oldest[:most] {
		x.eraseFilesOf(p)
		x.loseResult(p)
		x.head.removeVersion(p)
		sparedTable.put(x, sparedKey(key, p.Version), nil, true)
	}
	return true
}

// shortenHistory is the same for the key's history. The versions that items name are spared.
func (x *Txn) shortenHistory(key string, most int) bool {
	k := x.Key(key)
	if k == nil || len(k.versions) <= most {
		return false
	}
	next := newKey(k)
	for _, p := range k.versions[:most] {
		x.eraseFilesOf(p)
		x.dropOldest(key, next)
	}
	if slices.ContainsFunc(k.versions[:most], func(p *packed) bool { return p.Appended }) {
		next.recheckAppended()
	}
	entryTable.put(x, key, next, false)
	return true
}

// eraseFilesOf also charges the work of giving up the version.
func (x *Txn) eraseFilesOf(p *packed) {
	files := p.attachments()
	x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*len(files))
	x.EraseFiles(files)
}

// loseResult runs before a version goes. If it is the result of an item that stays, the users of that item must not start without it.
func (x *Txn) loseResult(p *packed) {
	if p.lists&isForOtherKey == 0 {
		return
	}
	if l := x.Lease(p.writtenFor()); l.GetResultRef() == pinOf(p.key(), p.Version) {
		x.countGone(l)
		x.recheckUsers(l.Key)
	}
}

// hasErasedResultKey tells whether this Txn has erased the key with an item's result, and so has counted that result as gone.
func (x *Txn) hasErasedResultKey(l *boardpb.Lease) bool {
	if x.cmd.GetErase() == nil {
		return false
	}
	key, _ := splitRef(l.ResultRef)
	return key != "" && x.Key(key) == nil
}

// EraseKey erases a key whose item, if it has one, is done or cancelled. remove must call Remove for it.
func (x *Txn) EraseKey(key string, remove func()) {
	erase := func(p *packed) bool {
		x.eraseFilesOf(p)
		x.loseResult(p)
		return true
	}
	if k := x.Key(key); k != nil {
		for _, p := range k.versions {
			erase(p)
		}
	}
	x.eachSpared(key, erase)
	x.EraseFilesOfReview(x.ItemReview(key))
	x.eraseLogs(key)
	l := x.Lease(key)
	for _, ref := range namedRefs(l, new([1]string)) { // a spared one goes with this commit, before its own key has its turn
		x.EraseFiles(x.packedAt(splitRef(ref)).attachments())
	}
	remove()
	if l.GetPosted() {
		x.abandonUsers(l)
	}
}

// eraseLogs drops the logs of a key's attempts. The records for the budgets stay, because a stopped job may still report its costs.
func (x *Txn) eraseLogs(key string) {
	logTable.on(x.b).index.Ascend(key+"\x00", func(id string, r *Record[*boardpb.AttemptLog]) bool {
		v := r.newest()
		if v.Key != key {
			return false
		}
		x.s.budget.Spend(limits.KeyWork)
		if v.Unlisted == nil && v.Lost == nil {
			x.eraseSharedLog(v)
			x.dropLogRecord(id)
		}
		return true
	})
}

// eraseSharedLog empties the log of the batch in which an attempt ran. Nobody can tell which of its lines are about which item.
func (x *Txn) eraseSharedLog(own *boardpb.AttemptLog) {
	shared := x.AttemptLog(own.SharesKey, own.SharesGeneration)
	if hasText := len(shared.GetOutput()) > 0 || shared.GetProgress() != ""; !hasText {
		return
	}
	// Any worker may link to any log, but only a link of the log's own worker widens Covers.
	if covered, why := ParsePattern(shared.Covers); why == "" && !covered.Match(own.Key) {
		return
	}
	x.s.budget.Spend(limits.ChangeWork)
	shared = proto.CloneOf(shared)
	shared.Output, shared.Progress = nil, ""
	x.PutAttemptLog(shared)
}

// abandonUsers tells those who still need an item that it was removed. The gate then parks its dependents, because their input is
// gone, and a wait that has not given its answer yet finds the item missing.
func (x *Txn) abandonUsers(l *boardpb.Lease) {
	if !isDone(l) && hasHead(x.b.activeDependents(), l.Key) {
		allDependents := []string{""}
		x.putFollowUp(&boardpb.FollowUp{Kind: unmetLeft, Key: l.Key, Edges: allDependents, PostedPos: l.PostedPos, RemovedPos: x.NextQueuePos()})
	}
	x.recheckUsers(l.Key)
	if isDone(l) && x.IsAwaited(l.Key) {
		x.tellWaitsLater(l.Key)
	}
}

// countsErasedNeed tells whether a dependent still counts, in its field Unmet, the erased item of the follow-up f. f may be nil.
func countsErasedNeed(f *boardpb.FollowUp, dependent *boardpb.Lease) bool {
	return f.GetRemovedPos() > 0 && f.PostedPos < needsPos(dependent) && hasStaleCount(f, dependent.Key)
}

// quotesItem tells whether a job's record, which may be nil, has the reason of its item or a hash of that item's input.
func quotesItem(a *boardpb.Awaited) bool {
	return len(a.GetInputSum()) > 0 || a.GetReason() != "" && a.Reason != ErasedReason
}

// recordsOfItem visits the jobs and waits that an index lists for an item.
func recordsOfItem(waits *stringSet, item string, each func(job, wait string) bool) {
	eachPair(waits, item+"\x00", func(_, id string) bool {
		job, wait, _ := strings.Cut(strings.TrimPrefix(id, retiredPrefix), "\x00")
		return each(job, wait)
	})
}

// JobsThatAwaited visits the jobs that have a record of an item, as its parent or from a wait. A job may come twice.
func (b *Board) JobsThatAwaited(item string, each func(job string)) {
	recordsOfItem(treesOf(b).awaited, item, func(job, _ string) bool { each(job); return true })
}

// IsQuotedByWaits tells whether EraseFromWaits would change anything.
func (x *Txn) IsQuotedByWaits(item string) (found bool) {
	recordsOfItem(&x.b.suspend.waits.pairs, item, func(job, wait string) bool {
		x.s.budget.Spend(limits.KeyWork)
		found = quotesItem(x.Awaited(job, wait, item))
		return !found
	})
	return found
}

// IsQuotedByWaits is that of a Txn.
func (b *Board) IsQuotedByWaits(item string) (found bool) {
	recordsOfItem(treesOf(b).awaited, item, func(job, wait string) bool {
		found = quotesItem(b.Awaited(job, wait, item))
		return !found
	})
	return found
}

// EraseFromWaits takes an item's reason, and the hash of its input, out of the records that jobs have of it. It always makes
// progress, and tells whether it has finished.
func (x *Txn) EraseFromWaits(item string) (finished bool) {
	room := x.newAllowance()
	recordsOfItem(&x.b.suspend.waits.pairs, item, func(job, wait string) bool {
		if a, _ := lookup(x, awaitedTable, awaitedID(job, wait, item)); quotesItem(a) && room.take() {
			a = proto.CloneOf(a)
			a.InputSum = nil
			if a.Reason != "" {
				a.Reason = ErasedReason
			}
			x.putAwaited(a)
		}
		return !room.isUsedUp
	})
	return !room.isUsedUp
}

// Job is that of the State.
func (x *Txn) Job() *boardpb.Job { return x.s.Job() }
