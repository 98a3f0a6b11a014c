package transport_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// together is a stream of watches that go on together, and what each was told.
type together struct {
	t      *testing.T
	stream wirepb.Board_WatchesClient
	sent   int // messages with events
	events map[uint32][]*wirepb.WatchEvent
	cuts   map[uint32]*boardpb.Result
}

func openTogether(w caller) *together {
	w.t.Helper()
	stream, err := w.board.Watches(w.ctx)
	if err != nil {
		w.t.Fatal(err)
	}
	return &together{t: w.t, stream: stream, events: map[uint32][]*wirepb.WatchEvent{}, cuts: map[uint32]*boardpb.Result{}}
}

func (s *together) join(id uint32, request *wirepb.WatchRequest) {
	s.t.Helper()
	if err := s.stream.Send(&wirepb.WatchesRequest{Id: id, Watch: request}); err != nil {
		s.t.Fatal(err)
	}
}

// until reads messages until that holds.
func (s *together) until(holds func() bool) {
	s.t.Helper()
	for !holds() {
		m, err := s.stream.Recv()
		if err != nil {
			s.t.Fatal(err)
		}
		if m.Message.GetEvents() != nil {
			s.sent++
		}
		for _, id := range m.Ids {
			s.events[id] = append(s.events[id], m.Message.GetEvents().GetEvents()...)
			if cut := m.Message.GetCut(); cut != nil {
				s.cuts[id] = cut
			}
		}
	}
}

func TestWatchesThatAskForTheSameAreToldOnceWhereverTheyBegan(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		w := as(t, c, "w1", c.Follower())
		var revs []uint64
		write := func(n int) {
			for range n {
				revs = append(revs, w.ok(add("facts/x", "1")).Rev)
			}
		}
		write(10)
		s := openTogether(w)
		s.join(1, fromRev(revs[9]+1, "facts/*"))
		s.join(2, fromRev(revs[4], "facts/*")) // it knows four
		s.join(3, fromRev(revs[9]+1, "draft"))
		s.until(func() bool { return len(s.events[2]) == 6 })
		s.sent = 0
		write(1)
		s.until(func() bool { return len(s.events[1]) == 1 && len(s.events[2]) == 7 })
		if s.sent != 1 {
			t.Errorf("one event of two watches that ask for the same came in %d messages", s.sent)
		}
		s.join(1, nil)
		time.Sleep(time.Second)
		write(1)
		s.join(4, fromRev(revs[0], "facts/*"))
		s.until(func() bool { return len(s.events[2]) == 8 && len(s.events[4]) == 12 })
		versions(t, s.events[1], 11)
		versions(t, s.events[2], 5)
		versions(t, s.events[4], 1)
		if len(s.events[1]) != 1 || len(s.events[3]) != 0 {
			t.Errorf("who left was told %d events, who asks for another key %d", len(s.events[1]), len(s.events[3]))
		}
	})
}

func TestAWatchThatIsCutOffEndsNoOtherOfItsStream(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Limits.Watchers = 5 }})
		w := as(t, c, "w1", 0)
		var last uint64
		for range 20 {
			last = w.ok(add("facts/x", "1")).Rev
		}
		as(t, c, "op", 0).ok(&boardpb.Command{IdempotencyKey: "k", Op: &boardpb.Command_BoardCompact{
			BoardCompact: &boardpb.BoardCompact{Name: "default", BeforeRev: last}}})
		w.ok(&boardpb.Command{IdempotencyKey: "b", Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: "other"}}})
		s := openTogether(w)
		other := &wirepb.WatchRequest{Board: "other", Patterns: []string{"**"}, Start: &wirepb.WatchRequest_FromRev{FromRev: 1}}
		s.join(1, fromRev(last+1, "facts/*"))
		s.join(2, fromRev(1, "facts/*"))
		s.join(3, fromRev(last+1, "facts/?"))
		s.join(4, fromRev(last+1))
		s.join(5, other)
		s.until(func() bool { return len(s.cuts) == 3 })
		for id, want := range map[uint32]boardpb.Code{2: boardpb.Code_CODE_COMPACTED, 3: boardpb.Code_CODE_BAD_REQUEST, 4: boardpb.Code_CODE_BAD_REQUEST} {
			if got := s.cuts[id]; got.GetCode() != want {
				t.Errorf("watch %d: %v, want %v", id, got, want)
			}
		}
		as(t, c, "op", 0).ok(&boardpb.Command{IdempotencyKey: "d", Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "other"}}})
		s.until(func() bool { return s.cuts[5] != nil })
		for id := uint32(6); id < 10; id++ { // with the first there are five
			s.join(id, fromRev(last+1, "facts/*"))
		}
		s.join(10, fromRev(last+1, "facts/*"))
		s.until(func() bool { return s.cuts[10] != nil })
		if s.cuts[10].Code != boardpb.Code_CODE_LIMIT_REQUESTS || s.cuts[10].Limit != 5 {
			t.Errorf("the sixth: %v", s.cuts[10])
		}
		w.ok(add("facts/x", "1"))
		s.until(func() bool { return len(s.events[1])+len(s.events[6])+len(s.events[9]) == 3 })
		s.join(1, fromRev(last+1, "draft")) // two with one number: nobody could tell them apart
		if _, err := s.stream.Recv(); detail(t, err).Field != "id" {
			t.Errorf("a number that another has: %v", err)
		}
		time.Sleep(time.Second)
		if n := watchersAt(w, c, 0); n != 0 {
			t.Errorf("%d watchers are left of a stream that ended", n)
		}
	})
}

func TestWatchesOfOneStreamEachSeeEveryVersionOnceWhileTheyComeAndGo(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		w, writer := as(t, c, "w1", c.Follower()), as(t, c, "w2", c.Leader())
		s := openTogether(w)
		const writes = 300
		done := make(chan bool)
		go func() {
			defer close(done)
			for n := range writes {
				if r := writer.apply(add(fmt.Sprintf("facts/%d", n%3), "1")); r.Outcome != boardpb.Outcome_OUTCOME_OK {
					t.Error(r)
				}
				time.Sleep(time.Millisecond)
			}
		}()
		ids := []uint32{}
		for id := uint32(1); id <= 60; id++ {
			s.join(id, fromRev(1, fmt.Sprintf("facts/%d", id%3)))
			ids = append(ids, id)
			time.Sleep(4 * time.Millisecond)
			if id%5 == 0 {
				s.join(id, nil)
				ids = slices.DeleteFunc(ids, func(one uint32) bool { return one == id })
			}
		}
		<-done
		s.until(func() bool {
			return !slices.ContainsFunc(ids, func(id uint32) bool { return len(s.events[id]) < writes/3 })
		})
		for id := uint32(1); id <= 60; id++ {
			versions(t, s.events[id], 1)
		}
	})
}

func TestAWatchWhoseServingPanicsIsToldAndTheOthersGoOn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
			cfg.Hooks.AfterRead = func(_ context.Context, e *transport.Exchange) error {
				if e.Operation == "watch" {
					panic("a hook that panics")
				}
				return nil
			}
		}})
		w := as(t, c, "w1", 0)
		s := openTogether(w)
		shown := fromRev(1, "facts/*")
		shown.IncludeValues = true
		s.join(1, shown)
		s.join(2, fromRev(1, "facts/*"))
		for range 3 {
			w.ok(add("facts/x", "1"))
		}
		s.until(func() bool { return s.cuts[1] != nil && len(s.events[2]) == 3 })
		if s.cuts[1].Code != boardpb.Code_CODE_INTERNAL {
			t.Errorf("got %v", s.cuts[1])
		}
	})
}

func TestAWatchWithALongWayToGoHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		w := as(t, c, "w1", 0)
		large, last := `"`+strings.Repeat("x", 32<<10)+`"`, uint64(0)
		const before = 200
		for range before {
			last = w.ok(add("facts/x", large)).Rev
		}
		s := openTogether(w)
		for id, from := range []uint64{last + 1, 1} {
			request := fromRev(from, "facts/*")
			request.IncludeValues = true
			s.join(uint32(id), request)
		}
		s.until(func() bool { return len(s.events[1]) > 0 })
		w.ok(add("facts/x", "1"))
		s.until(func() bool { return len(s.events[0]) == 1 })
		if n := len(s.events[1]); n >= before {
			t.Errorf("the one that had caught up was told after %d events of the other", n)
		}
		s.until(func() bool { return len(s.events[1]) == before+1 })
		versions(t, s.events[1], 1)
	})
}
