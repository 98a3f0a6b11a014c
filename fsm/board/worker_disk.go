package board

import (
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker gives back an item whose file names its disk cannot hold, such as two that differ only in case. Delaying the
// item would not help: the delay hides it from suitable workers too, and when it ends, the unsuitable worker is idle and
// asks first. So both the item and the worker record the disk's limit, and that worker is not offered the item again.

func namesDiskLimit(o *boardpb.Release) bool {
	return o.GetDiskLimit() != boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED
}

func checkDiskLimit(o *boardpb.Release) *boardpb.Result {
	if _, known := boardpb.DiskLimit_name[int32(o.DiskLimit)]; !known {
		return bad("disk_limit", "%d is no limit of a disk", o.DiskLimit)
	}
	if namesDiskLimit(o) && o.PauseWorkerMs > 0 {
		return bad("disk_limit", "it cannot be combined with pause_worker_ms")
	}
	return nil
}

// leaveToOtherDisks gives back an item whose files the holder's disk cannot hold.
func leaveToOtherDisks(x *state.Txn, l *boardpb.Lease, o *boardpb.Release) *boardpb.Result {
	// If the holder is not a worker, there is nowhere to record its limit, so the item is only postponed.
	if !attempts.NoteDiskLimit(x, x.Loop(l.Loop), o.DiskLimit) {
		r := postpone(x, l, o)
		// Report no delay. The answer to a retry of this command must be the same, and it could not tell whether a delay had
		// applied.
		r.RetryAfterMs = 0
		return r
	}
	if l.Attempts > 0 {
		l = refunded(x, l)
	}
	l = x.CloneLease(l)
	l.DiskLimits |= uint32(o.DiskLimit)
	l = endLease(x, l, free, boardpb.EndedBy_ENDED_BY_RELEASED, o.Reason)
	emitEnd(x, boardpb.Kind_KIND_RELEASE, l, l.Previous[0])
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: l.Key, Generation: l.Generation}
}

func whyDisk(l *boardpb.Lease) []WhyRow {
	if l.DiskLimits == 0 || l.State != free {
		return nil
	}
	return []WhyRow{{What: "disk", About: "it is left to workers with " + leaseinfo.NeededDisk(l) + ", as on Linux"}}
}

// strandedTest returns a function that tells whether an item is stranded: it is ready, but no running worker has a disk that
// can hold its files.
func strandedTest(b *state.Board) func(*boardpb.Lease) bool {
	crew := attempts.Crew{Board: b}
	var withoutFiles map[string]bool
	return func(l *boardpb.Lease) bool {
		if l.DiskLimits == 0 || l.Status() != boardpb.ItemStatus_ITEM_STATUS_READY {
			return false
		}
		if !l.HasAttachments {
			return !crew.Serves(l.Key)
		}
		if withoutFiles == nil {
			withoutFiles = workersWithoutFiles(b)
		}
		return !crew.ServesWithout(l.Key, withoutFiles)
	}
}

// workersWithoutFiles finds the workers that do not support attachments. The board can tell that only from a waiting claim.
func workersWithoutFiles(b *state.Board) map[string]bool {
	workers := map[string]bool{}
	b.Waits(func(w *boardpb.Wait) bool {
		if w.Next != nil && !w.TakesAttachments {
			workers[state.WorkerOf(b.Loop(w.Loop))] = true
		}
		return true
	})
	return workers
}

// Stranded counts the stranded items of a valid pattern, and the items that wait for a stranded item. It leaves out what
// Progress counts as Stuck or ForOthers. example is one of the stranded items. The count reads only the items with disk limits.
// If any of them is stranded, it also reads the blocked items.
func Stranded(b *state.Board, pattern, principal string) (n uint64, example *boardpb.Lease) {
	if !b.HasAttachments() {
		return 0, nil
	}
	p, spaces, _ := itemPattern(b, pattern)
	isStranded := strandedTest(b)
	// count counts l if a stranded item, cause, holds it up. cause may be l itself.
	count := func(l, cause *boardpb.Lease) {
		if cause != nil && leaseinfo.IsWorkFor(l, principal) {
			n++
			if example == nil {
				example = state.CloneLease(cause)
			}
		}
	}
	b.ItemsLeftToOtherDisks(p.Prefix(), func(key string, l *boardpb.Lease) bool {
		if p.Match(key) && isStranded(l) {
			count(l, l)
		}
		return strings.HasPrefix(key, p.Prefix())
	})
	mayBlock := false // the pattern's namespaces have blocked items, and some item of the board is stranded
	if slices.ContainsFunc(spaces, func(s *state.Space) bool { return b.Counts()[s.Number].Blocked > 0 }) {
		b.ItemsLeftToOtherDisks("", func(_ string, l *boardpb.Lease) bool { // a prerequisite may lie outside the pattern
			mayBlock = isStranded(l)
			return !mayBlock
		})
	}
	if !mayBlock {
		return n, example
	}
	// Both finders return the item that holds a blocked item up, but only the second takes a stranded item for such a cause. So
	// if only the second finds one, the blocked item waits for a stranded item.
	stuck := newStuckFinder(b)
	stuckOrStranded := newStuckFinder(b)
	stuckOrStranded.also = isStranded
	b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return s == boardpb.ItemStatus_ITEM_STATUS_BLOCKED }, func(l *boardpb.Lease) bool {
		if stuck.cause(l) == nil {
			count(l, stuckOrStranded.cause(l))
		}
		return true
	})
	return n, example
}
