package httpapi

import (
	"cmp"
	"context"
	"errors"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/problem"
	wirepb "raftboard/transport/pb"
)

const (
	mediaEventStream = "text/event-stream"
	commentEvery     = 15 * time.Second
	// All streams of a node share one check for a majority, because each check counts towards a caller's rate limit.
	majorityTrustedFor = 10 * time.Second
)

// acceptsEventStream reports whether an Accept header names a stream, and does not prefer JSON.
func acceptsEventStream(accept string) bool {
	quality := map[string]float64{}
	for choice := range strings.SplitSeq(accept, ",") {
		if media, params, err := mime.ParseMediaType(choice); err == nil {
			quality[media], _ = strconv.ParseFloat(cmp.Or(params["q"], "1"), 64) // a malformed weight is 0
		}
	}
	return quality[mediaEventStream] > 0 && quality[mediaEventStream] >= quality[mediaJSON]
}

// An eventStream sends a feed as server-sent events. It has no queue: the node reads the next events
// only when the last ones are written, and the gateway's write deadline cuts off a reader that stalls.
type eventStream struct {
	*feed
	// writing is the lock for writes. It is a channel, because waiting for a mutex would stop the fake clock of a test.
	writing chan struct{}
	begun   bool // the HTTP status was sent, so a refusal has to be an event
}

func streamEvents(f *feed, snapshot bool) error {
	s := &eventStream{feed: f, writing: make(chan struct{}, 1)}
	request := s.request()
	if snapshot {
		request.Start = &wirepb.WatchRequest_Snapshot{Snapshot: true}
	}
	ctx, cancel := context.WithCancelCause(s.q.ctx)
	var keepingAlive sync.WaitGroup
	err := s.watch(ctx, request, func(m *wirepb.WatchResponse) error {
		s.writing <- struct{}{}
		defer func() { <-s.writing }()
		if !s.begun {
			if err := s.begin(); err != nil {
				return err
			}
			keepingAlive.Go(func() { cancel(s.keepAlive(ctx)) })
		}
		return s.send(ctx, m, snapshot)
	})
	err = cmp.Or(context.Cause(ctx), err)
	cancel(nil)
	keepingAlive.Wait()
	if !s.begun {
		return err
	}
	if err != nil {
		s.end(err)
	}
	return errAnswered
}

// keepReconnecting answers a temporary refusal with a stream that ends at once, because a browser's
// EventSource never tries again after a status other than 200. An EventSource is recognized by
// no-cache, which it sends with every request, or by Last-Event-ID. Other readers get the status.
func keepReconnecting(q *request, refusal error) error {
	if !needsEmptyStream(q, refusal) {
		return refusal
	}
	if s := (&eventStream{feed: &feed{q: q}}); s.begin() == nil {
		s.end(refusal)
	}
	return errAnswered
}

func needsEmptyStream(q *request, refusal error) bool {
	reconnects := q.r.Header.Get("Last-Event-ID") != "" || q.r.Header.Get("Cache-Control") == "no-cache"
	status := problem.Status(resultOf(refusal))
	return reconnects && (status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests)
}

func (s *eventStream) begin() error {
	s.begun = true
	return s.q.beginStream()
}

// beginStream sends the head of a stream. It returns errEnough if the caller has asked only for that.
func (q *request) beginStream() error {
	h := q.w.Header()
	h.Set("Content-Type", mediaEventStream)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
	if q.r.Method == http.MethodHead {
		return errEnough
	}
	_, err := q.w.Write([]byte("retry: 1000\n\n"))
	return err
}

func (s *eventStream) send(ctx context.Context, m *wirepb.WatchResponse, snapshot bool) error {
	// An entry of a snapshot gets no id. A reader whose snapshot breaks off then starts it again.
	if entry := m.GetEntry(); entry != nil {
		const valueGone = false
		return s.write("snapshot", "", jsonform.Watched(nil, entry, m.Mark, s.filter.IncludeValues, valueGone))
	}
	err := s.advance(ctx, m, func(e *wirepb.WatchEvent) error { return s.write("", s.cursor.String(), s.object(e)) })
	// A message without events becomes a bookmark, from which a reader can resume. The message that opens a snapshot does not,
	// because the reader would then resume without the snapshot.
	opensSnapshot := snapshot && m.GetOpened() != nil
	if err == nil && m.GetEvents() == nil && !opensSnapshot {
		bookmark := jsonform.Obj("rev", s.cursor.nextRev()-1)
		bookmark.AddSet("unmatched", s.unmatched)
		err = s.write("bookmark", s.cursor.String(), bookmark)
	}
	return cmp.Or(err, http.NewResponseController(s.q.w).Flush())
}

func (s *eventStream) write(event, id string, data jsonform.Object) error {
	_, err := s.q.w.Write(appendEvent(make([]byte, 0, 512), event, id, data))
	return err
}

// appendEvent appends one server-sent event. Its data takes a single line, so no text in it can end the event.
func appendEvent(text []byte, event, id string, data jsonform.Object) []byte {
	if event != "" {
		text = append(text, "event: "+event+"\n"...)
	}
	if id != "" {
		text = append(text, "id: "+id+"\n"...)
	}
	const oneLine = true
	text = append(text, "data: "...)
	text = jsonform.AppendJSON(text, data, oneLine)
	return append(text, "\n\n"...)
}

// keepAlive sends comment lines to keep the connection open. It ends the stream if this node has lost its
// majority, because the comments would keep the reader waiting while the other nodes move on.
func (s *eventStream) keepAlive(ctx context.Context) error {
	for tick := time.Tick(commentEvery); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick:
		}
		s.writing <- struct{}{}
		_, err := s.q.w.Write([]byte(": keepalive\n\n"))
		err = cmp.Or(err, http.NewResponseController(s.q.w).Flush())
		<-s.writing
		if err != nil {
			return err
		}
		// Skip the check if the reader accepts stale data, or if any stream of this node has seen a majority lately.
		if seen := s.q.api.majoritySeen.Load(); s.stale || seen != nil && time.Since(*seen) < majorityTrustedFor {
			continue
		}
		if _, err := s.head(ctx, ""); err == nil { // head needs a majority
			s.q.api.majoritySeen.Store(new(time.Now()))
		} else if errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrReadTimeout) {
			return err
		}
	}
}

// end sends a last event that says why the stream ends. That event is "reset" if the reader cannot resume, and otherwise "end".
func (s *eventStream) end(err error) {
	res, event := resultOf(err), "end"
	status := problem.Status(res)
	if status == http.StatusGone || status == http.StatusNotFound {
		event = "reset"
	} else if status == http.StatusServiceUnavailable || errors.Is(err, client.ErrSlowReader) {
		res.Proposed = boardpb.Proposed_PROPOSED_NO
		res.Hint = "connect to any node again, with the last id in the header Last-Event-ID"
	}
	_ = s.write(event, "", problem.Object(status, res)) // the reader may be gone
}
