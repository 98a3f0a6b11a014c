package state

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// dropPhaseHistory makes room on a full board: it drops replaced versions of phase data, then decided
// conflicts, then the phases of ended executions. It returns the rev from which history is whole, or 0.
func (x *Txn) dropPhaseHistory(full func() bool) (highest uint64) {
	if !x.AtLevel(Level2) || !full() {
		return 0
	}
	highest = x.dropOldPhaseData(func(uint64) bool { return full() })
	for full() && x.dropDecided() {
		highest = max(highest, x.head.forgottenConflicts)
	}
	return max(highest, x.dropPastPhases(full))
}

// dropOldPhaseData drops replaced versions of phase data while more accepts the rev that replaced them,
// and returns the highest such rev. It drops one version of each phase in turn, so each keeps its recent versions for merges.
func (x *Txn) dropOldPhaseData(more func(replacedRev uint64) bool) (highest uint64) {
	var turns []*dataRecord
	phaseDataTable.on(x.b).index.Scan(func(id string, _ *Record[*dataRecord]) bool {
		if data, _ := lookup(x, phaseDataTable, id); len(data.versions) > 1 {
			turns = append(turns, x.dataCopy(id))
		}
		return true
	})
	slices.SortStableFunc(turns, func(a, b *dataRecord) int { return cmp.Compare(a.versions[1].Rev, b.versions[1].Rev) })
	for ; len(turns) > 0; turns = turns[1:] {
		if data := turns[0]; len(data.versions) > 1 && more(data.versions[1].Rev) {
			x.dropOldestData(data)
			phaseDataTable.put(x, data.versions[0].Phase, data, false)
			highest = max(highest, data.versions[0].Rev)
			turns = append(turns, data)
		}
	}
	return highest
}

// dropPastPhases drops phases of ended executions, the oldest first, while more says so. It spares
// those that this Txn stored, and returns the rev at which the last dropped one ended.
func (x *Txn) dropPastPhases(more func() bool) (highest uint64) {
	if !more() {
		return 0
	}
	var oldest []string
	pastPhaseTable.on(x.b).index.Scan(func(key string, r *Record[*boardpb.PastPhase]) bool {
		if pastPhaseTable.staged(x).lookup(key) == nil {
			oldest = append(oldest, revKey(r.newest().EndedRev, key))
		}
		return true
	})
	slices.Sort(oldest)
	for ; len(oldest) > 0 && more(); oldest = oldest[1:] {
		rev, key := splitRevKey(oldest[0])
		old, _ := pastPhaseTable.on(x.b).get(key)
		x.head.liveBytes -= PastPhaseBytes(old)
		pastPhaseTable.put(x, key, nil, true)
		highest = rev
	}
	return highest
}
