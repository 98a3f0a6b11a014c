package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A result may have been made from more items than its Ancestry lists. A withdrawal then reaches it only through those items. So
// when one of them is removed, the Ancestry takes over that item's own sources. Many parts usually share a few, such as a setup.
//
// If those sources are too many, the Ancestry keeps a pattern of their keys for the rest. The withdrawal of any earlier result in that
// pattern then makes it outdated, which may be one that it was not made from.

// withUnlisted leads, in the index byPattern, to the records that have such a pattern. They are few, because each is large.
const withUnlisted = "* unlisted"

// eachPerhapsMadeFrom visits the records whose unlisted sources may include the result that an item got at a rev.
func (x *Txn) eachPerhapsMadeFrom(key string, rev uint64, each func(*boardpb.Ancestry)) {
	eachPair(&x.b.lineage.ancestry.byPattern.pairs, withUnlisted+"\x00", func(_, result string) bool {
		x.s.budget.Spend(limits.ReadWork)
		v, _ := lookup(x, ancestryTable, result)
		if p, _ := ParsePattern(v.GetUnlisted()); v.GetRev() > rev && p.Match(key) {
			each(v)
		}
		return true
	})
}

// outdateIfUnlisted marks the results whose unlisted sources may include the withdrawn version ref, which the board still has.
func (x *Txn) outdateIfUnlisted(ref string, w withdrawal) {
	if !x.b.lineage.ancestry.byPattern.has(withUnlisted) {
		return
	}
	const isRemoved = false
	if item, header := x.itemOfVersion(ref); item.GetPosted() && header != nil {
		x.eachPerhapsMadeFrom(item.Key, header.Rev, func(v *boardpb.Ancestry) { x.outdateResultOf(ref, isRemoved, v.Ref, w) })
	}
}

// handOverUnlisted runs when the done item l is removed, which may itself be an unlisted source.
func (x *Txn) handOverUnlisted(l *boardpb.Lease) {
	if x.b.lineage.ancestry.byPattern.has(withUnlisted) {
		x.eachPerhapsMadeFrom(l.Key, lineage.StatusRev(l), func(v *boardpb.Ancestry) { x.addSources(v, x.keptSourcesOf(l.ResultRef)) })
	}
}

// handOverSources runs when the result of the item l is removed. entry is a pattern that matches l.
func (x *Txn) handOverSources(l *boardpb.Lease, entry string) {
	if handsOnAnyResult(x) || !x.b.lineage.ancestry.byPattern.has(entry) {
		return
	}
	sources := x.keptSourcesOf(l.ResultRef)
	eachPair(&x.b.lineage.ancestry.byPattern.pairs, entry+"\x00", func(_, ref string) bool {
		if v, _ := lookup(x, ancestryTable, ref); v.GetRev() > lineage.StatusRev(l) {
			x.addSources(v, sources)
		}
		return len(sources) > 0
	})
}

// handOverToParent is the same for a done job, and the record of a result that it had waited for.
func (x *Txn) handOverToParent(a *boardpb.Awaited) {
	result := x.Lease(a.Key).GetResultRef()
	if result == "" || a.Withdrawn {
		return
	}
	if v, _ := lookup(x, ancestryTable, "kv:"+result); v.GetIncomplete() {
		x.addSources(v, x.keptSourcesOf(a.ResultRef))
	}
}

// keptSourcesOf lists the nearest records that a result was made from, among those that the board still has.
func (x *Txn) keptSourcesOf(resultRef string) (kept []string) {
	todo := []string{"kv:" + resultRef}
	for i := 0; i < min(len(todo), maxInherited) && resultRef != ""; i++ {
		x.s.budget.Spend(2 * limits.ReadWork)
		switch ref := todo[i]; {
		case i > 0 && x.b.keeps(ref):
			kept = append(kept, strings.Clone(ref))
		case strings.HasPrefix(ref, "kv:") && len(todo) < maxInherited:
			todo = append(append(todo, x.b.citesOf(ref)...), x.b.ancestryOf(ref).GetRefs()...)
		}
	}
	return kept
}

func (x *Txn) addSources(v *boardpb.Ancestry, sources []string) {
	x.s.budget.Spend(limits.KeyWork * (1 + len(sources)*len(v.Refs)/64))
	refs, unlisted := slices.Clip(v.Refs), v.Unlisted
	for _, ref := range sources {
		if slices.Contains(refs, ref) {
			continue
		}
		if len(refs) < 2*maxListedInputs {
			refs = append(refs, ref)
		} else if item, _ := x.itemOfVersion(ref); item.GetPosted() && !handsOnAnyResult(x) {
			unlisted = WidenPattern(unlisted, item.Key)
		}
	}
	if len(refs) > len(v.Refs) || unlisted != v.Unlisted {
		x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*len(refs))
		v = proto.CloneOf(v)
		v.Refs, v.Unlisted = refs, unlisted
		ancestryTable.put(x, v.Ref, v, false)
	}
}
