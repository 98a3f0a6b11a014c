package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const maxEventPageBytes = 1 << 20 // a page ends with the event that brings the size of its values to this limit

// errEnough ends a watch that has delivered what was wanted.
var errEnough = errors.New("enough")

// A feed reads a board's events from a cursor on. Pages, long polls and streams all use it, so a
// cursor of one is valid for the others.
type feed struct {
	q      *request
	filter *wirepb.WatchRequest // without board, incarnation and start
	stale  bool
	cursor eventCursor

	unmatched []string // the patterns that no namespace can match, which are usually typing mistakes
}

func (f *feed) request() *wirepb.WatchRequest {
	r := proto.CloneOf(f.filter)
	r.Board, r.Incarnation = f.q.board.Name(), f.cursor.incarnation
	r.Start = &wirepb.WatchRequest_FromRev{FromRev: f.cursor.nextRev()}
	return r
}

// watch runs until receive returns an error, the node ends the watch or ctx ends. If receive returns
// errEnough, watch returns nil.
func (f *feed) watch(ctx context.Context, r *wirepb.WatchRequest, receive func(*wirepb.WatchResponse) error) error {
	var stopped error // what receive has returned
	// A "cut" is the node's reason for ending the watch. It comes as the result, so a message that repeats it is skipped.
	cut := f.q.caller.Watch(ctx, r, func(m *wirepb.WatchResponse) error {
		if stopped == nil && m.GetCut() == nil {
			stopped = receive(m)
		}
		return stopped
	})
	switch {
	case errors.Is(stopped, errEnough):
		return nil
	case cut.GetCode() == boardpb.Code_CODE_UNSPECIFIED:
		return cmp.Or(stopped, ctx.Err(), context.Canceled)
	case cut.Code == boardpb.Code_CODE_COMPACTED:
		cut.Hint = "read the state again with GET /keys?values, and go on from its rev with after_rev"
	}
	return refuse(cut)
}

// opening returns the revision after which a watch would begin.
func (f *feed) opening(ctx context.Context, r *wirepb.WatchRequest) (at stamp, err error) {
	err = f.watch(ctx, r, func(m *wirepb.WatchResponse) error {
		at = stamp{m.GetOpened().GetIncarnation(), m.GetOpened().GetRev() - 1}
		return errEnough
	})
	return at, err
}

// head asks a majority for the board's revision. Afterwards this node has that revision too.
func (f *feed) head(ctx context.Context, incarnation string) (stamp, error) {
	return f.opening(ctx, &wirepb.WatchRequest{Board: f.q.board.Name(), Incarnation: incarnation, Patterns: f.filter.Patterns,
		Start: &wirepb.WatchRequest_Now{Now: true}})
}

// catchUp brings this node up to date, and refuses a cursor that lies in the future. The refusal
// blames the parameter whose name is in field.
func (f *feed) catchUp(field string) error {
	if f.stale {
		f.q.w.Header().Set(headerStale, "true")
		return nil // the watch itself refuses a start that the cluster has not reached
	}
	head, err := f.head(f.q.ctx, f.cursor.incarnation)
	if err == nil && f.cursor.number > head.number {
		return refuse(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Rev: head.number, Incarnation: head.incarnation,
			Message: fmt.Sprintf("%s is ahead of the board, which is at rev %d", field, head.number),
			Hint:    "use a rev or cursor from an earlier answer of this board"})
	}
	return err
}

// advance moves the cursor through one message of a watch. It calls the function each for every new event, with the cursor
// just after that event.
func (f *feed) advance(ctx context.Context, m *wirepb.WatchResponse, each func(*wirepb.WatchEvent) error) error {
	if opened := m.GetOpened(); opened != nil {
		f.cursor.incarnation, f.unmatched = opened.Incarnation, opened.Unmatched
	}
	events := m.GetEvents().GetEvents()
	// upTo is the last revision that this message covers, or 0 if it covers none.
	upTo := max(m.GetBookmark().GetRev(), m.GetSnapshotEnd().GetRev())
	if len(events) > 0 {
		upTo = events[len(events)-1].Event.Rev // a message holds whole revisions
	}
	if upTo == 0 {
		return nil
	}
	if f.cursor.incarnation == "" { // the default board had no incarnation yet, but its first write has now given it one
		at, err := f.opening(ctx, f.request())
		if err != nil {
			return err
		}
		f.cursor.incarnation = at.incarnation
	}
	for _, e := range events {
		if !f.cursor.passed(e.Event) {
			f.cursor = eventCursor{stamp: stamp{f.cursor.incarnation, e.Event.Rev}, sub: e.Event.Sub, inside: true}
			if err := each(e); err != nil {
				return err
			}
		}
	}
	if upTo >= f.cursor.number {
		f.cursor = eventCursor{stamp: stamp{f.cursor.incarnation, upTo}}
	}
	return nil
}

func (f *feed) object(e *wirepb.WatchEvent) jsonform.Object {
	return jsonform.Watched(e.Event, e.Entry, e.Mark, f.filter.IncludeValues, e.ValueGone)
}

// page reads up to limit events, and waits if there is none yet. It leaves the cursor after them.
func (f *feed) page(limit int, wait time.Duration) (events []jsonform.Object, more bool, err error) {
	ctx, cancel := context.WithCancel(f.q.ctx)
	defer cancel()
	if wait > 0 {
		defer time.AfterFunc(wait, cancel).Stop()
	}
	var size int
	var last eventCursor
	var caughtUp bool
	err = f.watch(ctx, f.request(), func(m *wirepb.WatchResponse) error {
		err := f.advance(ctx, m, func(e *wirepb.WatchEvent) error {
			more = len(events) == limit || size >= maxEventPageBytes
			if more {
				f.cursor = last // advance has already moved the cursor past e, which belongs to the next page
				return errEnough
			}
			events = append(events, f.object(e))
			size += len(e.Entry.GetValue())
			last = f.cursor
			return nil
		})
		caughtUp = caughtUp || m.GetBookmark() != nil // a watch sends its first bookmark after all the old events
		hasAnswer := wait == 0 || len(events) > 0
		if err == nil && caughtUp && hasAnswer {
			return errEnough
		}
		return err
	})
	timedOut := err != nil && ctx.Err() != nil && f.q.ctx.Err() == nil // the timer has cancelled ctx, and the request goes on
	switch {
	case !timedOut:
		return events, more, err
	case len(events) > 0:
		return events, true, nil
	}
	// The time is up. Only a node that still reaches a majority can say that nothing has happened.
	if err := f.catchUp("cursor"); err != nil {
		return nil, false, err
	}
	return f.page(limit, 0)
}

// waitTime returns the wait that a request asks for.
func waitTime(ms *millis, byDefault time.Duration) (time.Duration, error) {
	if ms == nil {
		return byDefault, nil
	}
	if ms.duration() > client.MaxWait {
		return 0, badRequest("wait_ms", "wait less, and ask again", "wait_ms is %d, but at most %d is allowed", *ms, client.MaxWait.Milliseconds())
	}
	return ms.duration(), nil
}
