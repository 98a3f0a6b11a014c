package wirepb

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
)

// StatusWord is the status that a list shows for the item: its standing if it has one, such as "outdated".
func (r *ItemResult) StatusWord() string {
	if r.GetStanding() != "" {
		return r.Standing
	}
	return r.GetStatus().Word()
}

// GoodResults counts the done items whose results are handed on.
func (q *QueueAnswer) GoodResults() uint64 {
	w := q.GetWithdrawn()
	return q.GetCounts().GetDone() - w.GetOutdated() - w.GetInvalidated() - w.GetMootDone()
}

// WithOutdated returns the counts for a reader who has asked for outdated and invalidated results, and so lacks none of them.
func (q *QueueAnswer) WithOutdated() *QueueAnswer {
	if q.GetWithdrawn() == nil {
		return q
	}
	all := proto.CloneOf(q)
	all.Withdrawn = &Withdrawn{MootCancelled: q.Withdrawn.MootCancelled, OutdatedJobs: q.Withdrawn.OutdatedJobs}
	return all
}

// Lacking counts the items whose results a listing lacks, and lists them by status, as in "2 ready, 1 outdated".
func (q *QueueAnswer) Lacking() (total uint64, statuses string) {
	var parts []string
	add := func(n uint64, status string) {
		if n > 0 {
			total += n
			parts = append(parts, fmt.Sprint(n, " ", status))
		}
	}
	c, w := q.GetCounts(), q.GetWithdrawn()
	add(c.GetReady(), "ready")
	add(c.GetHeld(), "held")
	add(c.GetDelayed(), "delayed")
	add(c.GetBlocked(), "blocked")
	add(c.GetParked(), "parked")
	add(c.GetCancelled()-w.GetMootCancelled(), "cancelled")
	add(w.GetOutdated(), "outdated")
	add(w.GetInvalidated()-w.GetErased(), "invalidated")
	add(w.GetErased(), "erased")
	return total, strings.Join(parts, ", ")
}
