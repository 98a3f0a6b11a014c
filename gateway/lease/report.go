package lease

import (
	"context"
	"errors"
	"slices"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Report tells the board how an attempt is going. Its Log is appended to the standard error that
// the board already has, so that a script need not work out offsets.
type Report struct {
	News *boardpb.AttemptReport
	Log  string
}

// SendReports stores reports in one commit, and returns an answer for each. logsOff says that the board
// is set to store no output.
func SendReports(ctx context.Context, b *client.Board, reports []Report) (results []*boardpb.Result, logsOff bool, err error) {
	return sendReports(ctx, b, "", reports)
}

func sendReports(ctx context.Context, b *client.Board, key string, reports []Report) (results []*boardpb.Result, logsOff bool, err error) {
	const ending = false
	attempts, err := placeLogs(ctx, b, reports, ending)
	if err != nil {
		return nil, false, err
	}
	res, err := b.Do(ctx, &boardpb.Command{IdempotencyKey: key, Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: attempts}}})
	if err != nil {
		return nil, false, err
	}
	refusals := res.Results // the board lists only the refused reports, in their order
	for _, a := range attempts {
		answer := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: a.Key, Generation: a.Generation}
		if len(refusals) > 0 && refusals[0].Key == a.Key && refusals[0].Generation == a.Generation {
			answer, refusals = refusals[0], refusals[1:]
		}
		results = append(results, answer)
	}
	return results, res.Field == boardpb.FieldLogsOff, nil
}

// SendReportsApart is SendReports for reports that need not fit into one command, and of which several may name the same lease.
// The idempotency key keeps a late copy of the request from undoing newer reports.
func SendReportsApart(ctx context.Context, b *client.Board, key string, reports []Report) (results []*boardpb.Result, logsOff bool, err error) {
	for ; len(reports) > 0; key = keynames.NextSubkey(key) {
		n := fitInOneCommand(reports)
		some, off, err := sendReports(ctx, b, key, reports[:n])
		if errors.Is(err, client.ErrLimitKeys) { // a budget needs these counts more than they need the key
			some, off, err = SendReports(ctx, b, reports[:n])
		}
		if refusal := FinalRefusal(err); refusal != nil {
			some = slices.Repeat([]*boardpb.Result{refusal}, n)
		} else if err != nil {
			return nil, false, err
		}
		results, logsOff, reports = append(results, some...), off, reports[n:]
	}
	return results, logsOff, nil
}

// fitInOneCommand counts the first reports that can go together, which is at least one.
func fitInOneCommand(reports []Report) int {
	size, seen := 0, map[Handle]bool{}
	for i, r := range reports {
		id := Handle{Key: r.News.Key, Generation: r.News.Generation}
		size += outputBytes(r.News) + len(r.Log)
		if i > 0 && (seen[id] || size > boardpb.MaxReportBytes) {
			return i
		}
		seen[id] = true
	}
	return len(reports)
}

// LastReports prepares the reports that travel with the command that ends their leases (see
// caller.WithReport). If one command cannot carry them all, it sends the first ones ahead.
func LastReports(ctx context.Context, b *client.Board, reports []Report) (*boardpb.Report, error) {
	const ending = true
	attempts, err := placeLogs(ctx, b, reports, ending)
	if err != nil {
		return nil, err
	}
	last, size := &boardpb.Report{}, 0
	for _, a := range attempts {
		more := outputBytes(a)
		if size > 0 && size+more > boardpb.MaxReportBytes {
			if _, err := b.Report(inprocess.Patient(ctx), last.Attempts...); err != nil && !final(err) {
				return nil, err
			}
			last, size = &boardpb.Report{}, 0
		}
		last.Attempts = append(last.Attempts, a)
		size += more
	}
	return last, nil
}

func outputBytes(a *boardpb.AttemptReport) (n int) {
	for _, piece := range a.Output {
		n += len(piece.Data)
	}
	return n
}

// placeLogs turns each Log into a piece of output, and cuts pieces to the tail that the board
// stores, so that a script may send a whole file. ending says that the reports travel with the end
// of their leases.
func placeLogs(ctx context.Context, b *client.Board, reports []Report, ending bool) ([]*boardpb.AttemptReport, error) {
	attempts, seen := make([]*boardpb.AttemptReport, len(reports)), map[Handle]bool{}
	for i, r := range reports {
		id := Handle{Key: r.News.Key, Generation: r.News.Generation}
		if seen[id] && !ending { // both would get the same offset and the same answer
			return nil, badRequest("reports", "two reports name the same lease of "+id.Key, "join them into one")
		}
		attempts[i] = r.News
		seen[id] = true
	}
	return attempts, sideBySide(len(reports), func(i int) error {
		err := reports[i].placeLog(ctx, b, ending)
		for j, piece := range attempts[i].Output {
			tailStart := max(attemptinfo.OutputEnd(piece), boardpb.LogTailBytes) - boardpb.LogTailBytes
			attempts[i].Output[j] = attemptinfo.OutputFrom(piece, tailStart)
		}
		// Two errors are ignored. A final refusal must not stop a lease from ending. And if the item was
		// removed, the board will refuse its report later, without failing the other reports.
		if ending && final(err) || errors.Is(err, client.ErrNotFound) {
			return nil
		}
		return err
	})
}

// placeLog puts r.Log at the end of the attempt's standard error. If the holder has ended the lease
// already, this call is a retry, and must not append the log a second time.
func (r Report) placeLog(ctx context.Context, b *client.Board, ending bool) error {
	if r.Log == "" {
		return nil
	}
	log, _, err := b.Logs(inprocess.Patient(ctx), &wirepb.LogsQuery{Key: r.News.Key, Generation: r.News.Generation, Raw: true}, client.ReadOptions{})
	if err != nil {
		return err
	}
	ownEndings := []boardpb.EndedBy{boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_RELEASED}
	repeated := ending && slices.ContainsFunc(log.Attempts, func(a *wirepb.AttemptRow) bool {
		return a.Generation == r.News.Generation && slices.Contains(ownEndings, a.EndedBy)
	})
	if !repeated {
		r.News.Output = []*boardpb.Output{{Offset: log.NextStderr, Data: []byte(r.Log)}}
	}
	return nil
}
