package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/attempts"
	"raftboard/internal/fsm/leaseinfo"
)

// A worker gives back an item whose file names its disk cannot hold, such as two that differ only in case. Delaying the
// item would not help: the delay hides it from suitable workers too, and when it ends, the unsuitable worker is idle and
// asks first. So the item and the worker both remember the limit of the disk, and the queues keep them apart.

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
	if !attempts.NoteDiskLimit(x, x.Loop(l.Loop), o.DiskLimit) {
		r := postpone(x, l, o)
		r.RetryAfterMs = 0 // a repeated answer could not tell whether the delay has applied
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

// strandedTest returns a function that tells a ready item whose files no running worker can hold.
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

// workersWithoutFiles finds those that take no attachments. Only a waiting claim shows that.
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

// Stranded counts the ready items of a valid pattern whose files no running worker can hold, and the items that wait
// for such an item. It leaves out what Progress counts as stuck or for others, and returns one of the ready items.
// It reads only the items with disk limits, and the blocked ones if any of those is stranded.
func Stranded(b *state.Board, pattern, principal string) (n uint64, example *boardpb.Lease) {
	if !b.HasAttachments() {
		return 0, nil
	}
	p, spaces, _ := itemPattern(b, pattern)
	isStranded := strandedTest(b)
	count := func(l, cause *boardpb.Lease) {
		if cause != nil && leaseinfo.IsWorkFor(l, principal) {
			if n++; example == nil {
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
	mayBlock := false
	if slices.ContainsFunc(spaces, func(s *state.Space) bool { return b.Counts()[s.Number].Blocked > 0 }) {
		b.ItemsLeftToOtherDisks("", func(_ string, l *boardpb.Lease) bool { // a prerequisite may lie outside the pattern
			mayBlock = isStranded(l)
			return !mayBlock
		})
	}
	if !mayBlock {
		return n, example
	}
	stuck, behind := newStuckFinder(b), newStuckFinder(b)
	behind.also = isStranded
	b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return s == boardpb.ItemStatus_ITEM_STATUS_BLOCKED }, func(l *boardpb.Lease) bool {
		if stuck.cause(l) == nil {
			count(l, behind.cause(l))
		}
		return true
	})
	return n, example
}
