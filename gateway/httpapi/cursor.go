package httpapi

import (
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A stamp is a version or revision together with the board's incarnation, an id that changes when the board is
// restored. A stamp is written INCARNATION-NUMBER, or as the number alone, since the default board has no incarnation
// before its first write.
type stamp struct {
	incarnation string
	number      uint64
}

func (s stamp) String() string {
	if s.incarnation == "" {
		return strconv.FormatUint(s.number, 10)
	}
	return s.incarnation + "-" + strconv.FormatUint(s.number, 10)
}

func parseStamp(text string) (stamp, bool) {
	i := strings.LastIndexByte(text, '-')
	incarnation := text[:max(i, 0)] // empty if there is no dash
	isHexAndDashes := strings.TrimLeft(incarnation, "0123456789abcdef-") == ""
	if i == 0 || len(incarnation) > 64 || !isHexAndDashes {
		return stamp{}, false
	}
	number, err := strconv.ParseUint(text[i+1:], 10, 63)
	return stamp{incarnation, number}, err == nil
}

// An eventCursor is a place in the feed: after a whole revision (STAMP), or after one of its events
// (STAMP.SUB).
type eventCursor struct {
	stamp
	sub    uint32 // the event's number within the revision
	inside bool   // the place is after the event sub, and not after the whole revision
}

func (c eventCursor) String() string {
	if !c.inside {
		return c.stamp.String()
	}
	return c.stamp.String() + "." + strconv.FormatUint(uint64(c.sub), 10)
}

func parseEventCursor(text string) (eventCursor, bool) {
	text, digits, inside := strings.Cut(text, ".")
	rev, ok := parseStamp(text)
	sub, err := strconv.ParseUint(digits, 10, 32)
	validSub := err == nil && rev.number > 0
	return eventCursor{rev, uint32(sub), inside}, ok && (!inside || validSub)
}

// nextRev is the first revision that may hold an event after the cursor.
func (c eventCursor) nextRev() uint64 {
	if c.inside {
		return c.number
	}
	return c.number + 1
}

// passed reports whether the event lies before the cursor.
func (c eventCursor) passed(e *boardpb.Event) bool {
	return e.Rev < c.nextRev() || e.Rev == c.number && e.Sub <= c.sub
}

// A pageCursor continues a listing after a key, at the revision of its first page (STAMP:KEY).
type pageCursor struct {
	stamp
	after string
}

func (c pageCursor) String() string { return c.stamp.String() + ":" + c.after }

func parsePageCursor(text string) (pageCursor, bool) {
	text, after, _ := strings.Cut(text, ":")
	rev, ok := parseStamp(text)
	return pageCursor{rev, after}, ok && rev.number > 0 && after != ""
}

func badCursor(name, text string) error {
	return badRequest(name, "copy it unchanged from an earlier answer of this route", "`%.80s` is not a cursor", text)
}

// bind ties the request to an incarnation. A board with another incarnation then refuses the request's
// calls with CODE_RESET. An empty incarnation changes nothing.
func (q *request) bind(incarnation string) error {
	switch bound := q.board.Incarnation(); {
	case incarnation == "" || incarnation == bound:
	case bound == "":
		q.board = q.caller.Client.BoardOf(q.board.Name(), incarnation)
	default:
		return refuse(&boardpb.Result{Code: boardpb.Code_CODE_RESET, Message: "the request names two incarnations of the board",
			Hint: "drop the cursors, ETags and leases from before the board was replaced, and read it again"})
	}
	return nil
}
