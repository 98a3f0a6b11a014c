package transcript

import (
	"fmt"
	"math"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Quorum is what it takes for a topic to be carried (SPEC TR-42).
type Quorum struct {
	Threshold     uint64  // supporters
	Window        uint64  // how many messages before the newest one count
	Ungrounded    bool    // a support counts without a citation
	Evidential    bool    // a support counts only if its citations lead to evidence
	RefutationCap *uint64 // from so many refuters on nothing carries a topic; nil: no number does
}

// WholeRoom is the Window in which all messages of a Room count. The age above it marks what a Room has only as context.
const WholeRoom = math.MaxUint64 - 1

// DefaultQuorum is two supporters with grounds among the last 30 messages.
func DefaultQuorum() Quorum { return Quorum{Threshold: 2, Window: 30} }

// Check refuses a policy under which nothing could be decided, naming the field.
func (q Quorum) Check() *boardpb.Result {
	if q.RefutationCap != nil && *q.RefutationCap == 0 {
		return zero("refutation_cap")
	}
	if r := atLeastOne("threshold", q.Threshold); r != nil || q.Window == WholeRoom {
		return r
	}
	return checkWindow(q.Window)
}

func checkWindow(window uint64) *boardpb.Result {
	if window > scanLimit {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "window", Got: window, Limit: scanLimit,
			Message: fmt.Sprintf("window: %d messages, at most %d are looked at", window, scanLimit), Hint: "ask for fewer"}
	}
	return atLeastOne("window", window)
}

func atLeastOne(field string, n uint64) *boardpb.Result {
	if n == 0 {
		return zero(field)
	}
	return nil
}

func zero(field string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": 0 would decide nothing", Hint: "name 1 or more, or leave it out"}
}

func firstRefused(results ...*boardpb.Result) *boardpb.Result {
	for _, r := range results {
		if r != nil {
			return r
		}
	}
	return nil
}

// Standing is how a topic stands.
type Standing struct {
	Topic      string
	Supporters []string // in the order of their first support
	Weight     uint64   // of all they said for it, in thousandths
	RefutedBy  []string
	Carried    bool
}

// Standings are the topics that somebody spoke for, the first one first (SPEC TR-44).
func Standings(said []Said, q Quorum) ([]Standing, *boardpb.Result) {
	live, r := stillStands(said, q.Window)
	if r = firstRefused(q.Check(), r); r != nil {
		return nil, r
	}
	return standings(live, q), nil
}

// seat is an agent on a topic.
type seat struct{ agent, topic string }

func standings(live []Said, q Quorum) (all []Standing) {
	refuted, silenced, sound := map[seat]bool{}, silencedBy(live, q), leadingToEvidence(live)
	for _, s := range live {
		if s.Agent && s.Trace.Kind == refute && len(s.grounds) > 0 {
			refuted[seat{s.Author, s.Trace.Topic}] = true
		}
	}
	places, supports, refutes := map[string]int{}, map[seat]bool{}, map[seat]bool{}
	for _, s := range live {
		who := seat{s.Author, s.Trace.Topic}
		if !s.advocates() || refuted[who] || !s.carriesWeight(q, sound) {
			continue
		}
		i, known := places[who.topic]
		if !known {
			i, all = len(all), append(all, Standing{Topic: who.topic})
			places[who.topic] = i
		}
		if silenced[who] {
			continue
		}
		all[i].Weight += importance(s.Trace.Kind)
		if !supports[who] {
			supports[who], all[i].Supporters = true, append(all[i].Supporters, s.Author)
		}
	}
	for _, s := range live {
		who := seat{s.Author, s.Trace.Topic}
		if i, known := places[who.topic]; known && refuted[who] && !refutes[who] {
			refutes[who], all[i].RefutedBy = true, append(all[i].RefutedBy, s.Author)
		}
	}
	for i, s := range all {
		capped := q.RefutationCap != nil && uint64(len(s.RefutedBy)) >= *q.RefutationCap
		all[i].Carried = !capped && uint64(len(s.Supporters)) >= q.Threshold
	}
	return all
}

// carriesWeight tells whether what speaks for a topic has the grounds that a policy wants. Who
// proposes something needs none.
func (s Said) carriesWeight(q Quorum, sound map[uint64]bool) bool {
	switch {
	case s.Trace.Kind == propose:
		return true
	case q.Evidential:
		return slices.ContainsFunc(s.grounds, func(n uint64) bool { return sound[n] })
	}
	return q.Ungrounded || len(s.grounds) > 0
}

// leadingToEvidence are the messages that hold evidence, or cite one that does, directly or through
// others (SPEC TR-46). What they are about does not matter. A message outside the window, and a
// digest, has no traces here and leads nowhere.
func leadingToEvidence(live []Said) map[uint64]bool {
	sound, citing := map[uint64]bool{}, map[uint64][]uint64{}
	var next []uint64
	for _, s := range live {
		if s.Trace.Kind == evidence {
			next = append(next, s.Sequence)
		}
		for _, n := range s.grounds {
			citing[n] = append(citing[n], s.Sequence)
		}
	}
	for len(next) > 0 {
		n := next[len(next)-1]
		next = next[:len(next)-1]
		if !sound[n] {
			sound[n] = true
			next = append(next, citing[n]...)
		}
	}
	return sound
}

// silencedBy are the agents whose word for a topic an objection took away: it was aimed at a message
// in which they spoke for it.
func silencedBy(live []Said, q Quorum) map[seat]bool {
	advocacy, knows := map[uint64][]Said{}, map[string]bool{}
	for _, s := range live {
		if s.advocates() {
			advocacy[s.Sequence] = append(advocacy[s.Sequence], s)
		}
		knows[s.Author] = knows[s.Author] || s.Trace.Kind == evidence
	}
	silenced := map[seat]bool{}
	for _, o := range live {
		grounded := len(o.grounds) > 0 || q.Ungrounded && !q.Evidential
		if !o.Agent || o.Trace.Kind != object || !grounded || q.Evidential && !knows[o.Author] {
			continue
		}
		for _, s := range advocacy[o.Trace.Target] {
			if s.Author != o.Author {
				silenced[seat{s.Author, s.Trace.Topic}] = true
			}
		}
	}
	return silenced
}

// Consensus is what a room has come to.
type Consensus uint8

// A room deliberates, agrees on one topic, or carries several.
const (
	Deliberating Consensus = iota
	Agreed
	Deadlocked
)

// Decide tells what standings come to, and the topics that are carried (SPEC TR-45).
func Decide(all []Standing) (Consensus, []string) {
	var carried []string
	for _, s := range all {
		if s.Carried {
			carried = append(carried, s.Topic)
		}
	}
	return Consensus(min(len(carried), int(Deadlocked))), carried
}
