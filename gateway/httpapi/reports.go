package httpapi

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/gateway/lease"
)

// report tells how one attempt is going: its progress, its counts and its output.
type report struct {
	Progress *string      `json:"progress" doc:"How far the job is, in at most 512 bytes."`
	Counts   countsByName `json:"counts" doc:"Totals of this attempt, such as its tokens. An item has at most 16 names."`
	risingNames
	Log    string `json:"log" doc:"Text to add to the end of standard error. Unlike output, it is added again if you repeat the report."`
	Output []struct {
		Offset uint64 `json:"offset" required:"true" doc:"The bytes of this stream before the piece. The board skips what it has had."`
		Text   string `json:"text" doc:"What the job printed."`
		Data   string `json:"data" doc:"Or its bytes, in base64."`
		Stdout bool   `json:"stdout" doc:"The default is standard error."`
	} `json:"output" doc:"Instead of log: up to 128 pieces, in the order of printing."`
	Quiet          int64  `json:"quiet_ms" doc:"How long ago the job last printed."`
	Last           *bool  `json:"last" doc:"No more output follows. This is the default in a request that ends the lease."`
	StdoutIsResult bool   `json:"stdout_is_result" doc:"If the attempt has completed its item, the board drops its standard output."`
	Shares         string `json:"shares" doc:"The lease of another item of the batch, which has the log and the progress of both."`
}

// parseReport converts a report on the lease h. The argument at is the report's path in the body, such as
// "reports[2].". A refusal puts that path before the name of the bad member.
func (q *request) parseReport(at string, h lease.Handle, in *report) (lease.Report, error) {
	news := &boardpb.AttemptReport{Key: h.Key, Generation: h.Generation, Progress: in.Progress, QuietMs: in.Quiet,
		Last: in.Last != nil && *in.Last, StdoutIsResult: in.StdoutIsResult}
	for _, name := range slices.Sorted(maps.Keys(in.Counts)) {
		news.Counts = append(news.Counts, &boardpb.Count{Name: name, Value: in.Counts[name], Rising: slices.Contains(in.Rising, name)})
	}
	if in.Log != "" && len(in.Output) > 0 {
		return lease.Report{}, badRequest(at+"log", "send one of them", "%slog and output exclude each other", at)
	}
	for i, piece := range in.Output {
		data, err := base64.StdEncoding.DecodeString(piece.Data)
		if err != nil || piece.Data != "" && piece.Text != "" {
			field := fmt.Sprintf("%soutput[%d].data", at, i)
			return lease.Report{}, badRequest(field, "send either text, or data in base64", "%s is not base64, or stands beside text", field)
		}
		news.Output = append(news.Output, &boardpb.Output{Stdout: piece.Stdout, Offset: piece.Offset, Data: append(data, piece.Text...)})
	}
	if in.Shares != "" {
		carrier, err := q.parseLeaseIn(at+"shares", in.Shares)
		if err != nil {
			return lease.Report{}, err
		}
		news.SharesKey, news.SharesGeneration = carrier.Key, carrier.Generation
	}
	return lease.Report{News: news, Log: in.Log}, nil
}

func reportClaim(q *request, in *struct {
	onClaim
	report
}) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	news, err := q.parseReport("", *h, &in.report)
	if err != nil {
		return nil, err
	}
	results, logsOff, err := lease.SendReports(q.r.Context(), q.board, []lease.Report{news})
	if err != nil {
		return nil, err
	}
	o, err := written(results[0], nil)
	o.Add("logs_off", logsOff)
	return o, err
}

func reportBatch(q *request, in *struct {
	Reports []struct {
		Lease string `json:"lease" required:"true" doc:"The lease of a claim's answer. It may have ended."`
		report
	} `json:"reports" required:"true" doc:"From 1 to 1,024 reports, with at most 512 KiB of output. One that is refused leaves the others standing."`
}) (_ jsonform.Object, err error) {
	if n := len(in.Reports); n < 1 || n > boardpb.MaxReports {
		return nil, badRequest("reports", "skip an empty request, and split a long one", "a request has 1 to %d reports, not %d", boardpb.MaxReports, n)
	}
	handles, reports := make([]lease.Handle, len(in.Reports)), make([]lease.Report, len(in.Reports))
	for i, one := range in.Reports {
		at := fmt.Sprintf("reports[%d].", i)
		if handles[i], err = q.parseLeaseIn(at+"lease", one.Lease); err != nil {
			return nil, err
		}
		if reports[i], err = q.parseReport(at, handles[i], &one.report); err != nil {
			return nil, err
		}
	}
	results, logsOff, err := lease.SendReports(q.r.Context(), q.board, reports)
	if err != nil {
		return nil, err
	}
	return append(q.outcomesJSON(handles, results), jsonform.Obj("logs_off", logsOff)...), nil
}

// lastReport is embedded in the input of each route that ends a lease.
type lastReport struct {
	Report *report `json:"report" doc:"The attempt's last news, stored in the same commit."`
}

// attachReports adds the reports to the command that will end their leases. Each handle has one
// report, or nil.
func (q *request) attachReports(handles []lease.Handle, given []*report) error {
	var reports []lease.Report
	for i, in := range given {
		if in == nil {
			continue
		}
		one, err := q.parseLastReport(handles[i], in)
		if err != nil {
			return err
		}
		reports = append(reports, one)
	}
	return q.carry(reports)
}

func (q *request) parseLastReport(h lease.Handle, in *report) (lease.Report, error) {
	// The board would end the lease and drop the whole report, whose counts a budget may need.
	if err := checkLastReport(in); err != nil {
		return lease.Report{}, err
	}
	one, err := q.parseReport("report.", h, in)
	if err == nil {
		one.News.Last = in.Last == nil || *in.Last
	}
	return one, err
}

// carry lets each report travel with the request's command that ends its lease, or stores its steps.
func (q *request) carry(reports []lease.Report) error {
	if len(reports) == 0 {
		return nil
	}
	last, err := lease.LastReports(q.r.Context(), q.board, reports)
	q.ctx = caller.WithReport(q.ctx, last)
	return err
}

func checkLastReport(in *report) error {
	switch {
	case in.Progress != nil && (len(*in.Progress) > boardpb.MaxProgressBytes || strings.ContainsRune(*in.Progress, 0)):
		return badRequest("report.progress", "shorten it", "a progress has at most %d bytes, and no NUL", boardpb.MaxProgressBytes)
	case len(in.Output) > boardpb.MaxLogPieces:
		return badRequest("report.output", "join some of them", "a report has at most %d pieces", boardpb.MaxLogPieces)
	case in.Quiet < 0:
		return badRequest("report.quiet_ms", "leave it out", "quiet_ms is below 0")
	}
	_, err := parseCounts(in.Counts, in.Rising)
	return err
}
