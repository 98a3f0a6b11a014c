package board

import (
	"cmp"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/fsm/attempts"
)

// whyWorkers says where a held item runs, or why no worker takes a ready one.
func whyWorkers(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	if p := b.Loop(l.GetLoop()).GetProcess(); p != nil && l.State == held {
		row := WhyRow{What: "runs", Who: l.Owner, Since: l.AcquiredWallMs, About: placeOf(p), Wording: hint.New("{logs $key}", l.Key)}
		if p.Slot != nil {
			row.About += fmt.Sprintf(", slot %d", *p.Slot)
		}
		return []WhyRow{row}
	}
	if l.Status() != boardpb.ItemStatus_ITEM_STATUS_READY || !b.AtLevel(state.Level4) {
		return nil
	}
	crew := attempts.Crew{Board: b}
	if !crew.Serves(l.Key) && len(whyWaits(b, l.Key)) == 0 && !hasUnknownHolder(b, l) {
		return []WhyRow{{What: "unserved", About: "no worker serves it", Wording: hint.New("{work $key}", l.Key)}}
	}
	b.Workers(func(w *boardpb.Loop) {
		if len(rows) == whyWaiting || !matches(w.Process.Pattern, l.Key) || !l.MayGoTo(w.Principal) {
			return
		}
		if backsOff, pauseMs := crew.BackOff(w); backsOff {
			rows = append(rows, WhyRow{What: "failing", Who: w.Principal, EndsIn: pauseMs, Wording: hint.New("{who}"),
				About: fmt.Sprintf("the worker %s backs off after %d failures in a row", placeOf(w.Process), b.FailureStreak(w).Failures)})
		} else if better, waitMs := crew.LeavesTo(w, l.Key, 1); better != nil { // only a claim has the limit, so this is the longest wait
			rows = append(rows, WhyRow{What: "retry", Who: w.Principal, EndsIn: waitMs, Wording: hint.New("{who}"),
				About: fmt.Sprintf("the worker %s may leave it to the one %s, which has not failed it", placeOf(w.Process), placeOf(better.Process))})
		}
	})
	return rows
}

func placeOf(p *boardpb.Process) string {
	return fmt.Sprintf("on %s (process %d)", cmp.Or(p.Host, "an unnamed host"), p.Pid)
}

// hasUnknownHolder tells whether an agent or an older worker is busy in the item's namespace, and may take it next.
func hasUnknownHolder(b *state.Board, item *boardpb.Lease) (found bool) {
	space := b.Schema().Find(item.Key).Pattern
	b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, space.Prefix(), func(key string, l *boardpb.Lease) bool {
		found = space.Match(key) && item.MayGoTo(l.Owner) && state.WorkerOf(b.Loop(l.Loop)) == ""
		return !found
	})
	return found
}
