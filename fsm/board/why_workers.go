package board

import (
	"cmp"
	"fmt"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// whyWorkers makes the rows of `raftboard why` that say where a held item runs, or why no worker takes a ready one.
func whyWorkers(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	if p := b.Loop(l.GetLoop()).GetProcess(); p != nil && l.State == held {
		row := WhyRow{What: "runs", Who: l.Owner, Since: l.AcquiredWallMs, About: placeOf(p), Wording: hint.New("{logs $key}", l.Key)}
		if p.Slot != nil {
			row.About += fmt.Sprintf(", slot %d", *p.Slot)
		}
		return []WhyRow{row}
	}
	needsWorker := l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY && !l.GetQuestion()
	if !needsWorker || knowsNoWorkers(b) {
		return nil
	}
	crew := attempts.Crew{Board: b}
	// No running worker takes items with this key, or none has a disk that can hold the item's files.
	unserved := !crew.Serves(l.Key) || strandedTest(b)(l)
	// Report that only if no claim waits for the item, and nobody but the known workers is likely to take it next.
	if unserved && len(whyWaits(b, l.Key)) == 0 && !hasUnknownHolder(b, l) {
		if leaseinfo.IsAssignedChild(l) {
			return []WhyRow{{What: "unserved", About: "no worker of that name serves it, which is fine if a person is to answer"}}
		}
		about := "no worker serves it"
		if l.DiskLimits != 0 {
			about = "no worker with such a disk serves it"
		}
		return []WhyRow{{What: "unserved", About: about, Wording: hint.New("{work $key -- CMD}", l.Key)}}
	}
	b.Workers(func(w *boardpb.Loop) {
		if len(rows) == whyWaiting || !matches(w.Process.Pattern, l.Key) || !leaseinfo.IsWorkFor(l, w.Principal) {
			return
		}
		if !leaseinfo.FitsDisk(l, b.FailureStreak(w)) { // whyDisk makes one row for all workers whose disks do not suit
			return
		}
		if row := whyNotTaken(&crew, w, l); row.What != "" {
			row.Who, row.Wording, row.About = w.Principal, hint.New("{who}"), "the worker "+placeOf(w.Process)+" "+row.About
			rows = append(rows, row)
		}
	})
	return rows
}

// whyNotTaken says why the worker w does not take the ready item l. The row is empty if there is nothing to report. A slot is
// one of the places in which a worker runs jobs side by side. A ride-out is the time for which a worker treats its failures as
// an outage.
func whyNotTaken(crew *attempts.Crew, w *boardpb.Loop, l *boardpb.Lease) WhyRow {
	// WaitOf asks whether this would be the item's last attempt. Only a claim knows the limit on attempts, so assume that it
	// would.
	const isLastAttempt = true
	switch h, wait := crew.HealthOf(w), crew.WaitOf(w, l, isLastAttempt); {
	// A worker that is shutting down gets no row.
	case h.Draining:
	case h.RestsMs > 0:
		return WhyRow{What: "resting", EndsIn: h.RestsMs, About: "rests, as one of its jobs has asked"}
	case attempts.RetryForMs(w) > 0 && !wait.KeepsOutput:
		return whyNotRetried(crew.Board, w, l, h)
	case h.BacksOff:
		about := fmt.Sprintf("backs off after %d failures in a row", h.Streak.Failures)
		if h.RidesOutMs > 0 {
			about += ", and leaves last attempts alone for another " + span((h.RidesOutMs+999)/1000*1000)
		}
		return WhyRow{What: "failing", EndsIn: h.PauseMs, About: about}
	case wait.KeepsOutput:
		return WhyRow{What: "retry", EndsIn: wait.Ms, About: "leaves it to the one " + placeOf(wait.For.Process) + ", which has kept its output"}
	case wait.For != nil:
		return WhyRow{What: "retry", EndsIn: wait.Ms, About: "may leave it to the one " + placeOf(wait.For.Process) + ", which has not failed it"}
	case wait.Why == boardpb.FieldRidingOut:
		return WhyRow{What: "retry", EndsIn: wait.Ms, About: "suspects an outage, and runs a last attempt when a job has succeeded or its ride-out ends"}
	case wait.Why != "" || len(h.FailingSlots) > 0:
		return WhyRow{What: "retry", EndsIn: wait.Ms, About: "may keep it for a slot whose last job has not failed"}
	}
	return WhyRow{}
}

func placeOf(p *boardpb.Process) string {
	return fmt.Sprintf("on %s (process %d)", cmp.Or(p.Host, "an unnamed host"), p.Pid)
}

// hasUnknownHolder tells whether an agent or an older worker is busy in the item's namespace, and may take it next.
func hasUnknownHolder(b *state.Board, item *boardpb.Lease) (found bool) {
	space := b.Schema().Find(item.Key).Pattern
	b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, space.Prefix(), func(key string, l *boardpb.Lease) bool {
		isShown := space.Match(key) && b.Scope().Reaches(key)
		found = isShown && leaseinfo.IsWorkFor(item, l.Owner) && state.WorkerOf(b.Loop(l.Loop)) == ""
		return !found
	})
	return found
}
