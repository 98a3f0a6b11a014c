package transcript

import (
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Episode is a deliberation that a host drives turn by turn (SPEC TR-56): it asks what comes next, lets
// that member speak, and asks again. Nothing of it is stored: it follows from what was said.
type Episode struct {
	After uint64 // the message that it began behind
	Turns uint64 // so many messages of members end it
}

// DefaultTurns end an episode.
const DefaultTurns = 12

// Outcome is what an episode has come to.
type Outcome string

// Of several that hold the first counts.
const (
	Converged Outcome = "converged"  // one topic is carried, and somebody committed to it since the episode began
	Exhausted Outcome = "exhausted"  // its turns are used up
	Speak     Outcome = "speak"      // a member has the floor
	Split     Outcome = "deadlocked" // several topics are carried, and nobody has anything to say
	Idle      Outcome = "idle"       // nobody has anything to say
)

// Step is what comes next in an episode.
type Step struct {
	Outcome Outcome
	Next    string // who speaks
	Blind   bool   // it may not see what was said since the episode began: it speaks for the first time
}

// Heard is how many messages each agent wrote on a desk behind one message and up to another. It answers
// bad_request for a message that was not yet said, and compacted if some of them were archived.
func Heard(b *state.Board, desk string, after, at uint64) ([]Turn, *boardpb.Result) {
	if last := b.LastMessage(); after > last {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "episode/after", Got: after, Limit: last,
			Message: fmt.Sprintf("episode/after: %d, and the newest message is %d", after, last), Hint: "name the message that it began behind"}
	}
	if n := b.LastRemoved(state.DeskOf(desk), after+1, at); n > 0 {
		return nil, reachesArchive(n, "begin the episode later: {with-since $n}", n)
	}
	var room Room
	b.Chat(state.DeskOf(desk), at+1, func(p *boardpb.Posted) bool {
		if p.Message.Sequence <= after {
			return false
		}
		if b.Shows(p) && isAgent(p.Message) {
			room.count(p.Message.Author.GetId())
		}
		return true
	})
	return room.Turns, nil
}

// Next tells what comes next, from what was said, who was heard since the episode began, and who bids
// for the floor. Each member speaks once without having heard the others; then one after the other does,
// the highest bid first.
func (e Episode) Next(said []Said, heard []Turn, f Floor, all []Bid) (Step, *boardpb.Result) {
	if e.Turns == 0 {
		return Step{}, zero("episode/turns")
	}
	live, r := stillStands(said, f.Quorum.Window)
	if r != nil {
		return Step{}, r
	}
	decision, carried := Decide(standings(live, f.Quorum))
	if decision == Agreed && slices.ContainsFunc(live, func(s Said) bool {
		return s.Trace.Kind == commit && s.Agent && s.Sequence > e.After && (s.Trace.Topic == "" || s.Trace.Topic == carried[0])
	}) {
		return Step{Outcome: Converged}, nil
	}
	turns, silent := uint64(0), ""
	for _, m := range f.Members {
		i := slices.IndexFunc(heard, func(t Turn) bool { return t.Agent == m.Agent })
		switch {
		case i >= 0:
			turns += heard[i].Messages
		case silent == "":
			silent = m.Agent
		}
	}
	next := Next(all)
	switch {
	case turns >= e.Turns:
		return Step{Outcome: Exhausted}, nil
	case silent != "":
		return Step{Outcome: Speak, Next: silent, Blind: true}, nil
	case next != nil:
		return Step{Outcome: Speak, Next: next.Agent}, nil
	case decision == Deadlocked:
		return Step{Outcome: Split}, nil
	}
	return Step{Outcome: Idle}, nil
}
