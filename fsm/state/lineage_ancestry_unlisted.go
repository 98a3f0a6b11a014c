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
	refs := slices.Clip(v.Refs)
	for _, ref := range sources {
		if len(refs) < 2*maxListedInputs && !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	if len(refs) > len(v.Refs) {
		x.s.budget.Spend(limits.ChangeWork + limits.ReadWork*len(refs))
		v = proto.CloneOf(v)
		v.Refs = refs
		ancestryTable.put(x, v.Ref, v, false)
	}
}
