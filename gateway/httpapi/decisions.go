package httpapi

import (
	"raftboard/client/jsonform"
	wirepb "raftboard/transport/pb"
)

func decisionRoutes() group {
	return group{name: "decisions", about: "What follows from the proposals, supports and objections on a desk.", routes: []route{
		{method: "GET", path: onTranscript + "/standings", id: "getStandings", summary: "Show the support for each topic",
			handler: handle(getStandings), answer: "rev:int at:int consensus carried:[string] standings:[Standing] uncounted_through?:int"},
		{method: "GET", path: onTranscript + "/directory", id: "getDirectory", summary: "Show who knows about which topic",
			handler: handle(getDirectory), answer: "rev:int at:int correlation:number rows:[Expert]"},
		{method: "GET", path: onTranscript + "/bids", id: "getBids", summary: "Show who should speak next",
			handler: handle(getBids), answer: "rev:int at:int next bids:[Bid] outcome? blind?:bool"},
	}, shapes: shapes{
		"Standing": "topic supporters:[string] weight:int refuted_by:[string] carried:bool",
		"Expert":   "topic agent weight:int specialisation:int credibility:int prior:int deferred:bool",
		"Bid":      "agent urge:int reason",
	}}
}

// deliberation selects the messages from which an answer is computed. They are on one desk, which is a
// named channel of the transcript.
type deliberation struct {
	onDesk
	At     uint64  `query:"at" doc:"Answer as of this message. The default is the newest."`
	Window *uint64 `query:"window" doc:"How many earlier messages count. The default is 30, and the most 2,048."`
	readingPast
}

type quorumInput struct {
	deliberation
	Threshold     *uint64 `query:"threshold" doc:"How many supporters carry a topic. The default is 2."`
	Ungrounded    bool    `query:"ungrounded" doc:"Count support that cites nothing."`
	Evidential    bool    `query:"evidential" doc:"Count only support whose citations lead to evidence."`
	RefutationCap *uint64 `query:"refutation_cap" doc:"So many refuters block a topic."`
}

func (in *quorumInput) quorum() *wirepb.Quorum {
	return &wirepb.Quorum{Threshold: in.Threshold, Window: in.Window, Ungrounded: in.Ungrounded, Evidential: in.Evidential, RefutationCap: in.RefutationCap}
}

type declaredExpertise struct {
	Declare []string `query:"declare" doc:"What an agent knows, from 0 to 100, as AGENT#TOPIC=LEVEL. Write # as %23."`
}

func (in declaredExpertise) declared() ([]*wirepb.Declared, error) {
	return parseEach("declare", in.Declare, jsonform.ParseDeclared, "write AGENT#TOPIC=LEVEL, as in declare=scout%23cache=80")
}

// parseEach parses the values of a repeated field.
func parseEach[T any](name string, texts []string, parse func(string) (T, bool), hint string) (all []T, _ error) {
	for _, text := range texts {
		value, ok := parse(text)
		if !ok {
			return nil, badRequest(name, hint, "%s cannot be %.40q", name, text)
		}
		all = append(all, value)
	}
	return all, nil
}

func getStandings(q *request, in *quorumInput) (jsonform.Object, error) {
	got, read, err := q.board.Standings(q.ctx, &wirepb.StandingsQuery{Desk: in.Desk, At: in.At, Quorum: in.quorum()}, q.pastOptions(in.readingPast))
	return jsonform.Standings(read.Rev, got), err
}

func getDirectory(q *request, in *struct {
	deliberation
	declaredExpertise
	HalfLife *uint64 `query:"half_life" doc:"A finding counts half after so many messages. The default is 20."`
}) (_ jsonform.Object, err error) {
	query := &wirepb.DirectoryQuery{Desk: in.Desk, At: in.At, Expertise: &wirepb.Expertise{Window: in.Window, HalfLife: in.HalfLife}}
	if query.Declared, err = in.declared(); err != nil {
		return nil, err
	}
	got, read, err := q.board.Directory(q.ctx, query, q.pastOptions(in.readingPast))
	return jsonform.Directory(read.Rev, got), err
}

func getBids(q *request, in *struct {
	quorumInput
	declaredExpertise
	Members   []string `query:"member" doc:"Who may speak, as AGENT or AGENT=URGE, in the order that breaks ties. The default is who spoke lately."`
	Directory bool     `query:"directory" doc:"Favour the agent who knows most about a contested topic."`
	Since     *uint64  `query:"since" doc:"Drive a deliberation that began after this message."`
	Turns     *uint64  `query:"turns" doc:"So many messages end that deliberation. The default is 12."`
	DeferCap  *uint64  `query:"defer_cap" doc:"Defers stop deciding a topic once there are so many."`
}) (_ jsonform.Object, err error) {
	query := &wirepb.BidsQuery{Desk: in.Desk, At: in.At, Quorum: in.quorum(), DeferCap: in.DeferCap}
	if query.Declared, err = in.declared(); err != nil {
		return nil, err
	}
	if query.Members, err = parseEach("member", in.Members, jsonform.ParseSpeaker, "write AGENT or AGENT=URGE, as in member=scout=2000"); err != nil {
		return nil, err
	}
	if in.Directory {
		query.Expertise = &wirepb.Expertise{}
	}
	if in.Since != nil {
		query.Episode = &wirepb.Episode{After: *in.Since, Turns: in.Turns}
	} else if in.Turns != nil {
		return nil, badRequest("turns", "add ?since= with the message after which the deliberation began", "turns needs since")
	}
	got, read, err := q.board.Bids(q.ctx, query, q.pastOptions(in.readingPast))
	return jsonform.Bids(read.Rev, got, in.Since != nil), err
}
