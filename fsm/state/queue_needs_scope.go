package state

import boardpb "raftboard/fsm/pb"

// DependentsInScope counts the unfinished items that need l and that the reader's scope reaches. hasOthers tells whether items
// beyond the scope need it too. A job's credential is not told even that, because those items are another group's.
func (b *Board) DependentsInScope(l *boardpb.Lease) (reached uint32, hasOthers bool) {
	if b.reader == nil || l.GetDependents() == 0 {
		return l.GetDependents(), false
	}
	b.Dependents(l, func(dependent *boardpb.Lease) bool {
		if b.reader.Reaches(dependent.Key) {
			reached++
		}
		return true
	})
	return reached, reached < l.Dependents && !b.reader.isJob
}
