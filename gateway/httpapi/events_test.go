package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

const (
	acceptStream = "Accept: text/event-stream"
	threeAppends = `{"ops":[{"append":{"key":"facts/a","value":1}},{"append":{"key":"facts/b","value":[
		2]}},{"append":{"key":"facts/c","value":3}}]}`
)

type streamReader struct {
	t      *testing.T
	lines  *bufio.Scanner
	lastID string
}

func (c *session) stream(path string, headers ...string) *streamReader {
	c.t.Helper()
	resp := c.with(acceptStream).open("GET "+path, "", headers...)
	(&reply{Response: resp, t: c.t}).wantHeader("Content-Type", "text/event-stream").wantHeader("X-Accel-Buffering", "no")
	return &streamReader{t: c.t, lines: bufio.NewScanner(resp.Body)}
}

// next returns the data of the next event of a type, and lets only bookmarks and comments come before it.
func (s *streamReader) next(want string) *reply {
	s.t.Helper()
	event, data := "message", ""
	for deadline := time.Now().Add(2 * time.Minute); s.lines.Scan() && time.Now().Before(deadline); {
		switch name, value, _ := strings.Cut(s.lines.Text(), ": "); {
		case name == "id":
			s.lastID = value
		case name == "event":
			event = value
		case name == "data":
			data = value
		case value != "":
			event = "comment" + name
		case event == want:
			return &reply{t: s.t, body: data}
		case data != "" && event != "bookmark":
			s.t.Fatalf("got %s %s, want %s", event, data, want)
		default:
			event, data = "message", ""
		}
	}
	s.t.Fatalf("no %s came: %v", want, s.lines.Err())
	return nil
}

func TestPagesOfEventsHaveNoGapsOrRepeats(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		start := c.call(200, "GET /events", "").want(`{"events":[],"rev":0}`).text("cursor")
		for range 2 {
			c.call(200, "POST /txn", threeAppends)
		}
		for limit := 1; limit <= 7; limit++ {
			var got []string
			for cursor, more := start, true; more; {
				page := c.call(200, fmt.Sprintf("GET /events?kind=append&limit=%d&cursor=%s", limit, cursor), "")
				got, cursor, more = append(got, page.column("events", "key")...), page.text("cursor"), page.get("has_more") == true
			}
			if !slices.Equal(got, slices.Repeat([]string{"facts/a", "facts/b", "facts/c"}, 2)) {
				t.Errorf("limit %d gave %v", limit, got)
			}
		}
	})
}

func TestAStreamResumesInsideARevisionOnAnotherNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		const path = "/events?pattern=facts/*&values&from_rev=1"
		first := c.at(c.Follower())
		s := first.stream(path)
		incarnation := c.call(200, "POST /txn", threeAppends, "Raftboard-Call-Id: call-7").text("incarnation")
		s.next("message").want(`{"key":"facts/a","value":1,"call_id":"call-7"}`)
		if !strings.HasPrefix(s.lastID, incarnation) {
			t.Errorf("the id %s lacks the incarnation %s", s.lastID, incarnation)
		}
		for _, s := range []*streamReader{c.at(c.Leader()).stream(path, "Last-Event-ID: "+s.lastID), s} {
			s.next("message").want(`{"key":"facts/b","value":[2]}`)
			s.next("message").want(`{"key":"facts/c"}`)
		}

		var poll sync.WaitGroup
		poll.Go(func() { first.call(503, "GET /wait", "") })
		time.Sleep(time.Second)
		c.Isolate(first.node)
		s.next("end").want(`{"status":503,"hint":"~Last-Event-ID"}`)
		poll.Wait()
	})
}

func TestAQuietStreamAdvancesAndEndsWithItsBoard(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.createSharedBoard()
		c.call(200, "PUT "+sharedBoard+"/keys/a", "1")
		c.call(200, "HEAD "+sharedBoard+"/events", "", acceptStream)
		s := c.stream(sharedBoard + "/events?pattern=a&snapshot&values")
		if s.next("snapshot").want(`{"key":"a","value":1}`); s.lastID != "" {
			t.Errorf("the id %s would skip the rest of the snapshot", s.lastID)
		}
		s.next("comment")
		rev := c.call(200, "PUT "+sharedBoard+"/keys/b", "1").text("rev")
		s.next("bookmark").want(`{"rev":` + rev + `}`)
		c.createSharedBoard()
		if s.next("reset"); s.lines.Scan() {
			t.Errorf("the stream went on with %q", s.lines.Text())
		}
	})
}

func TestAnUnreadStreamIsCutAndPagesAreBounded(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const items, size = 80, 60_000
		unread := c.open("GET /events?values", "", acceptStream)
		for range items {
			c.call(200, "POST /append/facts/a?text", strings.Repeat("x", size))
		}
		time.Sleep(time.Minute)
		if n, err := io.CopyN(io.Discard, unread.Body, items*size); err == nil {
			t.Errorf("the node kept all %d bytes for the reader", n)
		}
		if page := c.call(200, "GET /events?values", "").want(`{"has_more":true}`); len(page.body) > 1<<20+2*size {
			t.Errorf("a page has %d bytes", len(page.body))
		}
	})
}

func TestLongPollsEndWithAChangeOrATimeout(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		rev := c.call(200, "PUT /keys/draft", "1").text("rev")
		var polls sync.WaitGroup
		var quiet *reply
		var woken atomic.Int32
		polls.Go(func() { quiet = c.call(200, "GET /wait?pattern=plan&wait_ms=5000", "") })
		for path, want := range map[string]string{
			"/wait?values&":                  `{"events":[{"value":2}]}`,
			"/events?kind=set&wait_ms=5000&": `{"events":[{"version":2}]}`,
			"/keys/draft?":                   `{"value":2}`,
			"/keys?prefix=draft&":            `{"keys":[{"version":2}]}`,
		} {
			polls.Go(func() {
				c.call(200, "GET "+path+"after_rev="+rev, "").want(want).want(`{"outcome":"ok"}`)
				woken.Add(1)
			})
		}
		c.call(409, "PUT /keys/draft", "0") // a refused write is no change
		time.Sleep(time.Second)
		head := c.call(200, "PUT /keys/draft?if_version=1", "2").text("rev")
		time.Sleep(time.Second)
		if n := woken.Load(); n != 4 {
			t.Errorf("the change woke %d of 4 polls", n)
		}
		polls.Wait()
		c.call(200, "GET /wait?pattern=typo/*&wait_ms=0", "").want(`{"unmatched":["typo/*"]}`)
		quiet.want(`{"outcome":"timeout","events":[],"rev":` + head + `}`)
		c.call(200, "GET /keys/draft?after_rev="+head, "").want(`{"outcome":"timeout","value":2}`)
	})
}

func TestAStartThatTheBoardDoesNotHaveIsRefused(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for i := range 5 {
			c.call(200, fmt.Sprint("PUT /keys/draft?if_version=", i), "1")
		}
		if _, err := c.Dial("admin").CompactBoard(t.Context(), "default", 4); err != nil {
			t.Fatal(err)
		}
		for _, c := range []*session{c, c.with(acceptStream)} {
			for _, path := range []string{"/events?", "/events?stale&", "/wait?", "/keys/draft?"} {
				c.call(410, "GET "+path+"after_rev=1", "").want(`{"code":"compacted","oldest_rev":4}`)
				c.call(400, "GET "+path+"after_rev=99", "")
				c.call(400, "GET "+path+"after_rev=18446744073709551615", "")
			}
		}
		c.call(200, "GET /events?limit=1", "").want(`{"events":[{"rev":4}]}`)
	})
}
