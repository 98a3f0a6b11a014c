package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/fence"
	"raftboard/transport/advice"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

const (
	// previewBytes is the least that an answer shows of each result or reason.
	previewBytes = 200
	// wholeBytes is the size up to which a result is never cut. The rest would cost the model a call, and about as many tokens again.
	wholeBytes = 1 << 10
	// recountEvery is the least time between two counts of a queue during a wait. Without it, each waiting
	// agent would count a busy queue non-stop.
	recountEvery = 50 * time.Millisecond
)

// showOutcomes answers a call of bb_claims with keys or a wait. It waits until the items have ended, and shows how each
// one did.
func showOutcomes(ctx context.Context, a *Agent, in claimsInput) (*client.Observation, error) {
	if len(in.Keys) == 1 && isPattern(in.Keys[0]) && in.Pattern == "" { // accept one pattern in keys, as bb_steer does
		in.Pattern, in.Keys = in.Keys[0], nil
	}
	if len(in.Keys) > 0 && in.Pattern != "" {
		return nil, badInput("give keys or a pattern, not both")
	}
	if slices.ContainsFunc(in.Keys, isPattern) {
		return nil, badInput("keys takes no wildcards; give one pattern instead")
	}
	slices.Sort(in.Keys)
	in.Keys = slices.Compact(in.Keys)
	in.Pattern = cmp.Or(in.Pattern, "**")
	in.feeders = &feederWait{} // a feeder is an unfinished item whose completion will make a trigger post items of the pattern
	if in.Since != "" {
		return showEndings(ctx, a, in)
	}
	b := a.board()
	awaited := in.awaited() // each check drops the leading keys that have ended
	if err := awaitItems(ctx, b, in, func(ctx context.Context) (over bool, err error) {
		awaited, err = a.stillRunning(ctx, b, in, awaited)
		return len(awaited) == 0, err
	}); err != nil {
		return nil, err
	}
	// Check for running items before reading the results. Then an answer that says that all have ended has every result.
	running, err := a.stillRunning(ctx, b, in, in.awaited())
	if err != nil {
		return nil, err
	}
	read := patternOutcomes
	if len(in.Keys) > 0 {
		read = keyOutcomes
	}
	summary, items, err := read(ctx, b, in)
	if err != nil {
		return nil, err
	}
	attempts, err := a.runningAttempts(ctx, b, in, items)
	if err != nil {
		return nil, err
	}
	seen := &client.Observation{Outcome: "ok"}
	out := append(lines{summary}, describeOutcomes(items, attempts)...)
	if len(running) > 0 && in.Wait > 0 {
		seen.Outcome = "timeout"
		out[0] = "timeout: not all have ended. " + summary
		if in.Status == "held" {
			out[0] = "timeout: none is held. " + summary
		}
		out.add("The argument since shows each result only once. To go on waiting, call bb_claims again with wait")
	}
	seen.Text = out.String()
	return seen, nil
}

// awaited is the keys of a call, or its pattern.
func (in claimsInput) awaited() []string {
	if len(in.Keys) > 0 {
		return in.Keys
	}
	return []string{in.Pattern}
}

// watch opens a watch. If the token may not watch the patterns of opts, it watches only the awaited
// items.
func (in claimsInput) watch(ctx context.Context, b *client.Board, opts client.WatchOptions) (*client.Watch, error) {
	watch, err := b.Watch(ctx, opts)
	if errors.Is(err, client.ErrForbidden) { // the token reaches only some keys
		opts.Patterns = in.awaited()
		watch, err = b.Watch(ctx, opts)
	}
	return watch, err
}

// awaitItems asks isOver whenever an item has ended, until it says yes, the call's wait has passed or news has come.
func awaitItems(ctx context.Context, b *client.Board, in claimsInput, isOver func(context.Context) (bool, error)) error {
	if in.Wait == 0 {
		return nil
	}
	ctx, stop := untilNews(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, in.Wait.wait())
	defer cancel()
	if err := watchItems(ctx, b, in, isOver); ctx.Err() == nil {
		return err
	}
	return nil
}

func watchItems(ctx context.Context, b *client.Board, in claimsInput, isOver func(context.Context) (bool, error)) error {
	// Any item may be a prerequisite whose end leaves an awaited one stuck.
	opts := client.WatchOptions{Patterns: []string{"**"}, Kinds: []boardpb.Kind{boardpb.Kind_KIND_COMPLETE, boardpb.Kind_KIND_PARK,
		boardpb.Kind_KIND_CANCEL, boardpb.Kind_KIND_EDIT, boardpb.Kind_KIND_DELETE}}
	if in.Status == "held" {
		opts.Kinds = append(opts.Kinds, boardpb.Kind_KIND_CLAIM, boardpb.Kind_KIND_RECLAIM)
	}
	watch, err := in.watch(ctx, b, opts)
	if err != nil {
		return err
	}
	defer watch.Close()
	changed, failed := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		for {
			if _, err := watch.Next(ctx); err != nil {
				failed <- err
				return
			}
			concurrent.Notify(changed)
		}
	}()
	for {
		if over, err := isOver(ctx); err != nil || over {
			return err
		}
		_ = concurrent.Sleep(ctx, recountEvery)
		select {
		case <-changed:
		case <-in.feeders.recount():
		case err := <-failed:
			return err
		}
	}
}

// stillRunning finds the first awaited key or pattern with an item that can still end by itself,
// and returns awaited from there on. It disregards that a queue is open, because the agent that
// waits is usually the one that would post more. If the call asks for the status held, it returns nil as soon as an
// item is held.
func (a *Agent) stillRunning(ctx context.Context, b *client.Board, in claimsInput, awaited []string) (running []string, _ error) {
	untilHeld := in.Status == "held"
	replies := make([]queueReply, len(awaited))
	fetched := 0 // how many of the replies are filled in
	for i := range awaited {
		if i == fetched {
			batchSize := a.atOnce()
			if i == 0 {
				batchSize = 1 // during a wait, the first queue is usually still running
			}
			fetched = min(i+batchSize, len(awaited))
			a.fetchQueues(ctx, b, in.feeders, awaited[i:fetched], replies[i:fetched])
		}
		queue, err := replies[i].queue, replies[i].err
		if err != nil {
			return nil, err
		}
		if untilHeld && queue.Counts.GetHeld() > 0 {
			return nil, nil
		}
		queue.Open = false
		if running == nil && client.MoreToCome(queue) {
			running = awaited[i:]
		}
		if running != nil && !untilHeld { // with untilHeld we go on, because a later queue may have a held item
			return running, nil
		}
	}
	return running, nil
}

// A queueReply is the outcome of reading the queue of one key or pattern.
type queueReply struct {
	queue *wirepb.QueueAnswer
	err   error
}

// fetchQueues reads the queues of all awaited keys or patterns at the same time. It stores the reply for awaited[i] in replies[i].
func (a *Agent) fetchQueues(ctx context.Context, b *client.Board, feeders *feederWait, awaited []string, replies []queueReply) {
	var reads sync.WaitGroup
	for i := range awaited {
		reads.Go(func() { replies[i].queue, replies[i].err = feeders.count(inprocess.Patient(ctx), a, b, awaited[i]) })
	}
	reads.Wait()
}

func patternSummary(ctx context.Context, b *client.Board, in claimsInput) (string, error) {
	queue, _, err := b.QueueWithSums(ctx, in.Pattern, client.ReadOptions{})
	summary := describeCounts(queue)
	if queue.GetStuck() > 0 {
		summary += fmt.Sprintf("; %d of the blocked ones cannot run until you call bb_steer", queue.Stuck)
	}
	if feeders := advice.Feeders(in.feeders.last); feeders != "" {
		summary += "; " + feeders
	}
	if sums := describeSums(queue); len(sums) > 0 {
		summary += "\n" + modeltext.Fence(sums.String())
	}
	return summary, err
}

// patternOutcomes reads the summary and the items of a pattern. It reads past the number of items that an
// answer lists, so that the caller can tell whether more follow.
func patternOutcomes(ctx context.Context, b *client.Board, in claimsInput) (summary string, items []*wirepb.ItemResult, err error) {
	if summary, err = patternSummary(ctx, b, in); err != nil {
		return "", nil, err
	}
	q := &wirepb.ResultsQuery{Pattern: in.Pattern, After: in.After, Unfinished: true, Limit: pageRows + 1}
	if in.Status != "" {
		q.Limit = client.KeysPerRead
	}
	for page, err := range b.ResultPages(ctx, q, client.ReadOptions{}) {
		if err != nil {
			return "", nil, err
		}
		items = append(items, slices.DeleteFunc(page.Items, in.leavesOut)...)
		if len(items) > pageRows {
			break
		}
	}
	unfiltered := in.After == "" && in.Status == ""
	if len(items) == 0 && unfiltered && !in.feeders.expectsMore() {
		summary += "; no item matches, so there is nothing to wait for"
	}
	return summary, items, nil
}

func (in claimsInput) leavesOut(item *wirepb.ItemResult) bool {
	return item.Key <= in.After || in.Status != "" && item.StatusWord() != in.Status
}

func keyOutcomes(ctx context.Context, b *client.Board, in claimsInput) (summary string, items []*wirepb.ItemResult, err error) {
	found, err := b.ItemsByKey(ctx, in.Keys)
	var unknown, parts []string
	counts := map[string]int{}
	for _, key := range in.Keys {
		item := found[key]
		if item == nil {
			unknown = append(unknown, fence.Line(preview(key)))
			continue
		}
		counts[item.StatusWord()]++
		if !in.leavesOut(item) {
			items = append(items, item)
		}
	}
	for _, status := range []string{"ready", "held", "blocked", "delayed", "parked", "done", "cancelled", marktext.WordOutdated, marktext.WordInvalidated} {
		if counts[status] > 0 {
			parts = append(parts, fmt.Sprint(counts[status], " ", status))
		}
	}
	if len(unknown) > 0 {
		parts = append(parts, "no item on this board: "+someOf(unknown, namedItems, 0))
	}
	return strings.Join(parts, ", "), items, err
}

// outcomeRows describes as many items as fit into an answer.
func outcomeRows(items []*wirepb.ItemResult, running map[string]*wirepb.AttemptRow) (rows lines) {
	share := max(previewBytes, pageBytes/escapedSize/max(1, len(items))) // the bytes to show of each result: the fewer items, the more
	for room := pageBytes; len(rows) < min(len(items), pageRows) && room > 0; {
		item := items[len(rows)]
		row := describeOutcome(item, share)
		if attempt := running[item.Key]; attempt != nil {
			row += "\n" + indent(describeAttempt(attempt))
		}
		rows = append(rows, row)
		room -= len(fence.Lines(row))
	}
	return rows
}

func describeOutcomes(items []*wirepb.ItemResult, running map[string]*wirepb.AttemptRow) (out lines) {
	rows := outcomeRows(items, running)
	if len(rows) > 0 {
		out.add("%s", modeltext.Fence(rows.String()))
	}
	if len(rows) < len(items) {
		out.add("For more, call bb_claims with the same arguments and after %s; status lists only the items of one status.", items[len(rows)-1].Key)
	}
	return out
}

// reasonForModel shortens a command's output to the line that stands for its failure, because the attempt's log has the rest.
// A reason of several lines is an agent's or a program's own, and stays whole, since no other tool shows it.
func reasonForModel(reason string) string {
	if strings.Contains(reason, "\n") {
		return reason
	}
	return attemptinfo.ReasonLine(reason)
}

func describeOutcome(item *wirepb.ItemResult, room int) string {
	line := "- " + item.Key + " " + item.StatusWord()
	switch {
	case item.Standing == "":
	case item.Moot:
		return line + ": " + item.Reason
	case item.Standing == marktext.WordInvalidated:
		return line + ": " + item.Reason + "; " + invalidatedAdvice
	default:
		return line + ": " + item.Reason + "; " + outdatedAdvice + "; bb_read shows the old result"
	}
	text := reasonForModel(item.Reason) // shown below the line; a result takes its place
	switch item.Status {
	case boardpb.ItemStatus_ITEM_STATUS_DONE:
		if item.ResultGone && item.ResultRef == "" {
			line += " by " + item.Worker
			break
		}
		line += fmt.Sprintf(" by %s, result: %s", item.Worker, cmp.Or(item.ResultRef, "none"))
		text = textOf(item.Result)
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		line += " by " + item.Worker
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		line += blockedBy(item.BlockedBy)
	}
	if queuetext.IsRun(item) {
		line += " (" + startOf(queuetext.RunCounts(item), sumsBytes) + ")"
	} else if len(item.Sums) > 0 && item.Status != boardpb.ItemStatus_ITEM_STATUS_HELD { // a held item shows its progress below instead
		line += " (" + queuetext.Counts(item.Sums) + ")"
	}
	if mark := cmp.Or(item.ResultMark, item.InputMark); mark != nil {
		line += " [" + marktext.Sentence(mark) + "]"
	}
	for _, warning := range marktext.RowWarnings(item) {
		line += " [" + warning + "]"
	}
	line += fileLines(item.InputRef, item.InputAttachments, room/2) + fileLines(item.ResultRef, item.Attachments, room)
	line += landingLines(item.Landing, room)
	if text == "" {
		return line
	}
	isShortResult := item.Status == boardpb.ItemStatus_ITEM_STATUS_DONE && len(text) <= wholeBytes
	if !isShortResult {
		text = startOf(text, room)
	}
	return line + "\n" + indent(text)
}

func preview(text string) string { return startOf(text, previewBytes) }

func startOf(text string, bytes int) string {
	if end := runeStart(text, bytes); end < len(text) {
		return fmt.Sprintf("%s… (%d bytes in all)", text[:end], len(text))
	}
	return text
}
