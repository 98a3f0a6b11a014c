package jsonform

import (
	"strconv"
	"strings"

	wirepb "raftboard/transport/pb"
)

// Standings shows the support for each topic that is discussed on a desk, which is a channel of the transcript.
func Standings(rev uint64, got *wirepb.StandingsAnswer) Object {
	o := Obj("rev", rev, "at", got.GetAt(), "consensus", EnumWord(got.GetConsensus().String(), "CONSENSUS_"),
		"carried", got.GetCarried(), "standings", Each(got.GetStandings(), standingObject))
	o.AddSet("uncounted_through", got.GetUncountedThrough())
	return o
}

func standingObject(s *wirepb.Standing) Object {
	return Obj("topic", s.GetTopic(), "supporters", s.GetSupporters(), "weight", s.GetWeight(),
		"refuted_by", s.GetRefutedBy(), "carried", s.GetCarried())
}

// Directory shows who knows about which topic.
func Directory(rev uint64, got *wirepb.DirectoryAnswer) Object {
	return Obj("rev", rev, "at", got.GetAt(), "correlation", got.GetCorrelation(), "rows", Each(got.GetRows(), expertObject))
}

func expertObject(k *wirepb.Knowledge) Object {
	return Obj("topic", k.GetTopic(), "agent", k.GetAgent(), "weight", k.GetWeight(), "specialisation", k.GetSpecialisation(),
		"credibility", k.GetCredibility(), "prior", k.GetPrior(), "deferred", k.GetDeferred())
}

// Bids shows who should speak next. episode says that the caller asked about an episode: a discussion that began after a given
// message and has a limited number of turns. The answer then has two more members.
func Bids(rev uint64, got *wirepb.BidsAnswer, episode bool) Object {
	o := Obj("rev", rev, "at", got.GetAt(), "next", got.GetNext(), "bids", Each(got.GetBids(), bidObject))
	if episode {
		o = append(o, Obj("outcome", got.GetOutcome(), "blind", got.GetBlind())...)
	}
	return o
}

func bidObject(bid *wirepb.Bid) Object {
	return Obj("agent", bid.GetAgent(), "urge", bid.GetUrge(), "reason", bid.GetReason())
}

// ParseDeclared reads "AGENT#TOPIC=LEVEL".
func ParseDeclared(text string) (*wirepb.Declared, bool) {
	who, level, _ := strings.Cut(text, "=")
	agent, topic, _ := strings.Cut(who, "#")
	n, err := strconv.ParseUint(level, 10, 64)
	return &wirepb.Declared{Agent: agent, Topic: topic, Level: n}, err == nil && agent != "" && topic != ""
}

// ParseSpeaker reads "AGENT" or "AGENT=URGE".
func ParseSpeaker(text string) (*wirepb.Member, bool) {
	agent, threshold, given := strings.Cut(text, "=")
	n, err := strconv.ParseUint(threshold, 10, 64)
	return &wirepb.Member{Agent: agent, Threshold: n}, err == nil || !given
}
