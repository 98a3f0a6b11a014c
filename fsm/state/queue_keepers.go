package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Keepers calls each for the items that keep an item from being purged, until a call returns false. Those are the unfinished items
// that need it, and the jobs that KeptFor finds. An item may come twice. The items and records that this Txn has removed do not
// count. each gets nil for a job that is gone, while a follow-up has yet to drop its record of the item.
func (x *Txn) Keepers(l *boardpb.Lease, each func(keeper *boardpb.Lease) bool) {
	more := true
	if l.Dependents > 0 {
		eachKeyOf(x.b.activeDependents(), l.Key, func(key string) bool {
			if dependent := x.Lease(key); dependent != nil && IsPrerequisite(l, dependent) {
				more = each(dependent)
			}
			return more
		})
	}
	lastJob := "" // a job often has two records of an item, which follow each other
	ofRecord := func(id string) bool {
		job, _, _ := strings.Cut(id, "\x00")
		if job == lastJob {
			return true
		}
		if a, _ := lookup(x, awaitedTable, id); a != nil {
			lastJob = job
			more = each(x.Lease(job))
		}
		return more
	}
	if more {
		eachPair(&x.b.suspend.pins.pairs, l.Key+"@", func(_, id string) bool { return ofRecord(id) })
	}
	if more && (isDone(l) || l.ChildOf != 0) {
		eachPair(&x.b.suspend.waits.pairs, l.Key+"\x00", func(_, wait string) bool {
			return !strings.HasPrefix(wait, retiredPrefix) && ofRecord(wait+"\x00"+l.Key) // the retired records come last
		})
	}
}
