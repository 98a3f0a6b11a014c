package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/lineage"
)

// An invalidation must reach whatever was made from a record, even through versions that the board has removed since.
// This file stores what a version rested on, as an Ancestry, when that version is removed. See lineage_ancestry.go.

// droppedVersions lists the headers of the versions that this Txn gives up, by ref, if anything may rest on them.
func (x *Txn) droppedVersions() (dropped map[string]*boardpb.Entry) {
	if x.b.citing.Len()+len(x.cited)+x.b.firingBytes+x.b.lineage.ancestry.memory == 0 || !x.AtLevel(Level5) {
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
		for _, ref := range slices.SortedFunc(maps.Keys(dropped), newestFirst) { // a new record may name an older version
			if cited := b.isCited(ref); (cited || index.naming.has(ref)) && !b.keeps(ref) {
				if v := x.inherit(dropped[ref], dropped); cited || !isEmptyAncestry(v) || b.ancestryOf(ref) != nil {
					x.storeAncestry(at, ref, v)
				}
			}
			b.followMark(ref)
		}
	}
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
		for i, below := range slices.Concat(cites, stored.GetRefs()) {
			if _, met := cited[below]; !met && canCite(below) {
				cited[below], todo = i < len(cites), append(todo, below)
			}
		}
	}
	hasKnownSources := func(ref string) bool { return dropped[ref] != nil || b.ancestryOf(ref) != nil }
	expand(v.Ref)
	for i, own := 0, len(todo); i < len(todo); i++ {
		ref := todo[i]
		_, invalid := markTable.on(b).get(ref)
		// Far beyond the work budget, the walk also stops at a removed version, because to name its record is cheaper.
		stopsHere := b.keeps(ref) || x.s.budget.Overdrawn() && hasKnownSources(ref)
		switch room := max(own, MaxCites) - len(v.Refs); {
		case stopsHere && room > 0, invalid && room > -MaxRestsOn: // invalidated records may exceed the usual limit
			v.Refs = append(v.Refs, strings.Clone(ref))
		case stopsHere, invalid: // the list is full
			v.Incomplete = true
		case cited[ref] && !hasKnownSources(ref): // it has gone without a trace
			v.Incomplete = true
		}
		if !stopsHere && len(todo) < 2*own+maxInherited {
			expand(ref)
		} else if !stopsHere && hasKnownSources(ref) {
			v.Incomplete = true
		}
	}
	x.s.budget.Spend(budget.Read * len(todo))
	return v
}

// MayCiteRemoved tells whether a ref that the board no longer has is known to have existed: something cites it, as a
// triggered item cites its cause, or it may be an input of the item under which the command runs.
func (x *Txn) MayCiteRemoved(ref Ref, item string) bool {
	if !x.AtLevel(Level5) || ref.Number == 0 {
		return false
	}
	for source := range lineage.Sources(x.Lease(item)) {
		p, _ := ParsePattern(source.Name)
		isOfSource := ref.Kind == RefKey && p.Match(ref.Key)
		if isOfSource && x.Key(ref.Key) == nil && ref.Number < x.head.versionFloor {
			return true
		}
	}
	return x.b.isCited(ref.String())
}

// handOverInvalidations runs when the result of an item is removed. Some results rest on it only through a pattern, and would lose
// their flags. So they take over the invalidated records that it rests on. Of later invalidations they can only say
// that their validity is not known.
func (x *Txn) handOverInvalidations(l *boardpb.Lease, entry string) {
	if l.ResultRef == "" || markTable.on(x.b).len() == 0 || !x.b.lineage.ancestry.byPattern.has(entry) {
		return
	}
	var invalid []string
	for i, todo := 0, []string{keyRef(splitRef(l.ResultRef))}; i < min(len(todo), maxInherited); i++ {
		if x.s.budget.Spend(2 * budget.Read); x.Invalidation(todo[i]) != nil {
			invalid = append(invalid, strings.Clone(todo[i]))
		} else if len(todo) < maxInherited {
			todo = append(append(todo, x.b.citesOf(todo[i])...), x.b.ancestryOf(todo[i]).GetRefs()...)
		}
	}
	eachPair(&x.b.lineage.ancestry.byPattern.pairs, entry+"\x00", func(_, ref string) bool {
		v, _ := lookup(x, ancestryTable, ref)
		if len(invalid) > 0 && v.Rev > lineage.StatusRev(l) && !slices.ContainsFunc(v.Refs, func(ref string) bool { return x.Invalidation(ref) != nil }) {
			x.s.budget.Spend(budget.Change + 4*budget.Read*len(v.Refs))
			v = proto.CloneOf(v)
			v.Refs = append(v.Refs, invalid[0]) // one is enough for the flag
			ancestryTable.put(x, v.Ref, v, false)
		}
		x.s.budget.Spend(budget.Key * (1 + len(v.Refs)))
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
