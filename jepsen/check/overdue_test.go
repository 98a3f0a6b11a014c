//go:build medium || long

package check_test

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

const graceEnd = 10_000

// expiryBehindLoops runs the real state machine. Some loops, and after them a lease, fall due
// during the grace of an election. From the end of the grace on, a tick comes each millisecond.
func expiryBehindLoops(t *testing.T, loops int) (*traceOf, []*boardpb.Event) {
	t.Helper()
	b := newTrace()
	machine := fsm.New(fsm.Options{Trace: func(r fsm.TraceRecord) { b.records = append(b.records, history.Trace(b.node, b.life, r)) }})
	apply := func(at int64, c *boardpb.Command) *boardpb.Result {
		b.index++
		c.Entropy = b.index
		data, err := proto.Marshal(&boardpb.Batch{Format: fsm.Format, Stamp: &boardpb.Stamp{TMs: at, Term: b.term}, Commands: []*boardpb.Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		machine.Apply(&raft.Log{Index: b.index, Term: b.term, Type: raft.LogCommand, Data: data})
		last := b.records[len(b.records)-1]
		if !last.OK() {
			t.Fatalf("%v was answered %v", c, last.Result)
		}
		return last.Result
	}
	worker := &boardpb.Actor{Principal: "a", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
	open := func(ttl int64) string {
		return apply(1, &boardpb.Command{Board: theBoard, Actor: worker, Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: ttl}}}).Loop
	}
	apply(0, &boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: b.node}}})
	for range loops {
		open(1000)
	}
	apply(2, &boardpb.Command{Board: theBoard, Actor: worker, Loop: open(60_000), Seq: 1, Floor: 1,
		Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/i", DurationMs: new(int64(3000))}}})
	for late := range int64(5) {
		apply(graceEnd+late, &boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	}
	events, more, _, refusal := board.Since(machine.View().Board(theBoard), board.Cursor{}, board.EventFilter{Limit: 1000})
	if more || refusal != nil {
		t.Fatalf("the feed is incomplete: more %t, %v", more, refusal)
	}
	return b, events
}

func TestAnExpiryMayBeLateOnlyByTheEntriesThatOtherDeadlinesFill(t *testing.T) {
	for _, c := range []struct {
		loops      int
		late, told int64 // entries after the end of the grace: by the board, and as the watcher hears it
		want       string
	}{
		{loops: 200, late: 0, told: 0},
		{loops: 200, late: 0, told: 1, want: "L3 F3"},
		{loops: 300, late: 1, told: 1},
		{loops: 300, late: 1, told: 2, want: "L3 F3"},
		{loops: 300, late: 1, told: -1, want: "L3 F3"},
	} {
		t.Run(fmt.Sprintf("%d loops, told at %d", c.loops, graceEnd+c.told), func(t *testing.T) {
			b, events := expiryBehindLoops(t, c.loops)
			h := &history.History{Run: history.Run{Board: theBoard}}
			var expiredAt int64
			for _, e := range events {
				if e = proto.CloneOf(e); e.Kind == boardpb.Kind_KIND_LEASE_EXPIRED {
					expiredAt, e.TMs = e.TMs, graceEnd+c.told
				}
				h.Feed = append(h.Feed, history.Told{Watcher: "w", Board: theBoard, Event: e})
			}
			if expiredAt != graceEnd+c.late {
				t.Fatalf("the board recorded the expiry at %d, want %d", expiredAt, graceEnd+c.late)
			}
			order := b.agreed(t)
			windows, found := check.Leases(order)
			fires(t, c.want, append(found, check.Feed(h, order, windows)...))
		})
	}
}
