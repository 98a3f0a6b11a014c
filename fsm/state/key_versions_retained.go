package state

import (
	"slices"
	"strconv"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// An item refers to some versions of keys: its input, its result, and while it is unfinished the partial work of its attempts.
// This file says that the item "names" those versions. The board keeps a version for as long as an item names it.
//
// A key's history has no gaps, because reads of earlier revs rely on that. So when a named version has to leave the history, it
// is "spared": it moves to sparedTable, and goes on counting against the board's size cap. While a replaced version is named and
// still in the history, it is listed in board.named instead of board.old, where a full board looks for versions to give up.

var sparedTable = new(plainTable[*packed]) // constant: the table, indexed by key and version; their digests are the table's

func sparedPrefix(key string) string              { return key + "\x00" }
func sparedKey(key string, version uint64) string { return sparedPrefix(key) + numberKey(version) }
func keyOfSpared(e *boardpb.Entry) string         { return sparedKey(e.Key, e.Version) }

func (e *encoder) spared(board string, v *boardpb.Entry) Sum {
	e.start('s', board)
	e.message(v, nil)
	return e.sum()
}

func (e *encoder) packedSpared(board string, p *packed) Sum { return e.spared(board, p.entry()) }

func loadSpared(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	return s.loadPackedSpared(b, s.moveValue(s.enc.packEntry(b.name, r.GetSpared())))
}

func (s *State) loadPackedSpared(b *board, p *packed) Sum {
	sum := s.enc.packedSpared(b.name, p)
	sparedTable.on(b).put(0, sparedKey(p.key(), p.Version), p, sum)
	b.head.large.Add(p.valueLength())
	return sum
}

// namedRefs lists the versions that an item names beside its input. For a done item, that is its result. For any other item, it
// is its partial work and the result that a retry has sent back. If that work was made from an input that has been replaced
// since, the old input is listed too. A free key that nobody posted names nothing, since a full board may forget its whole
// record. room is memory for a list of one ref, which saves an allocation.
func namedRefs(l *boardpb.Lease, room *[1]string) []string {
	switch {
	case l == nil, !l.Posted && l.State == boardpb.LeaseState_LEASE_STATE_FREE:
		return nil
	case isDone(l):
		return withRef(withRef(room[:0], l.ResultRef), leaseinfo.ReplacedInput(l))
	}
	refs := withRef(withRef(slices.Clip(l.PartialRefs), l.Retried.GetResultRef()), l.Retried.GetInputRef())
	for _, p := range l.Previous {
		refs = append(refs, p.PartialRefs...)
		refs = withRef(append(refs, p.OutdatedRefs...), p.InputRef)
	}
	return refs
}

func withRef(refs []string, ref string) []string {
	if ref == "" {
		return refs
	}
	return append(refs, ref)
}

func splitRef(ref string) (key string, version uint64) {
	key, number, _ := strings.Cut(ref, "@")
	version, _ = strconv.ParseUint(number, 10, 64) // 0 is no version
	return key, version
}

// isNamed tells whether an item names a version of k. Only two items can: the one under the same key, and the
// one that the version was written for. No version from before the key's last delete is named.
func isNamed(k *Key, key string, version uint64, writtenFor func() string, lease func(key string) *boardpb.Lease) bool {
	// The test is < and not <=, because a restored input (see RestoreInput) may have the number of a tombstone that the history
	// has dropped. A node that has loaded a snapshot does not know of that tombstone, so it keeps the input. All nodes must agree.
	if k == nil || version < k.deleted() {
		return false
	}
	same := func(ref string) bool {
		refKey, refVersion := splitRef(ref)
		return refVersion == version && refKey == key
	}
	if own := lease(key); PostedVersion(own, k) == version || slices.ContainsFunc(namedRefs(own, new([1]string)), same) {
		return true
	}
	item := writtenFor()
	return item != "" && item != key && slices.ContainsFunc(namedRefs(lease(item), new([1]string)), same)
}

// changedNames calls each for the versions that are named by old or by l, two states of one item, but not by both. k is the
// item's key.
func changedNames(key string, k *Key, old, l *boardpb.Lease, each func(key string, version uint64)) {
	if was, is := PostedVersion(old, k), PostedVersion(l, k); was != is {
		each(key, was)
		each(key, is)
	}
	was, is := namedRefs(old, new([1]string)), namedRefs(l, new([1]string))
	if slices.Equal(was, is) {
		return
	}
	for _, pair := range [][2][]string{{was, is}, {is, was}} {
		for _, ref := range pair[0] {
			if !slices.Contains(pair[1], ref) {
				each(splitRef(ref))
			}
		}
	}
}

// IsNamed tells whether the board has to keep the version e (see mustKeep).
func (x *Txn) IsNamed(e *boardpb.Entry) bool {
	return x.mustKeep(x.Key(e.Key), e.Key, e.Version, e.ForClaim.GetKey)
}

// mustKeep tells whether somebody may still read a version of a key, so that it has to outlast the key's history. There are two
// such readers: an item that names the version as its input, result or partial work, and a job whose wait has "pinned" it as the
// input or the result of an item that the job waited for.
//
// k is the key's history. writtenFor gives the key of the item whose job wrote the version, or "". It is a function because a
// stored version has to be decoded for that, which is often needless.
func (x *Txn) mustKeep(k *Key, key string, version uint64, writtenFor func() string) bool {
	if dropsNamedVersions(x) {
		return x.isPinned(k, key, version)
	}
	return isNamed(k, key, version, writtenFor, x.Lease) || x.isPinned(k, key, version)
}

// dropOldest takes the oldest version out of k, the history of a key. If the board must keep that version, it moves to
// sparedTable. Otherwise it is gone, and stops counting against the board's size cap.
func (x *Txn) dropOldest(key string, k *Key) {
	oldest := k.versions[0]
	if !dropsNamedVersions(x) {
		x.recordPostedVersion(key, k) // the shorter history may no longer show which version is the item's input
	}
	if x.mustKeep(k, key, oldest.Version, oldest.writtenFor) {
		const drop = false
		sparedTable.put(x, sparedKey(key, oldest.Version), oldest, drop)
	} else {
		x.head.removeVersion(oldest)
	}
	k.dropOldest()
}

// recordPostedVersion stores in an item which version is its input, while the key's history still shows that. Only an item that
// was posted at feature level 1 lacks this number.
func (x *Txn) recordPostedVersion(key string, k *Key) {
	if l := x.Lease(key); l.GetPosted() && l.PostedVersion == 0 && k.Live() {
		next := CloneLease(l)
		next.PostedVersion = PostedVersion(l, k)
		x.PutLease(next)
	}
}

// RestoreInput gives an item its input back, as a spared version. Below feature level 3, the board could drop an input. The
// caller fills in the content of e, and RestoreInput adds the version, the rev, the times and the author.
func (x *Txn) RestoreInput(e *boardpb.Entry) {
	k := x.Key(e.Key)
	x.recordPostedVersion(e.Key, k)
	e.Version, e.Rev = x.Lease(e.Key).PostedVersion, k.versions[0].Rev // a spared version is no newer than the history
	e.TMs, e.WallMs, e.ActingFor = x.T(), x.Wall(), x.actingBy()
	e.Author, e.Loop = x.author()
	x.head.addVersion(e)
	sparedTable.put(x, keyOfSpared(e), x.s.ownValue(x.s.enc.packEntry(x.b.name, e)), false)
}

// releaseSpared gives up the spared versions that no item names after this Txn.
func (x *Txn) releaseSpared() {
	if sparedTable.on(x.b).len() == 0 && len(sparedTable.staged(x).list) == 0 {
		return
	}
	release := func(key string, version uint64) {
		at := sparedKey(key, version)
		if p, found := lookup(x, sparedTable, at); found && !x.IsNamed(p.header()) {
			x.head.removeVersion(p)
			sparedTable.put(x, at, nil, true)
		}
	}
	// The candidates are the versions that this Txn has spared, those that a changed item or wait may have stopped naming, and
	// all spared versions of a key that this Txn has deleted.
	for _, ch := range sparedTable.staged(x).list {
		if !ch.drop {
			release(ch.v.key(), ch.v.Version)
		}
	}
	for _, ch := range leaseTable.staged(x).list {
		changedNames(ch.key, x.Key(ch.key), x.b.lease(ch.key), ch.v, release)
	}
	x.eachLoosenedPin(release)
	for _, ch := range entryTable.staged(x).list {
		if wasDeleted := ch.drop || ch.v.deleted() > x.Before(ch.key).NewestVersion(); wasDeleted {
			x.eachSpared(ch.key, func(p *packed) bool { release(ch.key, p.Version); return true })
		}
	}
}

// commitSpared commits the staged changes of sparedTable, and updates the indexes of citations and invalidations.
func (x *Txn) commitSpared(at uint64) {
	list := sparedTable.staged(x).list
	var dropped []*boardpb.Entry
	for _, ch := range list {
		if old, found := sparedTable.on(x.b).get(ch.key); found && ch.drop {
			dropped = append(dropped, old.header())
		}
	}
	for _, ch := range list {
		if old, found := sparedTable.on(x.b).get(ch.key); found {
			x.b.followWork(old, false)
		}
		if !ch.drop {
			x.b.followWork(ch.v, true)
		}
	}
	referStaged(x, sparedTable, (*packed).attachments)
	commitPlain(x, at, sparedTable, (*encoder).packedSpared)
	for _, e := range dropped {
		x.b.followSpared(e, false)
	}
	for _, ch := range list {
		if !ch.drop {
			x.b.followSpared(ch.v.header(), true)
		}
	}
}

// followSpared updates those indexes for one spared version. kept is false if the version has been dropped.
func (b *board) followSpared(e *boardpb.Entry, kept bool) {
	b.cite(e, kept)
	b.followAgeOfSpared(e, kept)
	if markTable.on(b).len() > 0 {
		b.followMark(EntryRef(e))
	}
}

func (b *board) spares(key string, version uint64) bool {
	_, found := sparedTable.on(b).get(sparedKey(key, version))
	return found
}

// EntryAt returns one version of a key, from its history or spared, or nil. An erased one has only a header.
func (x *Txn) EntryAt(key string, version uint64) *boardpb.Entry {
	return x.packedAt(key, version).withValue()
}

func (x *Txn) packedAt(key string, version uint64) *packed {
	if k := x.Key(key); k.Retains(version) {
		return k.version(version)
	}
	p, _ := lookup(x, sparedTable, sparedKey(key, version))
	return p
}

// eachSpared calls each for the spared versions of a key. each must not change them. What this Txn staged does not show.
func (x *Txn) eachSpared(key string, each func(*packed) bool) {
	if sparedTable.on(x.b).len() == 0 {
		return
	}
	prefix := sparedPrefix(key)
	sparedTable.on(x.b).index.Ascend(prefix, func(at string, r *Record[*packed]) bool {
		return strings.HasPrefix(at, prefix) && each(r.newest())
	})
}

// Spared calls each for the spared versions of a key below a version, the newest first. They are all
// older than the key's history. each must not change them.
func (b *Board) Spared(key string, below uint64, each func(*boardpb.Entry) bool) {
	sparedTable.in(b.published).descend(sparedKey(key, below-1), b.at, func(_ string, p *packed) bool {
		return p.key() == key && (!b.showsSpared(p) || each(b.reader.Shown(p.entry())))
	})
}

// OldestSpared is the number of the oldest version that Spared shows, or 0.
func (b *Board) OldestSpared(key string) (version uint64) {
	sparedTable.in(b.published).ascend(sparedPrefix(key), b.at, func(_ string, p *packed) bool {
		if p.key() == key && b.showsSpared(p) {
			version = p.Version
		}
		return p.key() == key && version == 0
	})
	return version
}

func (b *Board) showsSpared(p *packed) bool {
	return p.Rev <= b.Rev() && (b.execution == "" || p.header().Execution == b.execution)
}

func (b *Board) sparedVersion(key string, version uint64) *packed {
	p, _ := sparedTable.in(b.published).get(sparedKey(key, version), b.at)
	return p
}

// spared copies into a fork the spared versions that its items name.
func (f *forking) spared() {
	sparedTable.walk(f.then, func(p *packed) bool {
		if isNamed(f.b.key(p.key()), p.key(), p.Version, p.writtenFor, f.b.lease) {
			f.b.sum = f.b.sum.plus(f.s.loadPackedSpared(f.b, p))
			f.b.head.liveBytes += p.entryBytes()
		}
		return true
	})
}

// needNamed makes a read of an earlier rev fail if the board has since dropped the input or the result that the item had then. l
// is the item as it was at that rev.
func (b *Board) needNamed(l *boardpb.Lease) {
	today := b.Today()
	lost := func(key string, version uint64) bool {
		return version > 0 && !today.Key(key).Retains(version) && b.sparedVersion(key, version) == nil
	}
	now := today.Lease(l.Key)
	if now == nil || now.Rev <= b.Rev() {
		return
	}
	// A version can be lost only if the item no longer names it.
	lostInput := func() bool {
		input := PostedVersion(l, b.Key(l.Key))
		return input != PostedVersion(now, today.Key(l.Key)) && lost(l.Key, input)
	}
	lostResult := func() bool { return l.ResultRef != now.ResultRef && lost(splitRef(l.ResultRef)) }
	lostReplacedInput := func() bool { // the earlier input that the result was made from
		return isDone(l) && leaseinfo.ReplacedInput(l) != leaseinfo.ReplacedInput(now) && lost(splitRef(leaseinfo.ReplacedInput(l)))
	}
	if lostInput() || lostResult() || lostReplacedInput() {
		b.past.miss(now.Rev)
	}
}

func (s *soundness) spared() {
	sparedTable.on(s.b).scan(func(_ string, r *Record[*packed]) bool {
		p := r.newest()
		e := p.header()
		k, _ := entryTable.on(s.b).get(e.Key)
		s.bytes += p.entryBytes()
		s.must(areSoundFiles(e.Attachments), "the files of %q are not valid", e.Key)
		s.must(hasSoundOrigin(e), "the cause of %q is not valid", e.Key)
		isBeforeHistory := k != nil && e.Version < k.versions[0].Version && e.Rev <= k.versions[0].Rev
		isComplete := e.Version > 0 && !p.Deleted && e.Deleted == (p.valueLength() == 0) && isSoundIfErased(e)
		hasSoundTimes := within(e.TMs) && e.WallMs >= 0 && e.WallMs <= lastWallMs
		return s.must(isBeforeHistory && isComplete && hasSoundTimes, "a spared version of %q does not go before its history", e.Key)
	})
}
