package toolset

import (
	"context"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
	"raftboard/internal/fence"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// These are the most bytes that an answer shows of a log, of the line about one attempt, and of the
// counts summed over all attempts.
const logBytes, attemptBytes, sumsBytes = 8 << 10, 1200, 500

// showLog answers a call of bb_claims with the argument log. It lists the attempts at an item, and shows the end of
// what one of them printed.
func showLog(ctx context.Context, a *Agent, in claimsInput) (*client.Observation, error) {
	if in.Wait > 0 || in.Since != "" {
		return nil, badInput("log shows what an item has printed so far, so it takes neither wait nor since")
	}
	var log *wirepb.LogsAnswer
	var why *wirepb.WhyAnswer
	if err := a.all(func() (err error) {
		log, _, err = a.board().Logs(ctx, &wirepb.LogsQuery{Key: in.Log, Generation: in.Generation}, client.ReadOptions{})
		return err
	}, func() (err error) {
		why, _, err = a.board().Why(inprocess.Patient(ctx), in.Log, client.ReadOptions{})
		return err
	}); err != nil {
		return nil, err
	}
	shown := queuetext.Shown(log)
	if shown == nil && len(log.Attempts) == 0 {
		return ok("Nobody has claimed %s yet, so it has no log.", in.Log)
	}
	var out, rows lines
	for _, attempt := range log.Attempts {
		rows.add("- generation %d: %s", attempt.Generation, describeAttempt(attempt))
	}
	if len(log.Sums) > 0 {
		rows.add("all attempts together: %s", queuetext.Counts(log.Sums))
	}
	out.add("The attempts at %s, the newest first:\n%s", in.Log, modeltext.Fence(rows.String()))
	out = append(out, describeLandings(why)...)
	if shown == nil {
		return ok("%s\nThe board does not list generation %d.", out, in.Generation)
	}
	text := logText(log)
	notes := queuetext.Caveats(shown)
	if end := endWithin(text, logBytes); len(end) < len(text) {
		out.add("The end of the log of generation %d, without the %d bytes before it:\n%s", log.Generation, len(text)-len(end), modeltext.Fence(end))
	} else if text != "" {
		out.add("The log of generation %d:\n%s", log.Generation, modeltext.Fence(text))
	} else if len(notes) == 0 {
		notes = append(notes, queuetext.Silence(shown))
	}
	if len(notes) > 0 {
		out.add("About generation %d: %s.", log.Generation, queuetext.Join(notes...))
	}
	if log.LogsOff {
		out.add("This board stores no output. Your user can ask an operator to turn on its setting keep_logs.")
	}
	if earlier := queuetext.LastToPrint(log); earlier != nil {
		out.add("For an earlier log, call bb_claims with log %s and generation %d", in.Log, earlier.Generation)
	}
	return ok("%s", out)
}

func logText(log *wirepb.LogsAnswer) string {
	var text strings.Builder
	for _, piece := range log.Pieces {
		if piece.Dropped > 0 {
			fmt.Fprintf(&text, "\n%s\n", queuetext.Gap(piece))
		}
		text.WriteString(piece.Text)
	}
	return strings.Trim(text.String(), "\n")
}

// endWithin returns an end of text that takes at most room bytes once it is escaped.
func endWithin(text string, room int) string {
	for size := room; ; size = size * 3 / 4 {
		text = text[runeStart(text, max(0, len(text)-size)):]
		if len(fence.Lines(text)) <= room {
			return text
		}
	}
}

// startWithin returns a start of text that takes at most room bytes once it is escaped, and marks
// the cut.
func startWithin(text string, room int) string {
	for size := room; ; size = size * 3 / 4 {
		if start := startOf(text, size); len(fence.Lines(start)) <= room {
			return start
		}
	}
}

// describeAttempt describes an attempt in one line. The line has text from a job, so the caller must mark it as quoted text.
func describeAttempt(attempt *wirepb.AttemptRow) string {
	return startWithin(queuetext.Join(queuetext.Course(attempt), queuetext.Latest(attempt)), attemptBytes)
}

// describeSums words the counts that jobs have reported. The caller quotes the line, because jobs
// choose the names of their counts.
func describeSums(queue *wirepb.QueueAnswer) (out lines) {
	if len(queue.GetSums()) > 0 {
		out.add("all attempts together: %s", startOf(queuetext.Counts(queue.Sums), sumsBytes))
	}
	return out
}

// runningAttempts reads the current attempt of each held item on the first page of items. It returns them by the item's key.
func (a *Agent) runningAttempts(ctx context.Context, b *client.Board, in claimsInput, items []*wirepb.ItemResult) (map[string]*wirepb.AttemptRow, error) {
	var patterns []string
	for _, item := range items[:min(len(items), pageRows)] {
		if item.Status == boardpb.ItemStatus_ITEM_STATUS_HELD {
			patterns = append(patterns, item.Key)
		}
	}
	// If the caller asked by pattern, one read of that pattern replaces the reads of the single keys.
	if len(patterns) > 0 && len(in.Keys) == 0 {
		patterns = []string{in.Pattern}
	}
	pages := make([]*wirepb.LeasesAnswer, len(patterns))
	err := concurrent.Each(len(patterns), a.atOnce(), func(i int) (err error) {
		pages[i], _, err = b.Leases(inprocess.Patient(ctx), &wirepb.LeasesQuery{Pattern: patterns[i], After: in.After, Limit: pageRows}, client.ReadOptions{})
		return err
	})
	running := map[string]*wirepb.AttemptRow{}
	for _, page := range pages {
		for _, row := range page.GetLeases() {
			running[row.Lease.Key] = row.Running
		}
	}
	return running, err
}

// reportProgress stores a line about the progress of an attempt. It renews the lease first. If the model has
// lost the lease, the refusal of that renewal tells it to stop.
func reportProgress(ctx context.Context, a *Agent, h lease.Handle, in finishInput) (*client.Observation, error) {
	if len(in.Content) > boardpb.MaxProgressBytes {
		return nil, badInput("progress is one line of at most %d bytes; the action save stores partial work", boardpb.MaxProgressBytes)
	}
	renewed, err := accepted(a.Loops.Heartbeat(ctx, a.Caller, h, in.TTL.orDefault()))
	if err != nil {
		return nil, err
	}
	res, err := accepted(a.Client.BoardOf(a.Board, h.Incarnation).Report(ctx, &boardpb.AttemptReport{Key: h.Key, Generation: h.Generation, Progress: &in.Content}))
	switch {
	case err != nil:
		return nil, err
	case len(res.Results) > 0: // the board lists only the reports that it has refused
		return nil, &client.Error{Result: res.Results[0]}
	}
	return ok("noted your progress on %s. The lease %s.", h.Key, a.lasts(ctx, h, renewed))
}
