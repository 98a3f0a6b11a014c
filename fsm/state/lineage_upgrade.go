package state

import (
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// Below feature level 7, an invalidation left its item unmarked, and a withdrawn result held nothing up. A follow-up applies
// today's rules to those results: at the rise, and on each fork or restore, which may bring an older board. To repeat it does no harm.
//
// It leaves out the invalidated records that are no item's result. The board did not note which job had invalidated one, so the
// follow-up would withdraw the verdict of each job that has checked a finding. Their readers see the mark of the citation.

const upgradeLeft = boardpb.FollowUp_KIND_UPGRADE

// UpgradeBoards runs when the cluster has risen to feature level 7. No board may be paused.
func (s *State) UpgradeBoards() {
	for _, name := range slices.Sorted(maps.Keys(s.boards)) {
		if s.boards[name].head.closedRev == 0 {
			x := s.BeginTxn(name, nil)
			x.settling = true // the commit has no event, and so no rev
			x.UpgradeBoard()
			x.Commit()
		}
	}
}

// UpgradeBoard begins that work, and leaves the rest to the follow-up.
func (x *Txn) UpgradeBoard() {
	if !handsOnAnyResult(x) {
		x.advanceUpgrade(&boardpb.FollowUp{Kind: upgradeLeft})
	}
}

func (x *Txn) advanceUpgrade(f *boardpb.FollowUp) {
	room := x.newAllowance()
	passes := [...]func(from string, takes func(at string) bool){x.upgradeOutdated, x.upgradeInvalidated, x.upgradeAnswers}
	for pass, from := f.Pass, f.From; pass < uint32(len(passes)) && !room.isUsedUp; pass, from = pass+1, "" {
		passes[pass](from, func(at string) bool {
			x.s.budget.Spend(2 * limits.ReadWork)
			if !room.take() {
				x.putFollowUp(&boardpb.FollowUp{Kind: upgradeLeft, Pass: pass, From: strings.Clone(at)})
			}
			return !room.isUsedUp
		})
	}
	if !room.isUsedUp {
		x.keepFollowUp(f, false)
	}
}

func (x *Txn) upgradeOutdated(from string, takes func(at string) bool) {
	x.OutdatedKeys(from, func(key string, _ boardpb.ItemStatus) bool {
		if !takes(key) {
			return false
		}
		if lineage.StandingOf(x.Lease(key)) == lineage.Outdated {
			x.recheckUsers(key)
			x.tellWaitsLater(key)
			x.restoreMarksOfChildren(x.Lease(key))
		}
		return true
	})
}

func (x *Txn) upgradeInvalidated(from string, takes func(at string) bool) {
	x.Invalidations(from, func(v *boardpb.Invalidation) bool {
		if !takes(v.Ref) {
			return false
		}
		if l, _ := x.itemOfVersion(v.Ref); isResultOf(l, v.Ref) && l.Lineage.GetWithdrawn() == 0 {
			x.markWithdrawn(l, resultWithdrawn, withdrawal{rev: v.Rev})
		}
		return true
	})
}

// upgradeAnswers finds the jobs that have got a result which was sent back since. Such answers have no place in the order of posting.
func (x *Txn) upgradeAnswers(from string, takes func(at string) bool) {
	awaitedTable.on(x.b).index.Ascend(from, func(id string, r *Record[*boardpb.Awaited]) bool {
		if !takes(id) {
			return false
		}
		a := r.newest()
		w := x.JobWait(a.Key, a.Name)
		isOldAnswer := w.GetState() == waitOver && w.AnsweredPos == 0 && a.Status == awaitedDone
		switch {
		case !isOldAnswer, a.Withdrawn, x.Lease(a.Item).GetResultRef() == a.ResultRef:
		case x.hasWaitedAgain(a): // the job is most likely a reviewer, which has sent that result back itself
			x.setWithdrawn(a, true)
		default:
			x.noteWithdrawnResult(w, a.Item)
		}
		return true
	})
}

// hasWaitedAgain tells whether a job has begun another wait for an item since it got this record.
func (x *Txn) hasWaitedAgain(a *boardpb.Awaited) (found bool) {
	eachPair(&x.b.suspend.waits.pairs, a.Item+"\x00"+a.Key+"\x00", func(_, id string) bool {
		x.s.budget.Spend(limits.ReadWork)
		_, name, _ := strings.Cut(id, "\x00")
		other := x.Awaited(a.Key, name, a.Item)
		found = name != "" && other.GetRev() > a.Rev && other.ResultRef != a.ResultRef
		return !found
	})
	return found
}
