package service

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// A worker reports the output, progress and cost of its running jobs, alone or together with another command. This file decides
// what of such a report may enter the log.

// hookOverlap is how much of the stored output a hook sees again, so that it finds a secret which two reports split.
const hookOverlap = 1024

// HasReport tells whether a command must go through screenReports.
func HasReport(c *boardpb.Command) bool { return c.GetWithReport() != nil || c.GetReport() != nil }

// applyReportApart runs a command that is too large together with its report. It sends the report after the command, because a
// job's result must not be refused for the size of its output. Only the report's counts, such as the job's cost, are sent before
// the command, so that a crash cannot leave the result stored without its cost.
func (s *Service) applyReportApart(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command) *wirepb.ApplyResponse {
	report := c.WithReport
	c.WithReport = nil
	if spent := attemptinfo.OnlyCounts(report); spent != nil {
		ahead := &boardpb.Command{Board: c.Board, Incarnation: c.Incarnation, Op: &boardpb.Command_Report{Report: spent}}
		// If the counts are refused, the command would be refused for the same reason.
		if r, leader := s.applyNow(ctx, actor, ahead); r.Outcome != boardpb.Outcome_OUTCOME_OK {
			return s.Applied(r, leader)
		}
	}
	r, leader := s.applyNow(ctx, actor, c)
	if isSentAgain := r.Code == boardpb.Code_CODE_UNAVAILABLE || r.Code == boardpb.Code_CODE_LIMIT_REQUESTS; !isSentAgain {
		s.applyNow(ctx, actor, &boardpb.Command{Board: c.Board, Incarnation: c.Incarnation, Op: &boardpb.Command_Report{Report: report}})
	}
	return s.Applied(s.Told(ctx, c, r), leader)
}

// screenReports takes the text that the board must not keep out of a command, so that it reaches no disk. The rest
// of the command goes on, unless the hook is too busy to be asked.
func (s *Service) screenReports(ctx context.Context, c *boardpb.Command) (_ *boardpb.Command, busy *boardpb.Result) {
	if !HasReport(c) {
		return c, nil
	}
	const linearizable = false
	b, _ := s.boardForHook(ctx, c, linearizable)
	logsOff := b != nil && !b.Settings().GetKeepLogs()
	if !logsOff && s.Hooks.BeforeWrite == nil {
		return c, nil
	}
	c = proto.CloneOf(c) // a client in this process may still hold the report
	reports := slices.Concat(c.GetReport().GetAttempts(), c.WithReport.GetAttempts())
	if logsOff {
		for _, a := range reports {
			dropOutput(a)
		}
	}
	if s.Hooks.BeforeWrite != nil && slices.ContainsFunc(reports, hasText) {
		if busy := s.hookTurns.take(ctx); busy != nil {
			return nil, busy
		}
		defer s.hookTurns.release()
		ctx, cancel := hookContext(ctx)
		defer cancel()
		s.judgeReports(ctx, c, b, reports)
	}
	return c, nil
}

func hasText(a *boardpb.AttemptReport) bool { return a.GetProgress() != "" || hasData(a.GetOutput()) }

func hasData(pieces []*boardpb.Output) bool {
	return slices.ContainsFunc(pieces, func(piece *boardpb.Output) bool { return len(piece.GetData()) > 0 })
}

func dropOutput(a *boardpb.AttemptReport) {
	for _, piece := range a.Output {
		piece.Offset, piece.Data = attemptinfo.OutputEnd(piece), nil
	}
}

// judgeReports asks the BeforeWrite hook about reports, and removes the output and progress of those that it rejects. It asks
// about all reports at once, and after a rejection about each half. So hundreds of printing jobs usually cost one call, which
// leaves the hook time for other writes.
func (s *Service) judgeReports(ctx context.Context, c *boardpb.Command, b *state.Board, reports []*boardpb.AttemptReport) {
	e := &Exchange{Board: c.Board, Actor: c.Actor, Loop: c.Loop, CallID: c.CallId, Operation: "report", Message: &boardpb.Report{Attempts: reports}}
	for i, a := range reports {
		e.Texts = append(e.Texts, reportTexts(b, "attempts/"+strconv.Itoa(i)+"/", a)...)
	}
	if len(e.Texts) == 0 {
		return
	}
	why, err := "", ctx.Err()
	if err == nil {
		why, err = s.Hooks.BeforeWrite(ctx, e)
	}
	err = cmp.Or(err, ctx.Err())
	switch {
	case err != nil:
		s.logger.Warn("a hook failed, so the output of jobs is left out", "board", c.Board, "by", c.Actor.Principal, "error", err)
	case why == "":
		return
	case len(reports) > 1:
		s.judgeReports(ctx, c, b, reports[:len(reports)/2])
		s.judgeReports(ctx, c, b, reports[len(reports)/2:])
		return
	}
	// The hook has failed, or has rejected the only report.
	for _, a := range reports {
		dropOutput(a)
		a.Progress, a.Rejected = nil, true
	}
}

// reportTexts returns the texts of a report for the hook. Each stream comes as it was printed and, if that differs, also as
// readers see it.
func reportTexts(b *state.Board, at string, a *boardpb.AttemptReport) (texts []Text) {
	add := func(name string, data []byte) {
		if len(data) > 0 {
			texts = append(texts, Text{at + name, strings.ToValidUTF8(string(data), "\ufffd")})
		}
		if shown := attemptinfo.PlainText(data); shown != string(data) {
			texts = append(texts, Text{at + name + "_shown", shown})
		}
	}
	var stored []*boardpb.Output
	if b != nil {
		stored = b.AttemptLog(a.Key, a.Generation).GetOutput()
	}
	const stdout, stderr = true, false
	add("stdout", withOverlap(attemptinfo.LogStream(stored, stdout), attemptinfo.LogStream(a.Output, stdout)))
	add("stderr", withOverlap(attemptinfo.LogStream(stored, stderr), attemptinfo.LogStream(a.Output, stderr)))
	add("progress", []byte(a.GetProgress()))
	if len(texts) == 0 {
		return nil
	}
	return append(texts, Text{at + "key", a.Key})
}

// withOverlap returns the last hookOverlap bytes of a stream's stored output, followed by its new pieces. It is nil if the new
// pieces have no data.
func withOverlap(stored, pieces []*boardpb.Output) (data []byte) {
	if !hasData(pieces) {
		return nil
	}
	for _, piece := range stored {
		if from := pieces[0].Offset; attemptinfo.OutputEnd(piece) <= from {
			data = append(data, attemptinfo.OutputFrom(piece, from-min(from, hookOverlap)).Data...)
		}
	}
	for _, piece := range pieces {
		data = append(data, piece.Data...)
	}
	return data
}
