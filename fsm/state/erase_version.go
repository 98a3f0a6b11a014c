package state

import (
	"slices"

	"raftboard/fsm/filelist"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erased version keeps its place in the history as a "blank": who wrote it, when, and what it cited. So the history has no gap,
// no number is given twice, and the items that name the version still find it. A blank is no part of its key's value, at any rev.
//
// A blank's message says Deleted, so that whoever reads a version takes it for one without a value. For the key it is no tombstone,
// since that would also withdraw the versions before it.

// versionsPerWork is how many versions of a history are copied for one unit of the work budget.
const versionsPerWork = 16

func isTombstone(e *boardpb.Entry) bool { return e.Deleted && !e.Erased }

func (p *packed) isBlank() bool { return p != nil && p.lists&isErased != 0 }

// withValue is entry, but nil for a blank.
func (p *packed) withValue() *boardpb.Entry {
	if p.isBlank() {
		return nil
	}
	return p.entry()
}

func isSoundIfErased(e *boardpb.Entry) bool {
	return !e.Erased || e.Deleted && len(e.Summary)+len(e.Source)+len(e.Attachments) == 0
}

// erasableBytes is what an erasure frees of a version.
func (p *packed) erasableBytes() uint64 {
	var e boardpb.Entry
	length := p.readHeader(&e)
	return uint64(length + len(e.Summary) + len(e.Source) + filelist.Bytes(e.Attachments))
}

// ErasableBytes is what EraseVersion would return for a version that the board has.
func (b *Board) ErasableBytes(key string, version uint64) uint64 {
	return b.packedAt(key, version).erasableBytes()
}

// EraseVersion replaces a version that has a value, in its key's history or spared, with a blank. It returns the bytes that this
// frees. It takes the grace period from the version's files, and does nothing about other records.
func (x *Txn) EraseVersion(key string, version uint64) (freed uint64) {
	old := x.packedAt(key, version)
	e := old.header()
	x.EraseFiles(e.Attachments)
	x.s.budget.Spend(2*limits.ChangeWork + limits.ReadWork*len(e.Attachments))
	e.Summary, e.Source, e.Attachments, e.Deleted, e.Erased = "", "", nil, true, true
	// The strings of the header point into the old record. A large blank would keep them, and with them the erased text.
	x.s.enc.writeEntry("", e)
	(&reader{b: x.s.enc.written()}).entry(e)
	blank := x.s.enc.packEntry(x.b.name, e)
	x.head.removeVersion(old)
	x.head.addVersion(e)
	if x.Key(key).Retains(version) {
		x.recordPostedVersion(key, x.Key(key))
		x.replaceVersion(key, blank)
	} else {
		sparedTable.put(x, sparedKey(key, version), blank, false)
	}
	return old.erasableBytes()
}

// replaceVersion stages a history in which a blank has taken the place of its version. Readers share the lists of a committed
// history, so the first blank of a key in a Txn copies them.
func (x *Txn) replaceVersion(key string, blank *packed) {
	next := newKey(x.Key(key))
	i := next.Find(blank.Version)
	ownsLists := len(x.blanks[key]) > 0
	if !ownsLists {
		x.s.budget.Spend(len(next.versions) / versionsPerWork)
		next.versions, next.waste = slices.Clone(next.versions), 0
		clear(next.first[:])
	}
	next.total = next.total.minus(next.versions[i].sum).plus(blank.sum)
	next.versions[i] = blank
	if intact := next.intact(); ownsLists && intact != nil {
		x.s.budget.Spend(len(intact.versions) / versionsPerWork / versionsPerWork)
		at := FindVersion(intact.versions, blank.Version)
		next.setIntact(&series[*packed]{versions: slices.Delete(intact.versions, at, at+1)})
	} else {
		next.findIntact()
	}
	if x.blanks == nil {
		x.blanks = map[string][]*packed{}
	}
	x.blanks[key] = append(x.blanks[key], blank)
	entryTable.put(x, key, next, false)
}

// commitBlanks takes the versions that this Txn has erased out of the derived indexes. old is the key's committed history. The
// result is that history with the blanks, from which the rest of the commit goes on as after any other change.
func (x *Txn) commitBlanks(at uint64, key string, old *Key) *Key {
	if len(x.blanks) == 0 || len(x.blanks[key]) == 0 {
		return old
	}
	blanked := &Key{series: series[*packed]{versions: slices.Clone(old.versions)}, marks: old.marks}
	for _, blank := range x.blanks[key] {
		if was := old.version(blank.Version); was != nil {
			x.b.forgetCurrent(at, was) // which ignores one that was not current
			x.b.refer(was.attachments(), -1)
			x.b.followWork(was, false)
			blanked.versions[old.Find(blank.Version)] = blank
		}
	}
	blanked.findIntact()
	delete(x.b.same, key)
	return blanked
}

// EndValue adds a blank to a key whose whole value was erased, and returns its number. A writer who has read that value then meets
// a conflict, and does not bring it back. The history may be one version too long until the next write.
func (x *Txn) EndValue(key string) (version uint64) {
	const keepAll = true
	e := &boardpb.Entry{Key: key, Deleted: true, Erased: true}
	x.PutEntry(e, keepAll)
	return e.Version
}

// IsErased tells whether the history has a blank for a version. k may be nil.
func (k *Key) IsErased(version uint64) bool {
	return k != nil && k.intact() != nil && k.version(version).isBlank()
}

// top is the newest version, unless that is an erased entry of a list which has others left. Then it is the last of those.
func (k *Key) top(space *Space) *packed {
	if newest := k.newest(); !newest.isBlank() {
		return newest
	}
	if items := currentOf(space, k); len(items) > 0 {
		return items[len(items)-1]
	}
	return k.newest()
}

// Top is the version at which a key stands: the one that a read shows, and that a conditional write names. It is the newest,
// unless the last entries of a list were erased. It is a tombstone or a blank if the key has no value.
func (k *Key) Top(space *Space) *boardpb.Entry { return k.top(space).entry() }

// ReadTop is Top into a message of the caller.
func (k *Key) ReadTop(space *Space, e *boardpb.Entry) { k.top(space).readEntry(e) }

// TopVersion is the number of Top, or 0 if k is nil.
func (k *Key) TopVersion(space *Space) (version uint64, hasValue bool) {
	if k == nil {
		return 0, false
	}
	top := k.top(space)
	return top.Version, !top.Deleted && !top.isBlank()
}

// HasValue is Live, except that it is false for a key whose whole value was erased. k may be nil.
func (k *Key) HasValue(space *Space) bool {
	_, hasValue := k.TopVersion(space)
	return hasValue
}

// A history with blanks has a second list without them, so that the entries of a long list are still found without a walk.

func (k *Key) intact() *series[*packed] {
	if k.marks == nil {
		return nil
	}
	return k.marks.intact
}

// setIntact gives a Key that nobody else has yet a new list of intact versions.
func (k *Key) setIntact(intact *series[*packed]) {
	marks := keyMarks{}
	if k.marks != nil {
		marks = *k.marks
	}
	marks.intact = intact
	k.marks = &marks
}

func (k *Key) findIntact() {
	k.setIntact(&series[*packed]{versions: slices.DeleteFunc(slices.Clone(k.versions), (*packed).isBlank)})
}

// intactWith is the list of intact versions once e is added, or nil if the key needs none.
func (k *Key) intactWith(e *packed) *series[*packed] {
	intact := k.intact()
	switch {
	case e.isBlank() && intact == nil:
		return &series[*packed]{versions: slices.Clone(k.versions)}
	case e.isBlank(), intact == nil:
		return intact
	}
	longer := *intact
	longer.push(e)
	return &longer
}

// dropIntact runs before the oldest version is given up.
func (k *Key) dropIntact() {
	switch intact := k.intact(); {
	case intact == nil:
	case !k.versions[0].isBlank():
		shorter := *intact
		shorter.dropOldest()
		k.setIntact(&shorter)
	case len(intact.versions) == len(k.versions)-1: // the last blank goes
		k.setIntact(nil)
	}
}

// withoutErased takes the blanks out of a run of the key's versions.
func (k *Key) withoutErased(run []*packed) []*packed {
	if k.intact() == nil || len(run) == 0 {
		return run
	}
	intact := k.intact().versions
	return intact[FindVersion(intact, run[0].Version):FindVersion(intact, run[len(run)-1].Version+1)]
}
