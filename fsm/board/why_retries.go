package board

import (
	"fmt"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// whyRetries makes the rows of `raftboard why` that say what the failures and crashes of a waiting item mean for its next
// attempts. A slot is one of the places in which a worker runs jobs side by side. The pauses are the delays between the item's
// attempts.
func whyRetries(l *boardpb.Lease) (rows []WhyRow) {
	r := l.GetRetries()
	if r == nil || l.State != free {
		return nil
	}
	if r.NeedsSecondSlot {
		rows = append(rows, WhyRow{What: "retries", About: "its pauses are used up, and it waits for a last try on another slot or worker"})
	} else if r.HandedOver {
		rows = append(rows, WhyRow{What: "retries", About: "it failed on a slot that has never succeeded, so it waits up to 5 minutes for another"})
	} else if r.Failures > 0 {
		row := WhyRow{What: "retries", About: fmt.Sprintf("its pauses add up to %s, and it is retried for %s", span(r.PausedMs), span(r.RetryForMs))}
		if l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED {
			row.Wording = hint.New("{retry-delayed $key}", l.Key)
		}
		rows = append(rows, row)
	}
	if r.Crashed {
		rows = append(rows, WhyRow{What: "crashed", About: "an attempt ended in a crash, so its last one runs apart from other such items"})
	}
	return rows
}

// whyNotRetried says why the worker w does not take an item. It is for a worker that retries failed items for a set time
// (retry_for_ms). The row is empty if any of the worker's slots would take the item.
func whyNotRetried(b attempts.Board, w *boardpb.Loop, l *boardpb.Lease, h attempts.Health) WhyRow {
	if !attempts.HoldsBackOnAllSlots(b, w, l.Key) {
		return WhyRow{}
	}
	return WhyRow{What: "failing", EndsIn: h.PauseMs, About: "keeps failing, and pauses between jobs until one succeeds or it is restarted"}
}
