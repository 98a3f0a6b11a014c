package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A wait keeps a record of each of its items, so many waits for one pattern take memory as waits times items. Most of these
// records are stored by follow-ups, which cannot refuse anything. Three rules keep them within the budgets:
//   - Whoever brings a wait and an item together needs room for their record: the wait when it begins or resumes, or else the
//     post of the item. The room of a post stays set aside until its follow-up has stored the records.
//   - A record counts from the start for what it will take once its item is done. So the work that a board has accepted can finish.
//   - A record may still outgrow that, as with a long reason for a cancel. If not even the reserve has room then, the wait is
//     interrupted. Its job asks again, and is refused until there is room, so no answer is ever partial.

// openWaits are the waits that take in the new items of one pattern.
type openWaits struct {
	pattern   string
	count     int // the active waits that have it open; above 0, because the entry goes with the last
	nameBytes int // of their keys and names together
}

// versionBytes is the estimate for the "@" and the number of a version.
const versionBytes = 8

// doneRecordsBytes is what awaitedBytes comes to for the records that some waits have of one done item, if its result is under its
// own key. nameBytes is the length of the keys and names of all those waits.
func doneRecordsBytes(waits, nameBytes int, item string) uint64 {
	const pins = 2 // the input and the result
	ids := nameBytes + waits*len(item)
	each := awaitedOverhead + MaxPrincipal + pins*(linkMemory+2*(len(item)+versionBytes))
	return uint64(waits*each + (3+pins)*ids)
}

// GrowthOfWaits is how many bytes the waits of jobs gain if an item is posted under a key.
func (x *Txn) GrowthOfWaits(key string) uint64 {
	if x.b.suspend.patterns.empty() || waitsGrowUnchecked(x) {
		return 0
	}
	var count, nameBytes int
	x.b.suspend.patterns.matching(key, func(open *openWaits) {
		count += open.count
		nameBytes += open.nameBytes
	})
	return doneRecordsBytes(count, nameBytes, key)
}

// WaitGrowth estimates how many bytes a wait adds to the board when it begins or resumes. It counts the wait's items only if the
// board lacks room for the worst case.
func (x *Txn) WaitGrowth(o *boardpb.WaitFor) uint64 {
	price := func(item string) uint64 {
		if waitsGrowUnchecked(x) {
			return awaitedBytes(&boardpb.Awaited{Key: o.Key, Name: o.Name, Item: item, ResultRef: item, InputRef: item})
		}
		return doneRecordsBytes(1, len(o.Key)+len(o.Name), item)
	}
	need := 2 * jobWaitBytes(&boardpb.JobWait{Key: o.Key, Name: o.Name})
	if x.HasRoom(need + uint64(len(o.Items)+leaseTable.on(x.b).len())*price(strings.Repeat("k", MaxKeyBytes))) {
		return need
	}
	resumes := x.JobWait(o.Key, o.Name) != nil
	for _, item := range o.Items {
		p, _ := ParsePattern(item)
		count := func(key string) bool {
			x.s.budget.Spend(limits.KeyWork)
			if p.Match(key) && (!resumes || x.Awaited(o.Key, o.Name, key) == nil) {
				need += price(key)
			}
			return strings.HasPrefix(key, p.Prefix())
		}
		switch {
		case p.Literal():
			count(item)
		case x.hasChildMatching(o.Key, item):
			x.eachAwaited(o.Key, "", p.Prefix(), "", func(mark *boardpb.Awaited) bool { return count(mark.Item) })
		default:
			x.LeaseKeys(p.Prefix(), count)
		}
	}
	return need
}

// payFor tells whether a wait has room to replace the record old, which may be nil, by next. It first uses up the room that was set
// aside for the walk.
func (a *allowance) payFor(old, next *boardpb.Awaited) bool {
	if waitsGrowUnchecked(a.x) {
		return true
	}
	before, after := awaitedBytes(old), awaitedBytes(next)
	growth := after - min(before, after)
	if growth > a.owedBytes && !a.x.FitsReserves(growth-a.owedBytes) {
		return false
	}
	a.release(min(growth, a.owedBytes))
	return true
}

// release gives up some of the room that was set aside.
func (a *allowance) release(bytes uint64) {
	a.owedBytes -= bytes
	a.x.head.liveBytes -= bytes
}

// interruptForRoom stores w, which must be a copy, as interrupted, and wakes its item.
func (x *Txn) interruptForRoom(w *boardpb.JobWait) {
	w.State = waitInterrupted
	x.putJobWait(w)
	x.wake(w.Key)
}
