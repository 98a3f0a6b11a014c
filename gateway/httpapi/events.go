package httpapi

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const defaultWait = 30 * time.Second

func eventRoutes() group {
	return group{name: "events", about: "What changed, in order and without gaps.", routes: []route{
		{method: "GET", path: onBoard + "/events", id: "getEvents", summary: "Read a page of events, or stream them with Accept: text/event-stream",
			handler: handle(getEvents), answer: "EventPage", media: []string{mediaEventStream}},
		{method: "GET", path: onBoard + "/wait", id: "waitForChange", summary: "Wait for the next change",
			handler: handle(waitForChange), answer: "EventPage"},
	}, shapes: shapes{
		"EventPage": "outcome rev:int events:[FeedEvent] cursor has_more:bool unmatched?:[string]",
		"FeedEvent": "...Event value?:any value_gone?:bool attachments?:[Attachment] ...Mark",
	}}
}

type feedInput struct {
	Patterns  []string `query:"pattern" doc:"Only events of keys that match. The default is **."`
	Kinds     []string `query:"kind" doc:"Only events of this kind, such as set, claim or complete."`
	To        string   `query:"to" doc:"Only events addressed to this principal or role."`
	Execution string   `query:"execution" doc:"Only events of this execution."`
	Values    bool     `query:"values" doc:"Include the value that an event stored."`
	Cursor    string   `query:"cursor" doc:"Begin behind the cursor of a page, or the id of a streamed event."`
	AfterRev  *uint64  `query:"after_rev" doc:"Begin behind this revision."`
	FromRev   *uint64  `query:"from_rev" doc:"Begin with this revision."`
	Limit     uint32   `query:"limit" doc:"The default is 200, and a page holds at most 1,000."`
	WaitMs    *millis  `query:"wait_ms" doc:"How long to wait for the first event of a page; at most 600,000."`
	Stale     bool     `query:"stale" doc:"Read this node's copy, even without a majority. Beginning at the present still needs one."`
}

// start returns where the request begins, and the parameter that says so, if any.
func (in *feedInput) start() (at eventCursor, field string, err error) {
	switch {
	case in.AfterRev != nil && in.FromRev != nil, in.Cursor != "" && cmp.Or(in.AfterRev, in.FromRev) != nil:
		return at, "", badRequest("cursor", "send only one of them", "cursor, after_rev and from_rev exclude each other")
	case in.AfterRev != nil:
		at.number = min(*in.AfterRev, 1<<63) // the next revision must not wrap around
		field = "after_rev"
	case in.FromRev != nil:
		at.number = max(*in.FromRev, 1) - 1 // a cursor names the revision before the first one to read
		field = "from_rev"
	case in.Cursor != "":
		var ok bool
		if at, ok = parseEventCursor(in.Cursor); !ok {
			return at, "", badCursor("cursor", in.Cursor)
		}
		field = "cursor"
	}
	return at, field, nil
}

func (in *feedInput) hasStart() bool {
	return in.Cursor != "" || in.AfterRev != nil || in.FromRev != nil
}

// open makes the feed. If the request names no start, the feed begins at the present when fromNow is set,
// and otherwise at the board's first event.
func (in *feedInput) open(q *request, fromNow bool) (*feed, error) {
	filter := &wirepb.WatchRequest{Patterns: in.Patterns, To: in.To, Execution: in.Execution, IncludeValues: in.Values}
	if len(in.Patterns) == 0 {
		filter.Patterns = []string{"**"}
	}
	for _, word := range in.Kinds {
		kind, ok := jsonform.ParseKind(word)
		if !ok {
			return nil, badRequest("kind", "name one kind in each parameter, as in kind=set&kind=complete", "`%.40s` is not a kind of event", word)
		}
		filter.Kinds = append(filter.Kinds, kind)
	}
	at, field, err := in.start()
	if err = cmp.Or(err, q.bind(at.incarnation)); err != nil {
		return nil, err
	}
	at.incarnation = q.board.Incarnation()
	f := &feed{q: q, filter: filter, stale: in.Stale, cursor: at}
	if fromNow && !in.hasStart() {
		f.cursor.stamp, err = f.head(q.ctx, at.incarnation)
		return f, err
	}
	return f, f.catchUp(field)
}

func (in *feedInput) answerPage(f *feed, waitByDefault time.Duration) (jsonform.Object, error) {
	wait, err := waitTime(in.WaitMs, waitByDefault)
	if err != nil {
		return nil, err
	}
	events, more, err := f.page(int(min(cmp.Or(in.Limit, defaultPageSize), maxPageSize)), wait)
	if err != nil {
		return nil, err
	}
	outcome := "ok"
	if len(events) == 0 && wait > 0 {
		outcome = "timeout"
	}
	// rev is the last complete revision, so a caller that passes it as after_rev misses nothing.
	rev := f.cursor.nextRev() - 1
	f.q.shown = stamp{f.cursor.incarnation, rev}
	page := jsonform.Obj("outcome", outcome, "rev", rev, "events", events, "cursor", f.cursor.String(), "has_more", more)
	page.AddSet("unmatched", f.unmatched)
	return page, nil
}

type getEventsInput struct {
	feedInput
	Snapshot    bool   `query:"snapshot" doc:"Begin a stream with every matching record as it is now."`
	LastEventID string `header:"Last-Event-ID" doc:"Resume behind this id, whatever start the URL names."`
}

func getEvents(q *request, in *getEventsInput) (jsonform.Object, error) {
	q.w.Header().Set("Vary", "Accept")
	streams := acceptsEventStream(strings.Join(q.r.Header.Values("Accept"), ","))
	if in.LastEventID != "" { // a browser's EventSource reconnects with its first URL, so the start in the URL is out of date
		in.Cursor = in.LastEventID
		in.AfterRev, in.FromRev = nil, nil
		in.Snapshot = false
	}
	switch {
	case in.Snapshot && (!streams || in.hasStart()):
		return nil, badRequest("snapshot", "send Accept: text/event-stream and no other start", "only a new stream can begin with a snapshot")
	case streams && (in.Limit > 0 || in.WaitMs != nil):
		return nil, badRequest("Accept", "leave them out, or send Accept: application/json", "limit and wait_ms do not apply to a stream")
	}
	fromNow := streams // without a start, a stream begins at the present, and a page at the first event
	f, err := in.open(q, fromNow)
	if streams {
		if err == nil {
			err = streamEvents(f, in.Snapshot)
		}
		return nil, keepReconnecting(q, err)
	}
	if err != nil {
		return nil, err
	}
	for {
		const noWait = 0
		answer, err := in.answerPage(f, noWait)
		skipsDroppedEvents := errors.Is(err, client.ErrCompacted) && !in.hasStart() && resultOf(err).OldestRev > f.cursor.nextRev()
		if !skipsDroppedEvents {
			return answer, err
		}
		f.cursor.number = resultOf(err).OldestRev - 1 // without a start, the caller gets the events that the board still has
	}
}

func waitForChange(q *request, in *feedInput) (jsonform.Object, error) {
	const fromNow = true
	f, err := in.open(q, fromNow)
	if err != nil {
		return nil, err
	}
	if len(in.Kinds) == 0 {
		// Wait only for changes. The kinds from KIND_CONFLICT on are mere notes, such as reads and refusals.
		for kind := range boardpb.Kind_KIND_CONFLICT {
			if kind > 0 && boardpb.Kind_name[int32(kind)] != "" {
				f.filter.Kinds = append(f.filter.Kinds, kind)
			}
		}
	}
	return in.answerPage(f, defaultWait)
}

// polling is embedded in the input of a read that can wait for a change first.
type polling struct {
	AfterRev *uint64 `query:"after_rev" doc:"First wait for a change behind this revision, which is the Raftboard-Rev of your last answer."`
	WaitMs   *millis `query:"wait_ms" doc:"How long to wait for a change. The default is 30,000, and the limit 600,000."`
}

// poll waits if the request asks for that, and then returns the outcome ok or timeout.
func (q *request) poll(in polling, read readingPast, patterns ...string) (outcome string, err error) {
	if in == (polling{}) {
		return "", nil
	}
	if read.AtRev > 0 {
		return "", badRequest("at_rev", "leave out at_rev, or after_rev and wait_ms", "a read of the past cannot wait for a change")
	}
	page, err := waitForChange(q, &feedInput{Patterns: patterns, Execution: read.Execution, Stale: read.Stale, Limit: 1, AfterRev: in.AfterRev, WaitMs: in.WaitMs})
	if err != nil {
		return "", err
	}
	outcome, _ = page.Get("outcome").(string)
	return outcome, q.bind(q.shown.incarnation)
}
