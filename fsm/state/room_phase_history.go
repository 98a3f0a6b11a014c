package state

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// dropPhaseHistory makes room on a board for as long as full returns true. It drops replaced versions of phase data, then decided
// conflicts, then the phases of ended executions. It returns the rev from which the history is still complete, or 0 if it has
// dropped nothing.
func (x *Txn) dropPhaseHistory(full func() bool) (highest uint64) {
	if keepsAllPhaseHistory(x) || !full() {
		return 0
	}
	highest = x.dropOldPhaseData(func(uint64) bool { return full() })
	for full() && x.dropDecided() {
		highest = max(highest, x.head.forgottenConflicts)
	}
	return max(highest, x.dropPastPhases(full))
}

// dropOldPhaseData drops replaced versions of phase data. Before it drops a version, it calls mayDrop with the rev at which that
// version was replaced. It returns the highest such rev among the dropped versions. It drops one version of each phase in turn,
// so each phase keeps its recent versions for merges.
func (x *Txn) dropOldPhaseData(mayDrop func(replacedRev uint64) bool) (highest uint64) {
	// turns is a queue of the phases' data. A record that has lost a version goes to the back. Its versions are ordered oldest
	// first, so versions[1].Rev is the rev at which the oldest was replaced.
	var turns []*dataRecord
	phaseDataTable.on(x.b).index.Scan(func(id string, _ *Record[*dataRecord]) bool {
		if data, _ := lookup(x, phaseDataTable, id); len(data.versions) > 1 {
			turns = append(turns, x.dataCopy(id))
		}
		return true
	})
	slices.SortStableFunc(turns, func(a, b *dataRecord) int { return cmp.Compare(a.versions[1].Rev, b.versions[1].Rev) })
	for ; len(turns) > 0; turns = turns[1:] {
		if data := turns[0]; len(data.versions) > 1 && mayDrop(data.versions[1].Rev) {
			x.dropOldestData(data)
			const removeRecord = false
			phaseDataTable.put(x, data.versions[0].Phase, data, removeRecord)
			highest = max(highest, data.versions[0].Rev)
			turns = append(turns, data)
		}
	}
	return highest
}

// dropPastPhases drops phases of ended executions, the oldest first, for as long as the callback more returns true. It keeps
// those that this Txn has stored. It returns the rev at which the last dropped phase ended.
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
		const removeRecord = true
		pastPhaseTable.put(x, key, nil, removeRecord)
		highest = rev
	}
	return highest
}
