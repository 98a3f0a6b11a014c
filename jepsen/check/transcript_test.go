//go:build medium || long

package check_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

// talk is a run in which alice, bob and carl speak on one desk, one after the other.
type talk struct {
	*traceOf
	h    *history.History
	said []string
	rev  uint64
}

func (s *talk) record(who string, kind history.Kind, args history.Args, r history.Result) *history.Op {
	id := uint64(len(s.h.Ops) + 1)
	args.Place, r.Answer, r.Rev = "lab", "ok", s.rev
	s.h.Ops = append(s.h.Ops, history.Op{ID: id, Client: who, Kind: kind, Began: 2 * id, Ended: 2*id + 1, Outcome: history.OK, Args: args, Result: r})
	return &s.h.Ops[id-1]
}

func (s *talk) apply(op *history.Op, c *boardpb.Command, version uint64) {
	c.CallId = op.CallID()
	s.do(op.Client, op.ID, c, ok(s.rev, version))
}

// say posts the next message; it is answered with number n.
func (s *talk) say(who, text string, parent, n uint64) {
	s.rev++
	s.said = append(s.said, history.Said(who, parent, text))
	post := &boardpb.Post{Desk: "lab", Content: text, Under: &boardpb.Post_Parent{Parent: parent}}
	s.apply(s.record(who, history.Say, history.Args{Value: text, Message: parent}, history.Result{Version: n}),
		&boardpb.Command{Op: &boardpb.Command_Post{Post: post}}, n)
}

// rows are messages by their numbers.
func (s *talk) rows(numbers ...uint64) []history.Seen {
	seen := history.Seen{Key: "lab", Versions: numbers}
	for _, n := range numbers {
		seen.Items = append(seen.Items, s.said[n-1])
	}
	return []history.Seen{seen}
}

func (s *talk) read(most, before uint64, shown ...uint64) *history.Op {
	return s.record("carl", history.Project, history.Args{Limit: most, Message: before}, history.Result{Seen: s.rows(shown...)})
}

func (s *talk) delta(upTo uint64, shown ...uint64) *history.Op {
	return s.record("carl", history.Delta, history.Args{}, history.Result{Seen: s.rows(shown...), Value: fmt.Sprintf("lab@%d#0", upTo)})
}

func (s *talk) accept(token string) {
	s.rev++
	s.apply(s.record("carl", history.CommitDelta, history.Args{Value: token}, history.Result{Version: s.rev}),
		&boardpb.Command{Op: &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: token}}}, s.rev)
}

func (s *talk) stands(at, newest uint64, all ...history.Standing) *history.Op {
	return s.record("carl", history.Standings, history.Args{Message: at}, history.Result{Version: newest, Standings: all})
}

func newTalk() *talk {
	s := &talk{traceOf: newTrace(), h: &history.History{Run: history.Run{Board: theBoard}}}
	s.say("alice", "!propose #x a.1", 0, 1)
	s.say("bob", "!support #x ^1 b.1", 1, 2)
	s.accept("lab@1#0")
	s.say("carl", "!support #x c.1", 1, 3)
	s.read(2, 0, 2, 3)
	s.read(9, 3, 1, 2)
	s.delta(3, 2)
	s.stands(0, 3, history.Standing{Topic: "x", Supporters: []string{"alice", "bob"}, Weight: 1400, Carried: true})
	s.say("alice", "!supersede ^1 a.2", 0, 4)
	s.stands(0, 4)
	s.stands(2, 2, history.Standing{Topic: "x", Supporters: []string{"alice", "bob"}, Weight: 1400, Carried: true})
	return s
}

func TestTheTranscriptCheckerJudgesHandWrittenHistories(t *testing.T) {
	for _, c := range []struct {
		name, want string
		spoil      func(s *talk)
	}{
		{"good: three speak, read and follow", "", func(*talk) {}},
		{"good: what is refuted, and what is objected to", "", func(s *talk) {
			s.say("alice", "!propose #y a.3", 0, 5)
			s.say("bob", "!support #y ^5 b.2", 0, 6)
			s.say("carl", "!refute #y ^5 c.2", 0, 7)
			s.say("carl", "!object >6 ^5 c.3", 0, 8)
			s.stands(0, 8, history.Standing{Topic: "y", Supporters: []string{"alice"}, Weight: 900, RefutedBy: []string{"carl"}})
		}},
		{"good: what was taken back grounds nothing when it is old", "", func(s *talk) {
			for n := range uint64(40) {
				s.say("bob", fmt.Sprintf("well: b.%d", 10+n), 0, 5+n)
			}
			s.say("bob", "!support #x ^1 b.3", 0, 45)
			s.stands(0, 45)
		}},
		{"U1: a number is left out", "U1", func(s *talk) { s.say("bob", "well: b.9", 0, 6) }},
		{"U1: an answer to what was not said", "U1", func(s *talk) { s.say("bob", "well: b.9", 7, 5) }},
		{"U2: an acknowledged message is not there, and all nodes agree", "U2", func(s *talk) {
			s.record("bob", history.Say, history.Args{Value: "well: b.9"}, history.Result{Version: 5})
			s.read(9, 0, 1, 2, 3, 4)
		}},
		{"U2: a message is there twice", "U3 U2", func(s *talk) {
			op := s.read(9, 0, 1, 2, 3, 4)
			op.Result.Seen[0].Items, op.Result.Seen[0].Versions = append(op.Result.Seen[0].Items, s.said[0]), []uint64{1, 2, 3, 4, 5}
		}},
		{"U3: a read leaves one out that nobody was told of", "U3", func(s *talk) {
			s.say("bob", "well: b.9", 0, 5)
			s.h.Ops[len(s.h.Ops)-1].Outcome = history.Info
			s.say("bob", "well: b.10", 0, 6)
			s.read(3, 0, 3, 4, 6)
		}},
		{"U3: a read is out of order", "U3", func(s *talk) { s.read(9, 0, 1, 3, 2, 4) }},
		{"U4: what was taken back still counts", "U4", func(s *talk) {
			s.stands(0, 4, history.Standing{Topic: "x", Supporters: []string{"bob"}, Weight: 500})
		}},
		{"U5: a delta shows again what was accepted", "U5", func(s *talk) { s.delta(4, 1, 2, 4) }},
		{"U5: a delta leaves something out", "U5", func(s *talk) { s.delta(4, 4) }},
		{"U5: who accepts it would miss the next message", "U5", func(s *talk) { s.delta(5, 2, 4) }},
		{"U6: a read shows the past, and says so", "U6", func(s *talk) {
			op := s.stands(2, 2, history.Standing{Topic: "x", Supporters: []string{"alice", "bob"}, Weight: 1400, Carried: true})
			op.Result.Rev--
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTalk()
			c.spoil(s)
			fires(t, c.want, check.Transcript(s.h, s.agreed(t)))
		})
	}
}
