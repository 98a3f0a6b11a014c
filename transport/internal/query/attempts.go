package query

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/insight"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// This file describes the attempts at an item: who ran each, how it ended, and what it printed and reported.

// nowMs is the present wall time. The board's own clock would not do, because it moves only with commits.
func nowMs(b *state.Board) int64 { return max(time.Now().UnixMilli(), b.Wall()) }

// outputOf returns the log that has an attempt's output. If one job ran a batch of items, they share the log of one item, and
// SharesKey is that item's key. The result is nil if the shared log is gone, or if it is withheld from the reader.
func outputOf(b *state.Board, actor *boardpb.Actor, a insight.Attempt) (log *boardpb.AttemptLog, withheld bool) {
	log, owner := a.Log, a.Grant.Owner
	if key := log.SharesKey; key != "" {
		if !b.Scope().Reaches(key) {
			return nil, true
		}
		log, owner = b.AttemptLog(key, log.SharesGeneration), insight.OwnerOf(b.Lease(key), log.SharesGeneration)
	}
	if state.HasText(log) && !mayReadLog(b, actor, owner, log) {
		return nil, true
	}
	return log, false
}

func attemptRow(b *state.Board, actor *boardpb.Actor, a insight.Attempt) *wirepb.AttemptRow {
	own := a.Log
	log, withheld := outputOf(b, actor, a) // the same as own, unless the attempt shares the log of a batch
	row := &wirepb.AttemptRow{Key: own.Key, Generation: own.Generation, Attempt: own.Number, Worker: a.Grant.Owner, Process: own.Process,
		BeganWallMs: own.BeganWallMs, EndedBy: a.Grant.EndedBy, Reason: a.Grant.Reason, Stopped: leaseinfo.WasStopped(a.Grant), Counts: a.Counts, SharesKey: own.SharesKey,
		Progress: oneLine([]byte(cmp.Or(own.Progress, log.GetProgress())), boardpb.MaxProgressBytes), ProgressWallMs: cmp.Or(own.ProgressWallMs, log.GetProgressWallMs()),
		PrintedBytes: log.GetStdoutBytes() + log.GetStderrBytes(), StdoutIsResult: log.GetStdoutIsResult(), Rejected: own.Rejected || log.GetRejected(),
		LastLine: lastLine(log.GetOutput()), LogGone: a.LogGone || log == nil && !withheld, LogWithheld: withheld}
	if own.Progress != "" && !mayReadLog(b, actor, a.Grant.Owner, own) {
		row.Progress, row.ProgressWallMs, row.LogWithheld = "", 0, true
	}
	if failed := b.ItemReview(own.Key).GetFailed(); failed.GetGeneration() == own.Generation {
		row.FailedFiles = uint32(len(failed.GetAttachments()))
	}
	if own.BeganWallMs > 0 {
		row.RanMs = max(0, cmp.Or(a.Grant.EndedWallMs, nowMs(b))-own.BeganWallMs)
	}
	if row.PrintedBytes > 0 {
		row.QuietMs = new(max(0, nowMs(b)-log.PrintedWallMs))
	}
	return row
}

// runningRow describes the running attempt at a held item. It is nil for anything else. It is also nil if the board has neither
// the holder's process nor a log of the attempt, because the row would then add nothing to the lease.
func runningRow(b *state.Board, actor *boardpb.Actor, l *boardpb.Lease) *wirepb.AttemptRow {
	if l.GetState() != boardpb.LeaseState_LEASE_STATE_HELD || state.IsLock(l.Key) {
		return nil
	}
	if b.Loop(l.Loop).GetProcess() == nil && b.AttemptLog(l.Key, l.Generation) == nil {
		return nil
	}
	return attemptRow(b, actor, insight.AttemptsOf(b, l)[0])
}

// lastReport returns at most one row for the query "why". If an item is neither held nor done, the row has the last progress that
// its previous attempt reported. A worker uses that report to say where it has kept the job's output.
func lastReport(b *state.Board, actor *boardpb.Actor, l *boardpb.Lease) []*wirepb.WhyRow {
	if len(l.GetPrevious()) == 0 || l.State == boardpb.LeaseState_LEASE_STATE_HELD || l.State == boardpb.LeaseState_LEASE_STATE_DONE {
		return nil
	}
	log := b.AttemptLog(l.Key, l.Previous[0].Generation)
	text := oneLine([]byte(log.GetProgress()), boardpb.MaxProgressBytes)
	// The text is empty, or the row with the reason of the failure shows it already, or it may be about other items.
	if strings.Contains(l.Previous[0].Reason, text) || !mayReadLog(b, actor, l.Previous[0].Owner, log) {
		return nil
	}
	return []*wirepb.WhyRow{{What: "reported", Who: l.Previous[0].Owner, About: strconv.Quote(text), SinceWallMs: log.GetProgressWallMs()}}
}

// lastLine returns the last line of an output that is not blank. It searches only the end of each piece, because one listing may
// call it for a thousand logs.
func lastLine(log []*boardpb.Output) string {
	const searched, shown = 2048, 200
	for _, piece := range slices.Backward(log) {
		for _, line := range slices.Backward(bytes.Split(piece.Data[max(0, len(piece.Data)-searched):], []byte("\n"))) {
			if text := oneLine(line[:attemptinfo.SettledBytes(line)], shown); text != "" {
				return text
			}
		}
	}
	return ""
}

func oneLine(data []byte, most int) string {
	text := strings.Join(strings.Fields(attemptinfo.PlainText(data)), " ")
	if len(text) > most {
		return strings.ToValidUTF8(text[:most-len("…")], "") + "…"
	}
	return text
}

func processRows(processes []insight.Process) (rows []*wirepb.ProcessRow) {
	for _, p := range processes {
		rows = append(rows, &wirepb.ProcessRow{Process: p.Place, Failures: p.Streak.GetFailures(), BackingOff: p.BacksOff, ProbeInMs: p.PauseMs,
			FailingSlots: p.FailingSlots, FailingGroups: p.FailingGroups, RestsMs: p.RestsMs, Draining: p.Draining, RidesOutMs: p.RidesOutMs,
			LastErrorKey: p.LastErrorKey, LastError: p.LastError})
	}
	return rows
}
