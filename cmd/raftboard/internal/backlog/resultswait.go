package backlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// awaitResults prints the results once nothing more can happen, and fails unless all items are done.
func (a *app) awaitResults(ctx context.Context, b *client.Board, pattern string, f resultFlags) error {
	// The first read is no part of the wait, so a wrong address fails at once, and even the shortest wait sees a finished queue.
	// Feeders are unfinished items whose completion makes triggers post items of the pattern.
	const postedAtAnyTime = 0
	queue, _, err := b.QueueWithFeeders(ctx, pattern, postedAtAnyTime, client.ReadOptions{})
	if err != nil {
		return cli.Refused(err)
	}
	if client.MoreToCome(queue) {
		if queue.GetOpen() {
			a.console.Warn("%s", a.console.OpenText(queue))
		}
		waiting, cancel := context.WithTimeout(ctx, f.wait)
		defer cancel()
		last, err := b.WaitForQueueFunc(waiting, pattern, a.waitExplainer(waiting, b, pattern))
		queue = cmp.Or(last, queue)
		if err != nil && waiting.Err() != nil && ctx.Err() == nil {
			a.console.NoteStillToPost(queue)
			return &exitcode.Error{Status: exitcode.Timeout,
				Msg:  fmt.Sprintf("%s has not ended within %v; at the last count: %s", pattern, f.wait, queueText(queue)),
				Hint: a.console.Hint("run the command again to wait longer; see what is running: {claims $pattern}", pattern)}
		}
		if err != nil {
			return cli.Refused(err)
		}
	}
	totals, err := a.printResults(ctx, b, pattern, f, queue)
	if err == nil {
		queue, err = a.recountIfShort(ctx, b, pattern, queue, totals, f)
	}
	queue = f.counted(queue)
	switch notDone, _ := queue.Lacking(); {
	case err != nil:
		return err
	case notDone > 0 && !f.partial:
		return a.explainNotDone(ctx, b, pattern, queue)
	case notDone > 0, queuetext.ToCome(queue) != "":
		return a.reportNotDone(pattern, totals.done, queue, f)
	case totals.done == 0 && queue.GetWithdrawn() == nil:
		return &exitcode.Error{Status: exitcode.NotFound, Msg: "no item matches " + pattern,
			Hint: a.console.Hint("see what is there: {queue-list}; to wait for some that are not posted yet, first run {queue-open $pattern}", pattern)}
	}
	return nil
}

// waitExplainer returns a function to call with each count of the queue. That function says why the wait goes on: a question to a
// person, files that fit no worker's disk, or items that triggers have yet to post. It gives each reason once.
func (a *app) waitExplainer(ctx context.Context, b *client.Board, pattern string) func(*wirepb.QueueAnswer) {
	var saidOwed, saidFeeders, saidStranded bool
	var saidQuestion string
	return func(queue *wirepb.QueueAnswer) {
		if n := queue.GetCounts(); n.GetBlocked() > 0 && n.GetHeld() == 0 {
			if question := a.console.AskedText(ctx, b, pattern); question != "" && question != saidQuestion {
				saidQuestion = question
				a.console.Warn("%s", question)
			}
		}
		if queue.GetStranded() != nil && !saidStranded {
			saidStranded = true
			a.console.Warn("waiting: %s", advice.Stranded(queue.Stranded))
		}
		if queue.GetOwed() > 0 && !saidOwed {
			saidOwed = true
			a.console.Warn("waiting: %s", a.console.OwedText(queue))
		}
		if queue.GetFeeders().GetAwaited() > 0 && !saidFeeders {
			saidFeeders = true
			a.console.Warn("waiting: %s", advice.Feeders(queue))
		}
	}
}

// queueText counts the items of a queue, and names the rules that keep it from ending.
func queueText(queue *wirepb.QueueAnswer) string {
	notes := []string{fmt.Sprintf("%d done", queue.GoodResults())}
	if notDone, statuses := queue.Lacking(); notDone > 0 {
		notes[0] += fmt.Sprintf(", %d not done (%s)", notDone, statuses)
	}
	if i := slices.IndexFunc(queue.GetRules(), func(row *wirepb.RuleRow) bool { return row.HoldsBack != "" }); i >= 0 {
		notes = append(notes, cli.HeldBackText(queue.Rules[i].HoldsBack, queue.Rules[i].Rule.GetPattern()))
	}
	if queue.GetOpen() {
		notes = append(notes, "the queue is open")
	}
	return queuetext.Join(notes...)
}

// namedReasons is how many items explainNotDone names.
const namedReasons = 10

// explainNotDone gives the reasons of the first few items that keep a queue from being done.
func (a *app) explainNotDone(ctx context.Context, b *client.Board, pattern string, queue *wirepb.QueueAnswer) error {
	// The queue's answer lists the items that hold it up, which may lie outside the pattern. It omits a cancelled item that nothing
	// needs, so the pattern's own parked and cancelled items are read too.
	causes := queue.GetParked()
	own, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: pattern, Limit: namedReasons,
		States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_PARKED}}, client.ReadOptions{})
	if err != nil {
		return cli.Refused(err)
	}
	outdated := &wirepb.LeasesAnswer{}
	if queue.GetWithdrawn().GetOutdated() > 0 {
		outdated, _, err = b.Leases(ctx, &wirepb.LeasesQuery{Pattern: pattern, Limit: namedReasons, Outdated: true,
			States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_DONE}}, client.ReadOptions{})
		if err != nil {
			return cli.Refused(err)
		}
	}
	for _, row := range slices.Concat(own.GetLeases(), outdated.GetLeases()) {
		if !marktext.IsMoot(row.Lease) && !slices.ContainsFunc(causes, func(l *boardpb.Lease) bool { return l.Key == row.Lease.Key }) {
			causes = append(causes, row.Lease)
		}
	}
	text := fmt.Sprintf("%s has ended with %s", pattern, queueText(queue))
	firstKey := ""
	for _, item := range causes[:min(len(causes), namedReasons)] {
		text += fmt.Sprintf("\n  %s is %s: %s", item.Key, marktext.StatusWord(item), render.Safe(attemptinfo.ReasonLine(cli.StuckReason(item))))
		firstKey = cmp.Or(firstKey, item.Key)
	}
	return &exitcode.Error{Status: exitcode.State, Msg: text,
		Hint: cmp.Or(a.remedy(queue), a.console.Hint("--all prints every item with its reason; see how to get one moving: {why $key}", cmp.Or(firstKey, "KEY")))}
}
