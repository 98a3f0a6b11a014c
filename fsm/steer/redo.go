package steer

import (
	"cmp"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// This file has the retry that selects outdated items. It first redoes the outdated and invalidated results that a selected one was made from,
// because that one would otherwise be stuck behind them.

// isOutdated leaves out the jobs that this retry has redone. They go back only after its last step, and look outdated until then.
func (r retrier) isOutdated(l *boardpb.Lease) bool {
	isNamedAndLacks := l.GetLineage().GetLacksInput() && l.Key == r.items.Pattern // its input may be an invalidated result
	isNamedAndHeldUp := l.GetLineage().GetOutdatedJob() != "" && l.Key == r.items.Pattern
	return (lineage.IsOutdated(l) || isNamedAndLacks || isNamedAndHeldUp) && !r.x.AwaitsVerdict(l.Key)
}

func (r retrier) visitOutdated(l *boardpb.Lease) (finished bool, refused *boardpb.Result) {
	goesBack := r.isOutdated(l)
	if goesBack {
		if !r.retryPrerequisites(l) {
			return false, nil
		}
		if refused = r.redoSelected(r.x.Lease(l.Key)); refused != nil {
			return r.skip(refused)
		}
	}
	if !r.dependents || !goesBack && l.Rev <= r.upToRev {
		return true, nil
	}
	defer r.scanSince(r.descended)
	return r.redoOutdated(r.sourceOf(r.x.Lease(l.Key), goesBack)), nil
}

// redoSelected puts an outdated item back into the queue.
func (r retrier) redoSelected(l *boardpb.Lease) *boardpb.Result {
	// A trigger or a job has posted the item with a copy of old work, and posts another one when that is done again.
	if origin := lineage.OutdatedOrigin(l); origin != "" {
		if r.staysOutdated(r.x.Lease(origin), l) {
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldOutdatedOrigin}
		}
		return nil
	}
	if r.found[l.Key] { // a dry run leaves it outdated, and so may meet it again
		return nil
	}
	if refused := r.checkRedo(l); refused != nil {
		return refused
	}
	r.found[l.Key] = true
	// A caller who works with lists must be able to tell whether all the items that it has named were changed.
	if worksWithLists := r.items.List || len(r.items.Etags) > 0; worksWithLists && !r.names(l.Key) {
		r.count(l, boardpb.ListedItem_EFFECT_SOURCE)
	} else {
		r.count(l, boardpb.ListedItem_EFFECT_CHANGED)
	}
	if !r.items.DryRun {
		r.changes += weight(len(l.Needs) + len(l.After))
		r.redo(l, cmp.Or(r.note, "its result was outdated"))
	}
	return nil
}

// staysOutdated tells whether this retry has not been able to redo the item, which may be nil, that l was posted from.
func (r retrier) staysOutdated(origin, l *boardpb.Lease) bool {
	switch {
	case !lineage.MayBeOrigin(origin, l):
		return true
	case r.found[origin.Key]:
		return false
	}
	isOutOfReach := origin.Status() == held && lineage.OutdatedBy(origin) != "" || origin.State == boardpb.LeaseState_LEASE_STATE_PARKED
	return isOutOfReach || r.isOutdated(origin) && !r.goesFirst(origin)
}

// checkRedo refuses to redo an item that could not run, or whose job would pay for all its children again.
func (r retrier) checkRedo(l *boardpb.Lease) *boardpb.Result {
	if r.x.HasLostSteps(l.Key) && !r.afresh {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldLostSteps}
	}
	// A dry run has not mended the input for which the board has parked an item.
	lacksInput := r.items.DryRun && l.Lineage.GetLacksInput()
	if l.Status() == done || l.Status() == parked && !lacksInput {
		return r.check(l)
	}
	return nil
}

// redo lets an item of any status but cancelled run again. A job goes on from its first outdated wait, if it has one.
func (r retrier) redo(l *boardpb.Lease, note string) {
	if r.afresh && r.redoes {
		r.x.StartAfresh(l)
	}
	r.x.AskRedo(l.Key)
	if l.Status() == done || l.Status() == held {
		if !r.x.GoesBack(l.Key) {
			r.x.ForgetChildren(l)
		}
		board.Redo(r.x, l, note)
	} else {
		board.Requeue(r.x, l, note)
	}
}
