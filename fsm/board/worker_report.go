package board

import (
	"slices"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation report, with which a worker sends the output, progress and counts of its jobs. It lacks the flag
// `says`, which would show the whole message to the operator's hooks, because a node shows them each attempt separately.
var reportOp = newOp(operation[*boardpb.Report]{level: state.Level4, role: writers, surface: leaseSurface, reach: noKeys[*boardpb.Report],
	usesLevel6: attemptinfo.AnyRisingCount, check: checkReport, apply: report})

func checkReport(o *boardpb.Report) *boardpb.Result {
	bytes := 0
	for _, a := range o.Attempts {
		for _, piece := range a.GetOutput() {
			bytes += len(piece.GetData())
		}
	}
	if n := len(o.Attempts); n == 0 || n > boardpb.MaxReports || bytes > boardpb.MaxReportBytes {
		return bad("attempts", "%d attempts with %d bytes of output; send 1 to %d with at most %d", n, bytes, boardpb.MaxReports, boardpb.MaxReportBytes)
	}
	return nil
}

func checkAttemptReport(o *boardpb.AttemptReport) *boardpb.Result {
	if r := firstBad(checkKey(o.GetKey()), checkText("progress", o.GetProgress(), boardpb.MaxProgressBytes)); r != nil {
		return r
	}
	switch {
	case len(o.Output) > boardpb.MaxLogPieces:
		return bad("output", "%d pieces, at most %d", len(o.Output), boardpb.MaxLogPieces)
	case slices.ContainsFunc(o.Output, func(piece *boardpb.Output) bool { return piece.GetOffset() > 1<<53 }):
		return bad("offset", "at most 2^53")
	case o.QuietMs < 0:
		return bad("quiet_ms", "%d is below 0", o.QuietMs)
	case len(o.Counts) > boardpb.MaxCountNames:
		return bad("counts", "%d names, at most %d", len(o.Counts), boardpb.MaxCountNames)
	case o.SharesKey != "" && state.CheckKey(o.SharesKey) != "":
		return bad("shares_key", "%+q is not a key", clip(o.SharesKey))
	}
	for _, c := range o.Counts {
		if why := state.CheckCount(c); why != "" {
			return bad("counts", "%+q: %s", clip(c.GetName()), why)
		}
	}
	return nil
}

// report stores or refuses each attempt's report separately, because a worker sends the reports of all its running jobs
// together. The answer lists only the refusals.
func report(x *state.Txn, o *boardpb.Report) *boardpb.Result {
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	if !x.Settings().GetKeepLogs() {
		out.Field = boardpb.FieldLogsOff
	}
	if x.Command().IdempotencyKey != "" && !repeatsRestateReports(x) {
		// RepeatedReport asks only whether the key is known, so neither the body nor the refusals are kept.
		Remember(x, out, [16]byte{})
	}
	for _, a := range o.Attempts {
		r := firstBad(checkAttemptReport(a), Admit(x.Cluster(), x.Command().Actor, Reach{Board: x.BoardName(), Keys: []string{a.GetKey()}}))
		if r == nil {
			r = attempts.Store(x, a)
		}
		if r != nil {
			r.Generation = a.GetGeneration()
			if len(a.GetKey()) <= state.MaxKeyBytes {
				r.Key = a.GetKey()
			}
			out.Results = append(out.Results, Explain(r))
		}
	}
	return out
}

// RepeatedReport returns nil unless the command c is a repeat or a late copy. It then returns what may still be stored of o,
// which is c's own report or one that is attached to it. The first copy has stored o, and newer reports may have followed.
func RepeatedReport(s *state.State, c *boardpb.Command, o *boardpb.Report) *boardpb.Report {
	isOpen := s.BoardExists(c.Board) && !s.Paused(c.Board)
	if !isOpen || repeatsRestateReports(s) {
		return nil
	}
	x := s.BeginTxn(c.Board, c)
	if !isRepeat(x, c) {
		return nil
	}
	rest := &boardpb.Report{Attempts: slices.Clone(o.Attempts)}
	for i, a := range rest.Attempts {
		if checkAttemptReport(a) == nil { // a malformed one gets its refusal again
			rest.Attempts[i] = attempts.Repeated(x, a)
		}
	}
	return rest
}

// isRepeat tells whether the board has answered a command with this identity, or one that has replaced it.
func isRepeat(x *state.Txn, c *boardpb.Command) bool {
	switch {
	case c.Seq > 0:
		return c.Seq < x.Loop(c.Loop).GetFloor() || remembered(x, c) != nil
	case c.IdempotencyKey == "":
		return false
	}
	k := remembered(x, c)
	isKept := k != nil && x.T() < k.KeptTMs+state.IdemKeptMs
	return isKept || superseded(x, c, laneOf(x, c)) != nil
}

// noteEnding tells package attempts how a held lease is about to end, and whether the worker may be at fault.
func noteEnding(x *state.Txn, l *boardpb.Lease, to boardpb.LeaseState, cause boardpb.EndedBy) {
	e := attempts.Ending{Cause: cause}
	switch cause {
	case boardpb.EndedBy_ENDED_BY_FAILED:
		e.KeepsOutput = x.Command().GetFail().GetKeepsOutput()
		// A job that parks its item before the attempts are used up blames the item, so that failure does not count against the
		// worker.
		e.Failed = to != parked || exhausted(x, l, cause)
		e.RetryAfterMs = x.Command().GetFail().GetRetryAfterMs()
	case boardpb.EndedBy_ENDED_BY_RELEASED:
		o := x.Command().GetRelease()
		itemMs, workerMs := delaysOf(x, o)
		e.KeepsOutput, e.PausesWorker, e.RetryAfterMs = o.GetKeepsOutput(), workerMs > 0, itemMs
	case boardpb.EndedBy_ENDED_BY_TIME_LIMIT, boardpb.EndedBy_ENDED_BY_EXPIRED, boardpb.EndedBy_ENDED_BY_LOOP_CLOSED:
		// The worker is not at fault if the item was granted to its waiting claim and it never confirmed the grant.
		e.Failed = !isUnconfirmed(l)
	}
	attempts.End(x, l, e)
}
