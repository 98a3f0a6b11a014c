package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/attempts"
	"raftboard/internal/fsm/leaseinfo"
)

// A delay cannot leave an item to a worker with another disk. It hides the item from that worker too, and when
// it ends, the idle worker that cannot use the item asks first. So the item and the worker both remember the limit.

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

// Stranded counts the ready items of a valid pattern whose files no running worker can hold, and the items that wait
// for such an item. It leaves out what Progress counts as stuck or for others, and returns one of the ready items.
// While a worker with a disk limit runs, it reads all pending items.
func Stranded(b *state.Board, pattern, principal string) (n uint64, example *boardpb.Lease) {
	crew := attempts.Crew{Board: b}
	if !b.HasAttachments() || !crew.HasDiskLimits() {
		return 0, nil
	}
	isStranded := func(l *boardpb.Lease) bool {
		return l.DiskLimits != 0 && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY && !crew.Serves(l.Key)
	}
	p, _ := state.ParsePattern(pattern)
	stuck, behind := newStuckFinder(b), newStuckFinder(b)
	behind.also = isStranded
	b.ItemsUnder(p, isPending, func(l *boardpb.Lease) bool {
		if !l.Pending() || !l.MayGoTo(principal) || stuck.cause(l) != nil {
			return true
		}
		cause := l
		if !isStranded(l) {
			cause = behind.cause(l)
		}
		if cause != nil {
			if n++; example == nil {
				example = b.Lease(cause.Key)
			}
		}
		return true
	})
	return n, example
}
