package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

var markTable = new(plainTable[*boardpb.Invalidation]) // constant: by ref

// Before is a key as it was before this commit, or nil: citations point to earlier commits
// only, and so never in a circle (SPEC F-29).
func (x *Txn) Before(key string) *Key {
	k, _ := entryTable.on(x.b).get(key)
	return k
}

// Invalidation is what is kept of a record that was invalidated, or nil.
func (x *Txn) Invalidation(ref string) *boardpb.Invalidation {
	v, _ := lookup(x, markTable, ref)
	return v
}

// HasInvalidations tells whether any record had a mark before this Txn.
func (x *Txn) HasInvalidations() bool { return markTable.on(x.b).len() > 0 }

// PutInvalidation marks a record; who and when is filled in here. ownItem is the item whose job does so, or "".
func (x *Txn) PutInvalidation(v *boardpb.Invalidation, ownItem string) {
	v.Rev, v.TMs, v.WallMs = x.Rev(), x.T(), x.Wall()
	v.Author, v.ActingFor, v.Loop = Principal(x.cmd.GetActor()), x.actingBy(), x.cmd.GetLoop()
	v.Execution = x.head.execution
	x.head.liveBytes += MarkBytes(v)
	markTable.put(x, v.Ref, v, false)
	x.restOnInput(v.Ref)
	x.withdrawInvalidated(v.Ref, ownItem)
}

// MarkBytes is what an invalidation counts for against the board's cap.
func MarkBytes(v *boardpb.Invalidation) uint64 {
	return uint64(entryOverhead + len(v.Ref) + len(v.Reason) + len(v.Author))
}

// Cite notes what this Txn is about to cite, so that marks of it stay.
func (x *Txn) Cite(refs []string) { x.cited = append(x.cited, refs...) }

func (x *Txn) commitMarks(at uint64) {
	for _, ch := range markTable.staged(x).list {
		old, _ := markTable.on(x.b).get(ch.key)
		x.b.followAgeOfMark(old, false)
		x.b.followAgeOfMark(ch.v, true)
	}
	commitPlain(x, at, markTable, (*encoder).invalidation)
	for i := range markTable.staged(x).list {
		x.b.followMark(markTable.staged(x).list[i].key)
		x.b.lineage.ancestry.shortcuts = nil
	}
}

// followMark keeps the orders of marks and ancestries that can be given up: the record is no longer kept, and
// nothing that is kept rests on it.
func (b *board) followMark(ref string) {
	mark, marked := markTable.on(b).get(ref)
	traced := b.ancestryOf(ref) != nil
	unneeded := (marked || traced) && !b.keeps(ref) && !b.isCited(ref) && !b.lineage.ancestry.naming.has(ref)
	if marked && unneeded {
		b.idle.Insert(ref)
	} else {
		b.idle.Delete(ref)
	}
	b.followSpentMark(ref, mark.GetErased() && unneeded)
	if traced && unneeded {
		b.lineage.ancestry.unused.Insert(ref)
	} else {
		b.lineage.ancestry.unused.Delete(ref)
	}
}

// dropMarks gives up to limit marks up that nothing needs, while more says so. The
// oldest of them stays: it tells readers that a broken chain of citations may hide an invalidation.
func (x *Txn) dropMarks(limit int, more func() bool) {
	var oldest *boardpb.Invalidation
	x.b.idle.Scan(func(ref string) bool {
		if limit == 0 || !more() {
			return false
		}
		limit--
		v := x.Invalidation(ref)
		if v == nil || slices.Contains(x.cited, ref) {
			return true
		}
		if !dropsEveryIdleMark(x) && (oldest == nil || v.Rev < oldest.Rev) {
			oldest, v = v, oldest
		}
		if v != nil {
			x.head.liveBytes -= MarkBytes(v)
			markTable.put(x, v.Ref, nil, true)
		}
		return true
	})
}

// followCites keeps who cites what, both ways in one order: "cited NUL citing".
func (b *board) followCites(old, k *Key) {
	known := uint64(0)
	if old != nil {
		known = old.newest().Version
		for _, e := range old.droppedIn(k) {
			b.citePacked(e, false)
			if markTable.on(b).len() > 0 {
				b.followMark(EntryRef(e.header()))
			}
		}
	}
	if k == nil {
		return
	}
	for i := len(k.versions) - 1; i >= 0 && k.versions[i].Version > known; i-- {
		b.citePacked(k.versions[i], true)
	}
}

func (b *board) citePacked(e *packed, on bool) {
	b.followWork(e, on)
	if on {
		b.refer(e.attachments(), +1)
	} else {
		b.refer(e.attachments(), -1)
	}
	if e.lists&listsCites != 0 {
		b.cite(e.header(), on)
	} else {
		b.meter.spend(1)
	}
}

func (b *board) cite(e *boardpb.Entry, on bool) {
	b.meter.spend(1 + len(e.Cites))
	if len(e.Cites) > 0 {
		b.shared = nil
	}
	for _, cited := range e.Cites {
		at := cited + "\x00" + EntryRef(e)
		if on {
			b.citing.Insert(at)
		} else {
			b.citing.Delete(at)
		}
		b.followMark(cited)
	}
}

// Invalidation is what was kept of a record that was invalidated, or nil.
func (b *Board) Invalidation(ref string) *boardpb.Invalidation {
	v, _ := markTable.in(b.published).get(ref, b.at)
	if v != nil && v.Rev > b.Rev() {
		return nil
	}
	return v
}

// CitedBy calls each for the records that cite one directly, in the order of their refs, and then for the others whose
// ancestry names it.
func (b *Board) CitedBy(ref string, each func(citing string) bool) {
	more, citing := true, treesOf(b).citing
	eachPair(citing, ref+"\x00", func(_, by string) bool { more = each(by); return more })
	eachPair(treesOf(b).naming, ref+"\x00", func(_, by string) bool { return more && (citing.Contains(ref+"\x00"+by) || each(by)) })
}

// Invalidations is how many records of the board are marked.
func (b *Board) Invalidations() int { return markTable.in(b.published).len() }

// EachInvalidation visits the invalidations in the order of their refs.
func (b *Board) EachInvalidation(each func(*boardpb.Invalidation) bool) {
	markTable.in(b.published).ascend("", b.at, func(_ string, v *boardpb.Invalidation) bool { return v.Rev > b.Rev() || each(v) })
}

// CitesOf is what a record rests on directly, as far as the board knows.
func (b *Board) CitesOf(ref string) []string { return b.walk(ref, b.HeaderByRef(ref)).below }

// EntryByRef is a retained version by its ref, or nil. It is the same at every rev. A message
// and a file are ones without a value.
func (b *Board) EntryByRef(text string) *boardpb.Entry { return b.byRef(text, (*packed).withValue) }

// HeaderByRef is the header of EntryByRef.
func (b *Board) HeaderByRef(text string) *boardpb.Entry { return b.byRef(text, (*packed).header) }

func (b *Board) byRef(text string, read func(*packed) *boardpb.Entry) *boardpb.Entry {
	if n, is := MessageOf(text); is {
		if p, _ := messageTable.in(b.published).get(revKey(n, ""), b.at); p != nil {
			return messageEntry(p.Message)
		}
		return nil
	}
	ref, why := ParseRef(text)
	if why == "" && ref.Kind == RefFile {
		return b.fileEntry(ref)
	}
	if why != "" || ref.Kind != RefKey {
		return nil
	}
	if k, _ := entryTable.in(b.published).get(ref.Key, b.at); k.Retains(ref.Number) {
		return read(b.withhold(k.version(ref.Number)))
	}
	if p := b.sparedVersion(ref.Key, ref.Number); p != nil {
		return read(b.withhold(p))
	}
	return nil
}
