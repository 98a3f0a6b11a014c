package state

import (
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/lineage"
)

// Below feature level 7, an invalidation left its item unmarked, and an outdated result held nothing up. A follow-up applies
// today's rules to those results: at the rise, and on each fork or restore, which may bring an older board. To repeat it does no harm.
//
// It leaves out the items that only cite an invalidated record. The board did not note which job had invalidated the record, so
// it would withdraw that job's verdict too. Their readers see the mark of the citation.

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

// advanceUpgrade goes through the outdated items, and then through the invalidations.
func (x *Txn) advanceUpgrade(f *boardpb.FollowUp) {
	const invalidationsPass = 1
	room, rest := x.newAllowance(), &boardpb.FollowUp{Kind: upgradeLeft, Pass: f.Pass}
	takes := func(at string) bool {
		x.s.budget.Spend(2 * budget.Read)
		if !room.take() {
			rest.From = strings.Clone(at)
		}
		return !room.isUsedUp
	}
	from := f.From
	if f.Pass < invalidationsPass {
		x.OutdatedKeys(from, func(key string, _ boardpb.ItemStatus) bool {
			if takes(key) && lineage.StandingOf(x.Lease(key)) == lineage.Outdated {
				x.recheckUsers(key)
				x.tellWaitsLater(key)
			}
			return !room.isUsedUp
		})
		from = ""
	}
	if !room.isUsedUp {
		rest.Pass = invalidationsPass
		x.Invalidations(from, func(v *boardpb.Invalidation) bool {
			if takes(v.Ref) {
				x.markInvalidatedResult(v)
			}
			return !room.isUsedUp
		})
	}
	x.keepFollowUp(rest, room.isUsedUp)
}

func (x *Txn) markInvalidatedResult(v *boardpb.Invalidation) {
	if l, _ := x.itemOfVersion(v.Ref); isResultOf(l, v.Ref) && l.Lineage.GetWithdrawn() == 0 {
		x.markWithdrawn(l, resultWithdrawn, withdrawal{rev: v.Rev})
	}
}
