package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// An invalidation must reach whatever was made from a record ("rests on" it), even through versions that the board has removed
// since. So when a version is removed, this file stores what it rested on, as an Ancestry record. See lineage_ancestry.go.

// droppedVersions lists the headers of the versions that this Txn gives up, by ref, if anything may rest on them.
func (x *Txn) droppedVersions() (dropped map[string]*boardpb.Entry) {
	// Only a citation, an item that a trigger has yet to post, or an Ancestry can rest on a version.
	hasDependents := x.b.citing.Len()+len(x.cited)+x.b.firingBytes+x.b.lineage.ancestry.memory != 0
	if !hasDependents || ignoresLineage(x) {
		return nil
	}
	add := func(e *boardpb.Entry) {
		if dropped == nil {
			dropped = map[string]*boardpb.Entry{}
		}
		dropped[EntryRef(e)] = e
	}
	for _, ch := range entryTable.staged(x).list {
		if old := x.b.key(ch.key); old != nil {
			for _, p := range old.droppedIn(ch.v) {
				add(p.header())
			}
		}
	}
	// A spared version has left its key's history, but was kept because an item refers to it.
	for _, ch := range sparedTable.staged(x).list {
		if old, found := sparedTable.on(x.b).get(ch.key); found && ch.drop {
			add(old.header())
		}
	}
	return dropped
}

// leaveAncestry runs when the tables of a Txn are committed. It stores what the dropped versions rested on, and drops the
// Ancestry records that nothing uses any more.
func (x *Txn) leaveAncestry(at uint64, dropped map[string]*boardpb.Entry) {
	b, index := x.b, &x.b.lineage.ancestry
	if len(dropped) > 0 {
		newestFirst := func(a, b string) int {
			return cmp.Or(cmp.Compare(dropped[b].Rev, dropped[a].Rev), strings.Compare(a, b))
		}
		// The newest version goes first, because its new Ancestry may list an older dropped version, which then needs one too.
		for _, ref := range slices.SortedFunc(maps.Keys(dropped), newestFirst) {
			// A version needs an Ancestry if it is really gone, and a citation or another Ancestry names it.
			if cited := b.isCited(ref); (cited || index.naming.has(ref)) && !b.keeps(ref) {
				// An empty Ancestry is stored only for a cited version, or to replace an older Ancestry.
				if v := x.inherit(dropped[ref], dropped); cited || !isEmptyAncestry(v) || b.ancestryOf(ref) != nil {
					x.storeAncestry(at, ref, v)
				}
			}
			b.followMark(ref)
		}
	}
	// Storing nil removes a record. Each commit removes only a bounded number.
	for n := 0; index.unused.Len() > 0 && n < maxListedInputs+len(dropped) && !x.s.budget.Overdrawn(); n++ {
		ref, _ := index.unused.Min()
		x.storeAncestry(at, ref, nil)
	}
}

// inherit makes the Ancestry of a dropped version. Among the records that the version rests on, it lists the nearest
// ones that are invalidated, or still can be. It skips the removed ones in between, so a chain of versions that each
// cite the last one leaves a single record.
func (x *Txn) inherit(e *boardpb.Entry, dropped map[string]*boardpb.Entry) *boardpb.Ancestry {
	b, v := x.b, &boardpb.Ancestry{Ref: EntryRef(e), Rev: e.Rev}
	var todo []string
	cited := map[string]bool{} // for each ref that was met: whether a citation led to it, and not an Ancestry
	expand := func(ref string) {
		cites, stored := dropped[ref].GetCites(), b.ancestryOf(ref)
		v.Incomplete = v.Incomplete || stored.GetIncomplete() || len(stored.GetPatterns()) > 0
		if unlisted := stored.GetUnlisted(); unlisted != "" && v.Unlisted != "" && unlisted != v.Unlisted {
			v.Unlisted = "**" // the record has room for one pattern
		} else if unlisted != "" {
			v.Unlisted = unlisted
		}
		for i, below := range slices.Concat(cites, stored.GetRefs()) {
			if _, met := cited[below]; !met && canCite(below) {
				cited[below] = i < len(cites)
				todo = append(todo, below)
			}
		}
	}
	hasKnownSources := func(ref string) bool { return dropped[ref] != nil || b.ancestryOf(ref) != nil }
	expand(v.Ref)
	// own is the number of records that the version rests on directly. expand appends the indirect ones to todo.
	own := len(todo)
	for i := 0; i < len(todo); i++ {
		ref := todo[i]
		_, invalid := markTable.on(b).get(ref)
		// The walk stops at a record that the board still has. Far beyond the work budget, it also stops at a removed version
		// whose sources are known, because listing that version is cheaper than walking through it.
		stopsHere := b.keeps(ref) || x.s.budget.Overdrawn() && hasKnownSources(ref)
		switch room := max(own, MaxCites) - len(v.Refs); {
		case stopsHere && room > 0, invalid && room > -MaxRestsOn: // invalidated records may exceed the usual limit
			v.Refs = append(v.Refs, strings.Clone(ref))
		case stopsHere, invalid: // the list is full
			v.Incomplete = true
		case cited[ref] && !hasKnownSources(ref): // it was removed, and left no Ancestry
			v.Incomplete = true
		}
		// The walk goes on to the sources of ref, unless it has grown too long. Known sources are then left out.
		if !stopsHere && len(todo) < 2*own+maxInherited {
			expand(ref)
		} else if !stopsHere && hasKnownSources(ref) {
			v.Incomplete = true
		}
	}
	x.s.budget.Spend(limits.ReadWork * len(todo))
	return v
}

// MayCiteRemoved tells whether a command may cite a ref that the board no longer has. It may if something cites the ref already,
// as a triggered item cites its cause. It also may if the ref can have been an input of item, the item whose job sent the
// command.
func (x *Txn) MayCiteRemoved(ref Ref, item string) bool {
	if ignoresLineage(x) || ref.Number == 0 {
		return false
	}
	for source := range lineage.Sources(x.Lease(item)) {
		p, _ := ParsePattern(source.Name)
		isOfSource := ref.Kind == RefKey && p.Match(ref.Key)
		// The key is gone, but this version can have existed, because removing a key raises versionFloor past the key's versions.
		// A later key of that name has skipped the version for the same reason.
		isGone := x.Key(ref.Key) == nil || x.IsSkipped(ref)
		if isOfSource && isGone && ref.Number < x.head.versionFloor {
			return true
		}
	}
	return x.b.isCited(ref.String())
}

// handOverInvalidations runs when the result of the item l is removed. entry is a pattern that matches l.
//
// The Ancestry of a later result may list only that pattern, and not l's result itself. If l's result rests on an invalidated
// record, the later result is flagged for it, and would now lose the flag. So its Ancestry gets one of those invalidated records.
// A future invalidation can no longer reach the later result through l, so readers say that its validity is not known.
func (x *Txn) handOverInvalidations(l *boardpb.Lease, entry string) {
	if l.ResultRef == "" || markTable.on(x.b).len() == 0 || !x.b.lineage.ancestry.byPattern.has(entry) {
		return
	}
	var invalid []string
	todo := []string{keyRef(splitRef(l.ResultRef))} // l's result, and then whatever it rests on
	for i := 0; i < min(len(todo), maxInherited); i++ {
		x.s.budget.Spend(2 * limits.ReadWork)
		if x.Invalidation(todo[i]) != nil {
			invalid = append(invalid, strings.Clone(todo[i]))
		} else if len(todo) < maxInherited {
			todo = append(append(todo, x.b.citesOf(todo[i])...), x.b.ancestryOf(todo[i]).GetRefs()...)
		}
	}
	eachPair(&x.b.lineage.ancestry.byPattern.pairs, entry+"\x00", func(_, ref string) bool {
		v, _ := lookup(x, ancestryTable, ref)
		// This concerns only results that were made after l was done, and that list no invalidated record yet.
		if len(invalid) > 0 && v.Rev > lineage.StatusRev(l) && !slices.ContainsFunc(v.Refs, func(ref string) bool { return x.Invalidation(ref) != nil }) {
			x.s.budget.Spend(limits.ChangeWork + 4*limits.ReadWork*len(v.Refs))
			v = proto.CloneOf(v)
			v.Refs = append(v.Refs, invalid[0]) // one is enough for the flag
			ancestryTable.put(x, v.Ref, v, false)
		}
		x.s.budget.Spend(limits.KeyWork * (1 + len(v.Refs)))
		return len(invalid) > 0 && !x.s.budget.Overdrawn()
	})
}

// citesOf is what a committed version cites.
func (b *board) citesOf(ref string) []string {
	key, version := splitRef(strings.TrimPrefix(ref, "kv:"))
	if k := b.key(key); k.Retains(version) {
		return k.version(version).header().Cites
	}
	p, _ := sparedTable.on(b).get(sparedKey(key, version))
	return p.header().GetCites()
}
