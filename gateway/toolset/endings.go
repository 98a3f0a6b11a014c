package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// endingsCursor says which endings a model has seen. An ending is the completion, parking or
// cancellation of an item. The model carries the cursor, so any node can serve the next call.
//
// The board drops old events. So the items that had ended at the first call are listed by key, and
// only later endings come from the events.
type endingsCursor struct {
	board   string // the last characters of the board's incarnation
	rev     uint64
	sub     uint32 // the last event of rev that was seen, or wholeRev
	listing bool   // the items that had ended at the first call are still being listed
	key     string // the last one that was listed
}

const wholeRev = math.MaxUint32

func (c endingsCursor) String() string {
	text := fmt.Sprintf("%s-%d", c.board, c.rev)
	if c.listing {
		return text + ":" + c.key
	}
	if c.sub != wholeRev {
		text += fmt.Sprint(".", c.sub)
	}
	return text
}

// cursorForm is a constant: what endingsCursor.String writes.
var cursorForm = lazyregexp.New(`^(\w*)-(\d{1,19})(?:\.(\d{1,9})|:(\S+))?$`)

// parseCursor reads the argument since, for a board that is at rev.
func parseCursor(text, incarnation string, rev uint64) (endingsCursor, error) {
	c := endingsCursor{board: incarnation[max(0, len(incarnation)-6):], rev: rev, sub: wholeRev, listing: true}
	if strings.EqualFold(text, "start") {
		return c, nil
	}
	parts := cursorForm.FindStringSubmatch(text)
	if parts != nil {
		c.rev, _ = strconv.ParseUint(parts[2], 10, 64) // the form bounds it
		if sub, err := strconv.ParseUint(parts[3], 10, 32); err == nil {
			c.sub = uint32(sub)
		}
		c.listing, c.key = parts[4] != "", parts[4]
	}
	if parts == nil || !strings.HasSuffix(incarnation, parts[1]) || c.rev > rev {
		return c, badInput(`since must be "start", or copied exactly from an earlier answer of this board`)
	}
	return c, nil
}

// endings is a page of ended items.
type endings struct {
	items   []*wirepb.ItemResult
	cursors []endingsCursor // for each item, the position just after it
	next    endingsCursor   // the position after the page
	more    bool            // further items may have ended
	running bool            // just before the page was read, some item could still end
}

func (e *endings) add(item *wirepb.ItemResult, behind endingsCursor) {
	e.items, e.cursors = append(e.items, item), append(e.cursors, behind)
}

// endingStatuses is a constant: the status in which each kind of ending leaves its item.
var endingStatuses = map[boardpb.Kind]boardpb.ItemStatus{
	boardpb.Kind_KIND_COMPLETE: boardpb.ItemStatus_ITEM_STATUS_DONE,
	boardpb.Kind_KIND_PARK:     boardpb.ItemStatus_ITEM_STATUS_PARKED,
	boardpb.Kind_KIND_CANCEL:   boardpb.ItemStatus_ITEM_STATUS_CANCELLED,
}

// endingsReader reads the endings that one call asks for.
type endingsReader struct {
	b     *client.Board
	in    claimsInput
	kinds []boardpb.Kind
}

// showEndings answers a call of bb_claims with the argument since. It shows each ending once, and can wait for the next.
func showEndings(ctx context.Context, a *Agent, in claimsInput) (*client.Observation, error) {
	r := endingsReader{b: a.board(), in: in}
	for kind, status := range endingStatuses {
		if in.Status == "" || in.Status == status.Word() {
			r.kinds = append(r.kinds, kind)
		}
	}
	if len(r.kinds) == 0 || in.After != "" {
		return nil, badInput("since shows the items that have ended, so it takes no after, and no status but done, parked or cancelled")
	}
	// This read only gives the board's rev. A count of the queue would take time for each of its items.
	_, now, err := r.b.List(ctx, in.awaited()[0], 1, "", client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	var page endings
	if page.next, err = parseCursor(in.Since, r.b.Incarnation(), now.Rev); err != nil {
		return nil, err
	}
	// look reads the next page. The wait is over if that page has an ending, or if no item can end any more.
	look := func(ctx context.Context) (over bool, err error) {
		running, err := a.stillRunning(ctx, r.b, in, in.awaited())
		if err != nil {
			return false, err
		}
		got, err := r.read(inprocess.Patient(ctx), page.next)
		got.running = len(running) > 0
		if err == nil {
			page = got
		}
		return len(page.items) > 0 || !page.running, err
	}
	over, err := look(ctx)
	if err == nil && !over {
		err = awaitItems(ctx, r.b, in, look)
	}
	if errors.Is(err, client.ErrCompacted) {
		return &client.Observation{Outcome: "compacted", Text: "compacted: the board no longer knows what has ended since then. " +
			"Call bb_claims with since start, which also repeats what you have seen"}, nil
	}
	if err != nil {
		return nil, err
	}
	summary, err := r.summary(ctx)
	if err != nil {
		return nil, err
	}
	if len(page.items) == 0 && page.running {
		summary += heldUpRemark(ctx, r.b, in.Pattern)
	}
	return page.describe(summary, in), nil
}

func (e endings) describe(summary string, in claimsInput) *client.Observation {
	outcome := "ok"
	out := lines{summary}
	rows := outcomeRows(e.items, nil)
	switch {
	case len(rows) > 0:
		out.add("%s", modeltext.Fence(rows.String()))
	case e.running && in.Wait > 0:
		outcome = "timeout"
		out[0] = "timeout: nothing more has ended. " + summary
	default:
		out.add("Nothing more has ended.")
	}
	// If only some items fit into the answer, the next call goes on after the last one that is shown.
	if len(rows) < len(e.items) {
		e.next = e.cursors[len(rows)-1]
		e.more = true
	}
	step := "You have seen every ending, and no item can still end by itself. If you post or retry some"
	if e.more {
		step = "For more"
	} else if e.running {
		step = "For the next ending"
	}
	out.add("%s, call bb_claims with the same items, wait and since %s", step, e.next)
	return &client.Observation{Outcome: outcome, Text: out.String()}
}

func (r endingsReader) summary(ctx context.Context) (string, error) {
	if len(r.in.Keys) == 0 {
		return patternSummary(ctx, r.b, r.in)
	}
	summary, _, err := keyOutcomes(ctx, r.b, r.in)
	return summary, err
}

// read returns the next page, which is empty only if nothing has ended after the cursor.
func (r endingsReader) read(ctx context.Context, from endingsCursor) (page endings, err error) {
	page = endings{next: from, more: true}
	// If most items have ended, a short list fills the page. Otherwise the further lists are long, to save round trips.
	for limit := uint32(pageRows + 1); err == nil && page.more && len(page.items) < pageRows; limit = client.KeysPerRead {
		if page.next.listing {
			err = r.addListed(ctx, &page, limit)
		} else {
			err = r.addLater(ctx, &page)
		}
	}
	return page, err
}

// addListed looks at up to limit items, and adds those that had ended at the first call.
func (r endingsReader) addListed(ctx context.Context, page *endings, limit uint32) error {
	items, next, err := r.itemsAfter(ctx, page.next.key, limit)
	items = slices.DeleteFunc(items, func(item *wirepb.ItemResult) bool {
		return !slices.ContainsFunc(r.kinds, func(kind boardpb.Kind) bool { return endingStatuses[kind] == item.Status })
	})
	endedLater := map[string]bool{} // the items that ended after the first call, which addLater will add
	if len(items) > 0 && err == nil {
		var events []*boardpb.Event
		cursor := page.next // a copy, because the page's own cursor must not move past these events
		events, _, err = r.events(ctx, &cursor, math.MaxInt)
		for _, e := range events {
			endedLater[e.Key] = true
		}
	}
	for _, item := range items {
		page.next.key = item.Key
		if !endedLater[item.Key] {
			page.add(item, page.next)
		}
	}
	page.next.listing = next != ""
	page.next.key = next
	return err
}

func (r endingsReader) itemsAfter(ctx context.Context, key string, limit uint32) (items []*wirepb.ItemResult, next string, err error) {
	if len(r.in.Keys) > 0 {
		_, items, err = keyOutcomes(ctx, r.b, claimsInput{Keys: r.in.Keys, After: key})
		return items, "", err
	}
	page, _, err := r.b.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: r.in.Pattern, After: key, Unfinished: true, Limit: limit}, client.ReadOptions{})
	return page.GetItems(), page.GetNext(), err
}

// addLater adds items that have ended since the first call.
func (r endingsReader) addLater(ctx context.Context, page *endings) error {
	events, more, err := r.events(ctx, &page.next, pageRows)
	page.more = more
	if err != nil {
		return err
	}
	var keys []string
	for _, e := range events {
		keys = append(keys, e.Key)
	}
	found, err := r.b.ItemsByKey(ctx, keys)
	for _, e := range events {
		item, status := found[e.Key], endingStatuses[e.Kind]
		sameAttempt := item.GetStatus() == status && item.Generation == e.Generation
		completedAgain := sameAttempt && e.Kind == boardpb.Kind_KIND_COMPLETE && item.DoneWallMs != e.WallMs
		isWithheld := item.GetStanding() != "" && item.DoneWallMs == e.WallMs // the row has no result, and says why
		if !isWithheld && (!sameAttempt || completedAgain) {
			item = &wirepb.ItemResult{Key: e.Key, Status: status, Worker: cmp.Or(e.Holder, e.Author), ResultGone: true,
				Reason: "It has been retried or removed since."}
		}
		page.add(item, endingsCursor{board: page.next.board, rev: e.Rev, sub: e.Sub})
	}
	return err
}

// events reads up to limit endings, and moves the cursor past them. It takes them from a watch,
// because a token that reaches only some keys may watch those, but may not read the feed.
func (r endingsReader) events(ctx context.Context, at *endingsCursor, limit int) (events []*boardpb.Event, more bool, err error) {
	opts := client.WatchOptions{Patterns: []string{r.in.Pattern}, Kinds: r.kinds, FromRev: at.rev, NoFollow: true}
	if at.sub == wholeRev {
		opts.FromRev++
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait) // without a limit, a watch would keep trying through any outage
	defer cancel()
	watch, err := r.in.watch(ctx, r.b, opts)
	if err != nil {
		return nil, false, err
	}
	defer watch.Close()
	for len(events) < limit {
		m, err := watch.Next(ctx)
		switch e := m.Event; {
		case err == io.EOF:
			return events, false, nil
		case err != nil:
			return nil, false, err
		case m.Kind == client.MessageBookmark && m.Rev >= at.rev:
			at.rev, at.sub = m.Rev, wholeRev
		case e != nil && (e.Rev > at.rev || e.Sub > at.sub):
			at.rev, at.sub = e.Rev, e.Sub
			if _, named := slices.BinarySearch(r.in.Keys, e.Key); named || len(r.in.Keys) == 0 {
				events = append(events, e)
			}
		}
	}
	return events, true, nil
}
