package query

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	wirepb "raftboard/transport/pb"
)

// This file answers the queries that sum up a discussion in the transcript: the support for each topic, who knows what, and who
// should speak next. Package transcript computes them; this file converts the requests and the answers.

// override replaces a default with the value that the caller has given, if any.
func override(value, named *uint64) {
	if named != nil {
		*value = *named
	}
}

func quorumOf(q *wirepb.Quorum) transcript.Quorum {
	out := transcript.DefaultQuorum()
	if q != nil {
		override(&out.Threshold, q.Threshold)
		override(&out.Window, q.Window)
		out.Ungrounded, out.Evidential, out.RefutationCap = q.Ungrounded, q.Evidential, q.RefutationCap
	}
	return out
}

func expertiseOf(e *wirepb.Expertise) transcript.Expertise {
	out := transcript.DefaultExpertise()
	if e != nil {
		override(&out.Window, e.Window)
		override(&out.HalfLife, e.HalfLife)
		override(&out.Specialisation, e.Specialisation)
		override(&out.Credibility, e.Credibility)
		override(&out.Prior, e.Prior)
		override(&out.Discredit, e.Discredit)
		override(&out.Floor, e.Floor)
	}
	return out
}

func declaredOf(all []*wirepb.Declared) (out []transcript.Declared) {
	for _, d := range all {
		out = append(out, transcript.Declared{Agent: d.Agent, Topic: d.Topic, Level: d.Level})
	}
	return out
}

// votesOfEpisode reads the messages on which the outcome of an episode rests, and returns the policy by which to count them. Unless the
// caller has named a window, they are all since the message after, so that mere talk cannot change the outcome.
func votesOfEpisode(b *state.Board, desk string, at, after uint64, q *wirepb.Quorum) (transcript.Room, transcript.Quorum, *boardpb.Result) {
	policy := quorumOf(q)
	if namesWindow := q != nil && q.Window != nil; namesWindow {
		room, refused := transcript.Listen(b, desk, at, policy.Window)
		return room, policy, refused
	}
	policy.Window = transcript.WholeRoom
	room, refused := transcript.ListenSince(b, desk, at, after)
	return room, policy, refused
}

func standings(b *state.Board, q *wirepb.StandingsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	policy := quorumOf(q.Quorum)
	room, refused := transcript.Listen(b, q.Desk, q.At, policy.Window)
	if refused != nil {
		return refused
	}
	all, refused := transcript.Standings(room.Said, policy)
	if refused != nil {
		return refused
	}
	out := &wirepb.StandingsAnswer{At: room.At, UncountedThrough: transcript.LastUnheard(b, q.Desk, room)}
	for _, s := range all {
		out.Standings = append(out.Standings, &wirepb.Standing{Topic: s.Topic, Supporters: s.Supporters, Weight: s.Weight, RefutedBy: s.RefutedBy, Carried: s.Carried})
	}
	decision, carried := transcript.Decide(all)
	out.Consensus, out.Carried = consensus(decision), carried
	answer.Answer = &wirepb.ReadResponse_Standings{Standings: out}
	return nil
}

func consensus(c transcript.Consensus) wirepb.Consensus {
	switch c {
	case transcript.Agreed:
		return wirepb.Consensus_CONSENSUS_QUORUM
	case transcript.Deadlocked:
		return wirepb.Consensus_CONSENSUS_DEADLOCKED
	}
	return wirepb.Consensus_CONSENSUS_DELIBERATING
}

func directory(b *state.Board, q *wirepb.DirectoryQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	policy := expertiseOf(q.Expertise)
	room, refused := transcript.Listen(b, q.Desk, q.At, policy.Window)
	if refused != nil {
		return refused
	}
	all, refused := transcript.Directory(room.Said, policy, declaredOf(q.Declared))
	if refused != nil {
		return refused
	}
	out := &wirepb.DirectoryAnswer{At: room.At, Correlation: transcript.Correlation(all, room.Turns)}
	for _, k := range all {
		out.Rows = append(out.Rows, &wirepb.Knowledge{Topic: k.Topic, Agent: k.Agent, Weight: k.Weight, Specialisation: k.Specialisation,
			Credibility: k.Credibility, Prior: k.Prior, Deferred: k.Deferred})
	}
	answer.Answer = &wirepb.ReadResponse_Directory{Directory: out}
	return nil
}

func bids(b *state.Board, q *wirepb.BidsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	floor := transcript.DefaultFloor()
	floor.Quorum, floor.Declared, floor.DeferCap = quorumOf(q.Quorum), declaredOf(q.Declared), q.DeferCap
	override(&floor.DominanceCap, q.DominanceCap)
	override(&floor.RepetitionCap, q.RepetitionCap)
	window := floor.Quorum.Window
	if q.Expertise != nil {
		expertise := expertiseOf(q.Expertise)
		floor.Expertise, window = &expertise, max(window, expertise.Window)
	}
	room, refused := transcript.Listen(b, q.Desk, q.At, window)
	if refused != nil {
		return refused
	}
	for _, m := range q.Members {
		floor.Members = append(floor.Members, transcript.Member{Agent: m.Agent, Threshold: m.Threshold})
	}
	if len(q.Members) == 0 {
		for _, turn := range room.Turns {
			floor.Members = append(floor.Members, transcript.Member{Agent: turn.Agent})
		}
	}
	all, refused := transcript.Bids(room.Said, floor)
	if refused != nil {
		return refused
	}
	out := &wirepb.BidsAnswer{At: room.At}
	for _, bid := range all {
		out.Bids = append(out.Bids, &wirepb.Bid{Agent: bid.Agent, Urge: bid.Urge, Reason: string(bid.Reason)})
	}
	if next := transcript.Next(all); next != nil {
		out.Next = next.Agent
	}
	if q.Episode != nil {
		if refused := episode(b, q, room, floor, all, out); refused != nil {
			return refused
		}
	}
	answer.Answer = &wirepb.ReadResponse_Bids{Bids: out}
	return nil
}

// episode adds to out how an episode goes on: its outcome, or who speaks next. An episode is a discussion with a limited number of
// turns, which begins after a given message.
func episode(b *state.Board, q *wirepb.BidsQuery, room transcript.Room, floor transcript.Floor, all []transcript.Bid, out *wirepb.BidsAnswer) *boardpb.Result {
	e := transcript.Episode{After: q.Episode.After, Turns: transcript.DefaultTurns}
	override(&e.Turns, q.Episode.Turns)
	heard, refused := transcript.Heard(b, q.Desk, e.After, room.At)
	if refused != nil {
		return refused
	}
	if room, floor.Quorum, refused = votesOfEpisode(b, q.Desk, q.At, e.After, q.Quorum); refused != nil {
		return refused
	}
	step, refused := e.Next(room.Said, heard, floor, all)
	if refused != nil {
		return refused
	}
	out.Outcome, out.Next, out.Blind = string(step.Outcome), step.Next, step.Blind
	return nil
}
