package board

import boardpb "raftboard/fsm/pb"

// hasWayOut tells whether the job of l waits for any of several items, of which one can still end. The others then hold up nothing.
func (f stuckFinder) hasWayOut(l *boardpb.Lease) (found bool) {
	if !f.board.JobWait(l.Key, l.Wait).GetAny() {
		return false
	}
	f.board.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
		if item := f.board.Lease(a.Item); item.Pending() {
			isSought := item.Key == f.own.GetKey() || f.also != nil && f.also(item)
			found = !isSought && f.cause(item) == nil
		}
		return !found
	})
	return found
}
