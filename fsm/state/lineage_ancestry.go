package state

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
	"raftboard/internal/fsm/lineage"
)

// When a record is invalidated, whatever was made from it is flagged too. Citations alone do not say what that is: a
// result also rests on the results that its item began with, and a removed version takes its citations with it.
// An Ancestry is the record that stores both for one version.
//
// A version that is removed leaves an Ancestry behind in two cases: something cites it, or another Ancestry names it and
// it rests on anything itself. So nothing is known of a cited version that is gone and has no Ancestry. One that only an
// Ancestry names is known to be valid.

var ancestryTable = new(plainTable[*boardpb.Ancestry]) // constant: by ref

const (
	maxListedInputs = 1024 // items that an Ancestry lists for the patterns of one follower; a reader follows larger patterns through the items that remain
	maxListedLinks  = 4096 // the items of a pattern times its pending followers
	maxListingScan  = 32 * maxListedInputs
	maxInherited    = 512 // records that the removal of a version looks through, beyond those that the version names
	ancestryMemory  = 384
)

type ancestryIndex struct {
	naming    links     // from a ref to the records that name it
	byPattern links     // the same for patterns
	unused    stringSet // records of versions that are gone, and on which nothing rests
	memory    int

	shortcuts *shortcuts // nil from a change of the invalidations until the next View
}

func (e *encoder) ancestry(board string, v *boardpb.Ancestry) Sum {
	e.start('y', board)
	e.str(v.Ref)
	e.strs(v.Refs)
	e.strs(v.Patterns)
	e.flag(v.Incomplete)
	e.u64(v.Rev)
	return e.sum()
}

func keyRef(key string, version uint64) string { return Ref{RefKey, key, version}.String() }

// recordAncestry stores what the result of a held item rests on. The result of a triggered item cites its cause instead.
func (x *Txn) recordAncestry(l *boardpb.Lease, resultRef string, lostInputs bool) {
	v := &boardpb.Ancestry{Ref: keyRef(splitRef(resultRef)), Incomplete: lostInputs, Rev: x.Rev()}
	add := func(item *boardpb.Lease) {
		x.s.budget.Spend(3 * budget.Read)
		if item.GetResultRef() != "" {
			v.Refs = append(v.Refs, keyRef(splitRef(item.ResultRef)))
			v.Incomplete = v.Incomplete || lineage.StatusRev(item) > lineage.StatusRev(l) && lineage.OutdatedBy(l) != "" // it began with an earlier one
		} else if sentBack := item.GetRetried(); sentBack.GetRev() > lineage.StatusRev(l) && sentBack.ResultRef != "" {
			v.Refs = append(v.Refs, keyRef(splitRef(sentBack.ResultRef)))
		}
	}
	input := x.HeaderAt(l.Key, l.PostedVersion)
	posterCited := len(input.GetCites()) > 0 && !input.Triggered
	if posterCited || input != nil && x.Invalidation(EntryRef(input)) != nil {
		v.Refs = append(v.Refs, EntryRef(input))
	}
	room := maxListedInputs
	for source := range lineage.Sources(l) {
		switch {
		case source.Link == lineage.Trigger:
		case x.s.budget.Overdrawn(), source.IsPattern() && !x.listInputs(x.afterGroup(source.Name), &room, add):
			v.Patterns = append(v.Patterns, source.Name)
		case !source.IsPattern():
			add(x.itemOf(l, source))
		}
	}
	slices.Sort(v.Refs)
	if v.Refs = slices.Compact(v.Refs); !isEmptyAncestry(v) {
		ancestryTable.put(x, v.Ref, v, false)
	}
}

// restOnInput runs when a version is invalidated. If that is the input of a done item, the result now rests on it.
// To store this for every result would cost all items a record.
func (x *Txn) restOnInput(ref string) {
	key, _ := splitRef(strings.TrimPrefix(ref, "kv:"))
	l := x.Lease(key)
	result := x.HeaderAt(splitRef(l.GetResultRef()))
	if !x.AtLevel(Level5) || result == nil || EntryRef(result) == ref {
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

// listInputs calls each for the items of a group if they are few, and tells whether it has met all of them. room is how
// many more items the Ancestry may list.
func (x *Txn) listInputs(g *afterGroup, room *int, each func(*boardpb.Lease)) bool {
	left, scanned := g.now().items, 0
	if g.uncounted || left > *room {
		return false
	}
	if costsTooMuchMemory := left*g.followers > maxListedLinks || left > MaxCites && x.s.atBudget(); costsTooMuchMemory {
		return false
	}
	*room -= left
	x.ItemKeys(g.pattern.Prefix(), func(key string, _ boardpb.ItemStatus) bool {
		if scanned++; g.pattern.Match(key) && Covers(g.pattern, x.Lease(key)) {
			each(x.Lease(key))
			left--
		}
		return left > 0 && scanned < maxListingScan && strings.HasPrefix(key, g.pattern.Prefix())
	})
	x.s.budget.Spend(budget.Key * scanned)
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
	x.s.budget.Spend(budget.Change/2 + 2*budget.Read*(len(old.GetRefs())+len(v.GetRefs())))
	b.unpublished |= 1 << ancestryTable.position
	b.indexAncestry(old, -1)
	b.indexAncestry(v, +1)
}

func (b *board) indexAncestry(v *boardpb.Ancestry, sign int) {
	if v == nil {
		return
	}
	index := &b.lineage.ancestry
	index.memory += sign * (ancestryMemory + len(v.Ref) + (linkMemory+len(v.Ref))*len(v.Refs) + 2*textBytes(v.Refs) + int(NeedsBytes(v.Patterns)))
	for _, ref := range v.Refs {
		if b.meter.spend(1); sign > 0 {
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

// isCited tells whether a version or a message cites a ref, or an item that a trigger owes is going to.
func (b *board) isCited(ref string) (cited bool) {
	eachPair(&b.citing, ref+"\x00", func(_, _ string) bool { cited = true; return false })
	return cited || b.lineage.firings.has(ref)
}

func (f *forking) ancestry() {
	ancestryTable.walk(f.then, func(v *boardpb.Ancestry) bool { return v.Rev > f.then.Rev() || f.carry("ancestry", v, 0) })
}

func (s *soundness) ancestry() {
	isNoRef := func(text string) bool {
		ref, why := ParseRef(text)
		return why != "" || ref.String() != text
	}
	ancestryTable.on(s.b).scan(func(ref string, r *Record[*boardpb.Ancestry]) bool {
		v := r.newest()
		return s.must(!isNoRef(ref) && !slices.ContainsFunc(v.Refs, isNoRef), "the ancestry of %q is not valid", ref)
	})
}
