package state

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// When a record is invalidated, whatever was made from it, or "rests on" it, is flagged too. Citations alone cannot find all of
// that, for two reasons. A result also rests on the results that its item began with. And when a version is removed, its
// citations are lost. An Ancestry is a record that stores these missing links for one version.
//
// A removed version leaves an Ancestry behind in two cases: if something cites the version, or if another Ancestry lists it and
// the version itself rests on something. So if a removed version has no Ancestry, there are two readings. If it is cited, nothing
// is known of it. If it is only listed in an Ancestry, it rested on nothing and is known to be valid.

var ancestryTable = new(plainTable[*boardpb.Ancestry]) // constant: the table, indexed by ref

const (
	// An Ancestry lists at most maxListedInputs items for the patterns that its item comes after. For a larger pattern it stores
	// only the pattern, and a reader looks at those of its items that are still on the board.
	maxListedInputs = 1024
	maxListedLinks  = 4096 // limits the items of a pattern times the pending items that come after it
	maxListingScan  = 32 * maxListedInputs
	maxInherited    = 512 // how many indirect sources the removal of a version looks through
	ancestryMemory  = 384 // the bytes of memory that an Ancestry counts for, apart from its texts and links
)

type ancestryIndex struct {
	naming    links     // from each element of a record's Refs to its Ref
	byPattern links     // the same for its Patterns, except those that are plain keys, and from withUnlisted
	unused    stringSet // records of versions that are gone, and on which nothing rests
	memory    int       // the price of all records, in bytes of the memory budget

	shortcuts *shortcuts // nil from a change of the invalidations until the next View
}

func (e *encoder) ancestry(board string, v *boardpb.Ancestry) Sum {
	e.start('y', board)
	e.str(v.Ref)
	e.strs(v.Refs)
	e.strs(v.Patterns)
	e.flag(v.Incomplete)
	e.u64(v.Rev)
	e.textField(6, v.Unlisted)
	return e.sum()
}

func keyRef(key string, version uint64) string { return Ref{RefKey, key, version}.String() }

// recordAncestry stores what the result of a held item rests on. It leaves out the record that made a trigger post the item,
// because a citation covers that. lostInputs says that some inputs were removed while the item ran.
func (x *Txn) recordAncestry(l *boardpb.Lease, resultRef string, lostInputs bool) {
	v := &boardpb.Ancestry{Ref: keyRef(splitRef(resultRef)), Incomplete: lostInputs, Rev: x.Rev()}
	add := func(item *boardpb.Lease) {
		x.s.budget.Spend(3 * limits.ReadWork)
		if wasLeftOut(item, l) {
			return
		}
		if item.GetResultRef() != "" {
			v.Refs = append(v.Refs, keyRef(splitRef(item.ResultRef)))
			// If this source of l was done again after l was granted, l began with an earlier result, which is not listed.
			v.Incomplete = v.Incomplete || lineage.StatusRev(item) > lineage.StatusRev(l) && lineage.OutdatedBy(l) != ""
		} else if sentBack := item.GetRetried(); sentBack.GetRev() > lineage.StatusRev(l) && sentBack.ResultRef != "" {
			// The source's result was sent back by a retry while l ran, so l began with that result.
			v.Refs = append(v.Refs, keyRef(splitRef(sentBack.ResultRef)))
		}
	}
	input := x.HeaderAt(l.Key, l.PostedVersion)
	posterCited := len(input.GetCites()) > 0 && !input.Triggered
	// The item's own input matters only if its poster cited something, or if it is invalidated.
	if posterCited || input != nil && x.Invalidation(EntryRef(input)) != nil {
		v.Refs = append(v.Refs, EntryRef(input))
	}
	room := maxListedInputs
	for source := range lineage.Sources(l) {
		switch {
		case source.Link == lineage.Trigger: // a citation covers it
		case x.s.budget.Overdrawn(): // no work is left for a look-up, so only the name is stored
			v.Patterns = append(v.Patterns, source.Name)
		case source.IsPattern():
			if listedAll := x.listInputs(x.afterGroup(source.Name), &room, add); !listedAll {
				v.Patterns = append(v.Patterns, source.Name)
			}
		default:
			add(x.itemOf(l, source))
		}
	}
	if listedAll := x.eachAwaitedResult(l.Key, room, func(ref string) { v.Refs = append(v.Refs, keyRef(splitRef(ref))) }); !listedAll {
		v.Incomplete = true
	}
	slices.Sort(v.Refs)
	v.Refs = slices.Compact(v.Refs)
	if !isEmptyAncestry(v) {
		ancestryTable.put(x, v.Ref, v, false)
	}
}

// wasLeftOut tells whether the result of a source was invalidated or moot already when the held item l began.
func wasLeftOut(source, l *boardpb.Lease) bool {
	standing := lineage.StandingOf(source)
	return (standing == lineage.Invalidated || standing == lineage.Moot) && source.Lineage.OutdatedRev < lineage.StatusRev(l)
}

// restOnInput runs when a version is invalidated. If that version is the input of a done item, it adds the version to the
// Ancestry of the item's result. This link is stored only now, because storing it at each completion would cost every item a
// record.
func (x *Txn) restOnInput(ref string) {
	key, _ := splitRef(strings.TrimPrefix(ref, "kv:"))
	l := x.Lease(key)
	result := x.HeaderAt(splitRef(l.GetResultRef()))
	if ignoresLineage(x) || result == nil || EntryRef(result) == ref {
		return
	}
	input := keyRef(key, l.PostedVersion)
	if replaced := leaseinfo.ReplacedInput(l); replaced != "" {
		input = "kv:" + replaced
	}
	v := cmp.Or(proto.CloneOf(x.b.ancestryOf(EntryRef(result))), &boardpb.Ancestry{Ref: EntryRef(result), Rev: result.Rev})
	if input == ref && !slices.Contains(v.Refs, ref) {
		v.Refs = append(v.Refs, ref)
		ancestryTable.put(x, v.Ref, v, false)
	}
}

func isEmptyAncestry(v *boardpb.Ancestry) bool {
	return len(v.Refs)+len(v.Patterns) == 0 && !v.Incomplete
}

// listInputs calls each for the items of a pattern's group if they are few, and tells whether it has met all of them. room is how
// many more items the Ancestry may list.
func (x *Txn) listInputs(g *afterGroup, room *int, each func(*boardpb.Lease)) bool {
	left := g.now().items // the items that have yet to be met
	scanned := 0
	if g.uncounted || left > *room {
		return false
	}
	if costsTooMuchMemory := left*g.followers > maxListedLinks || left > MaxCites && x.s.atBudget(); costsTooMuchMemory {
		return false
	}
	*room -= left
	x.ItemKeys(g.pattern.Prefix(), func(key string, _ boardpb.ItemStatus) bool {
		scanned++
		if g.pattern.Match(key) && Covers(g.pattern, x.Lease(key)) {
			each(x.Lease(key))
			left--
		}
		return left > 0 && scanned < maxListingScan && strings.HasPrefix(key, g.pattern.Prefix())
	})
	x.s.budget.Spend(limits.KeyWork * scanned)
	return left <= 0
}

func (b *board) ancestryOf(ref string) *boardpb.Ancestry {
	v, _ := ancestryTable.on(b).get(ref)
	return v
}

func (x *Txn) commitAncestry(at uint64) {
	for _, ch := range ancestryTable.staged(x).list {
		x.storeAncestry(at, ch.key, ch.v)
	}
}

// storeAncestry commits one record, or drops it if v is nil.
func (x *Txn) storeAncestry(at uint64, ref string, v *boardpb.Ancestry) {
	b, old := x.b, x.b.ancestryOf(ref)
	if v == nil {
		x.account(ancestryTable.on(b).drop(at, ref), Sum{})
	} else {
		sum := x.s.enc.ancestry(b.name, v)
		x.account(ancestryTable.on(b).put(at, ref, v, sum), sum)
	}
	x.s.budget.Spend(limits.ChangeWork/2 + 2*limits.ReadWork*(len(old.GetRefs())+len(v.GetRefs())))
	b.unpublished |= 1 << ancestryTable.position
	b.indexAncestry(old, -1)
	b.indexAncestry(v, +1)
}

// indexAncestry adds a record to the indexes if sign is +1, and removes it if sign is -1. followMark then works out anew, for each
// ref concerned, whether its Ancestry and its mark of invalidation can be given up.
func (b *board) indexAncestry(v *boardpb.Ancestry, sign int) {
	if v == nil {
		return
	}
	index := &b.lineage.ancestry
	index.memory += sign * (ancestryMemory + len(v.Ref) + (linkMemory+len(v.Ref))*len(v.Refs) + 2*textBytes(v.Refs) + int(NeedsBytes(v.Patterns)))
	if v.Unlisted != "" {
		index.memory += sign * (linkMemory + len(v.Ref) + len(v.Unlisted))
		if sign > 0 {
			index.byPattern.add(withUnlisted, v.Ref)
		} else {
			index.byPattern.remove(withUnlisted, v.Ref)
		}
	}
	for _, ref := range v.Refs {
		b.meter.spend(1)
		if sign > 0 {
			index.naming.add(ref, v.Ref)
		} else {
			index.naming.remove(ref, v.Ref)
		}
		b.followMark(ref)
	}
	for _, entry := range v.Patterns {
		if isPattern := strings.Contains(entry, "*"); isPattern && sign > 0 {
			index.byPattern.add(entry, v.Ref)
		} else if isPattern {
			index.byPattern.remove(entry, v.Ref)
		}
	}
	b.followMark(v.Ref)
}

// keeps tells whether the board still has the version or the message of a ref, so that it can be invalidated. Messages stay.
func (b *board) keeps(ref string) bool {
	at, why := ParseRef(ref)
	if why != "" {
		return false
	}
	return at.Kind == RefMessage || b.key(at.Key).Retains(at.Number) || b.spares(at.Key, at.Number)
}

// isCited tells whether a version or a message cites a ref, or whether a trigger has yet to post an item that will cite it.
func (b *board) isCited(ref string) (cited bool) {
	eachPair(&b.citing, ref+"\x00", func(_, _ string) bool { cited = true; return false })
	return cited || b.lineage.firings.has(ref)
}

// ancestry copies into a fork the records that existed at the rev from which it is made.
func (f *forking) ancestry() {
	ancestryTable.walk(f.then, func(v *boardpb.Ancestry) bool { return v.Rev > f.then.Rev() || f.carry("ancestry", v, 0) })
}

// ancestry checks that all refs in the records are well formed.
func (s *soundness) ancestry() {
	isNoRef := func(text string) bool {
		ref, why := ParseRef(text)
		return why != "" || ref.String() != text
	}
	ancestryTable.on(s.b).scan(func(ref string, r *Record[*boardpb.Ancestry]) bool {
		v := r.newest()
		return s.must(!isNoRef(ref) && !slices.ContainsFunc(v.Refs, isNoRef) && isPatternOrEmpty(v.Unlisted), "the ancestry of %q is not valid", ref)
	})
}
