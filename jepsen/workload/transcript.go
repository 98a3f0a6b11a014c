package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	wirepb "raftboard/transport/pb"
)

// Transcript is W13: speakers argue on two desks. They propose, support, object to, refute and take
// back what was said there, read through any node what it says and how its topics stand, and follow
// conversations by deltas, each through a loop of its own.
type Transcript struct {
	Speakers int
}

const (
	topics     = 4   // of a desk
	mostRows   = 40  // of a read
	knownRows  = 30  // messages that a speaker refers to
	allOfADesk = 512 // the most that one read answers
)

func desks() []string { return []string{"General", "lab"} }

// Name implements Workload.
func (Transcript) Name() string { return "transcript" }

// Watched implements Workload.
func (Transcript) Watched() bool { return false }

// Settings of the board that W13 needs: none.
func (Transcript) Settings() *boardpb.BoardSettings { return &boardpb.BoardSettings{} }

// Run lets the speakers speak until they are to stop or ctx ends. Then each reads what is left.
func (t Transcript) Run(ctx context.Context, e Env) error {
	return e.clients(ctx, "speaker", t.Speakers, func(load context.Context, i int, name string, b *client.Board) {
		s := &speaker{env: e, name: name, b: b, dice: e.dice(i), known: map[string][]uint64{}}
		s.run(load, ctx, e.pace(t.Speakers))
	})
}

// speaker is one client: one operation at a time.
type speaker struct {
	env  Env
	name string
	b    *client.Board
	dice *rand.Rand
	loop *client.Loop
	said int

	known map[string][]uint64 // by desk: messages that it heard of last
}

// run begins operations until load ends, and waits for the last one until hard does.
func (s *speaker) run(load, hard context.Context, pace time.Duration) {
	for rest(load, time.Duration(1+s.dice.Int64N(int64(pace)))) {
		ctx, cancel := context.WithTimeout(hard, patience(s.dice))
		if s.loop = keepOpen(ctx, s.b, s.loop, client.LoopOptions{TTL: loopTTL, Label: s.name}); s.loop != nil {
			s.one(ctx)
		}
		cancel()
	}
	ctx, cancel := context.WithTimeout(hard, callPatience)
	defer cancel()
	for _, desk := range desks() {
		s.read(ctx, desk, 0, allOfADesk)
		s.standings(ctx, desk, 0)
	}
	closeLoop(hard, s.loop)
}

func (s *speaker) one(ctx context.Context) {
	desk := desks()[s.dice.IntN(len(desks()))]
	switch n := s.dice.IntN(100); {
	case n < 50:
		s.say(ctx, desk)
	case n < 65:
		s.read(ctx, desk, s.earlier(desk, 4), uint32(1+s.dice.IntN(mostRows)))
	case n < 80:
		s.standings(ctx, desk, s.earlier(desk, 2))
	default:
		s.follow(ctx, desk)
	}
}

// earlier is a message that the speaker knows, once in so many times, and else 0.
func (s *speaker) earlier(desk string, times int) uint64 {
	if known := s.known[desk]; len(known) > 0 && s.dice.IntN(times) == 0 {
		return known[s.dice.IntN(len(known))]
	}
	return 0
}

func (s *speaker) learn(desk string, messages ...uint64) {
	known := append(s.known[desk], messages...)
	s.known[desk] = known[max(0, len(known)-knownRows):]
}

// say posts a message that nobody else posts, on its own or in answer to another.
func (s *speaker) say(ctx context.Context, desk string) {
	s.said++
	parent := s.earlier(desk, 2)
	op := history.Op{Client: s.name, Kind: history.Say, Args: history.Args{Place: desk, Message: parent,
		Value: fmt.Sprintf("%s %s.%d", s.claim(desk), s.name, s.said)}}
	post := &boardpb.Post{Desk: desk, Content: op.Args.Value, Under: &boardpb.Post_NoParent{NoParent: true}}
	if parent > 0 {
		post.Under = &boardpb.Post_Parent{Parent: parent}
	}
	send := s.b.Say
	if s.dice.IntN(3) > 0 {
		op.Loop, send = s.loop.ID(), s.loop.Say
	}
	res, err := s.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) { return send(ctx, post) })
	if err == nil {
		s.learn(desk, res.Version)
	}
	if errors.Is(err, client.ErrLoopEnded) {
		s.loop = nil
	}
}

// claim begins a message with what it says to the deliberation, if anything.
func (s *speaker) claim(desk string) string {
	topic, cited, target := fmt.Sprintf("#t%d", s.dice.IntN(topics)), "", s.earlier(desk, 1)
	for range s.dice.IntN(3) {
		if n := s.earlier(desk, 1); n > 0 {
			cited += fmt.Sprintf(" ^%d", n)
		}
	}
	switch n := s.dice.IntN(100); {
	case n < 20:
		return "!propose " + topic + cited
	case n < 60:
		return "!support " + topic + cited
	case n < 70 && target > 0:
		return fmt.Sprintf("!object >%d%s", target, cited)
	case n < 78 && cited != "":
		return "!refute " + topic + cited
	case n < 84 && target > 0:
		return fmt.Sprintf("!supersede ^%d", target)
	case n < 90:
		return "!evidence" + cited
	}
	return "nothing to claim:"
}

// read shows the newest messages of a desk before one, through any node.
func (s *speaker) read(ctx context.Context, desk string, before uint64, window uint32) {
	op := history.Op{Kind: history.Project, Args: history.Args{Place: desk, Message: before, Limit: uint64(window)}}
	q := &wirepb.ProjectQuery{Desk: desk, Before: before, Window: &window, Raw: true}
	s.ask(ctx, op, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Project{Project: q}}, func(o *history.Op, resp *wirepb.ReadResponse) {
		o.Result.Seen = []history.Seen{s.rows(desk, resp.GetProject().GetRows())}
	})
}

// rows are messages as a history holds them.
func (s *speaker) rows(desk string, rows []*wirepb.ProjectRow) history.Seen {
	seen := history.Seen{Key: desk}
	for _, row := range rows {
		m := row.GetMessage()
		seen.Items = append(seen.Items, history.Said(m.GetAuthor().GetId(), m.GetParent(), m.GetContent()))
		seen.Versions = append(seen.Versions, m.GetSequence())
	}
	s.learn(desk, seen.Versions...)
	return seen
}

// standings asks how the topics of a desk stand as of a message, or now, through any node.
func (s *speaker) standings(ctx context.Context, desk string, at uint64) {
	op := history.Op{Kind: history.Standings, Args: history.Args{Place: desk, Message: at}}
	q := &wirepb.StandingsQuery{Desk: desk, At: at}
	s.ask(ctx, op, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Standings{Standings: q}}, func(o *history.Op, resp *wirepb.ReadResponse) {
		got := resp.GetStandings()
		o.Result.Version = got.GetAt()
		for _, t := range got.GetStandings() {
			o.Result.Standings = append(o.Result.Standings, history.Standing{Topic: t.Topic, Supporters: t.Supporters, Weight: t.Weight,
				RefutedBy: slices.Sorted(slices.Values(t.RefutedBy)), Carried: t.Carried}) // they come in no order that was promised
		}
	})
}

// ask reads through one node, whoever leads.
func (s *speaker) ask(ctx context.Context, op history.Op, request *wirepb.ReadRequest, shown func(*history.Op, *wirepb.ReadResponse)) {
	node := someNode(s.env, s.dice)
	ctx, cancel := context.WithTimeout(as(ctx, s.name), askTimeout)
	defer cancel()
	op.Client, op.Board, op.Asked = s.name, s.env.Board, s.env.Cluster.Nodes()[node]
	rec := s.env.Log.Begin(op)
	request.Board, request.CallId = s.env.Board, rec.CallID()
	resp, err := s.env.Cluster.Ask(s.name, node).Read(ctx, request)
	s.env.Log.End(rec, func(o *history.Op) {
		look(o, nil, resp.GetRev(), resp.GetNodeId(), nil, err)
		if err == nil {
			shown(o, resp)
		}
	})
}

// follow asks for what the speaker was not yet shown of a desk, and mostly accepts it. A conversation that is new to it begins with a projection.
func (s *speaker) follow(ctx context.Context, desk string) {
	op := history.Op{Client: s.name, Kind: history.Delta, Board: s.env.Board, Args: history.Args{Place: desk}}
	rec := s.env.Log.Begin(op)
	got, at, err := s.b.Delta(client.WithCallID(ctx, rec.CallID()), &wirepb.DeltaQuery{Desk: desk}, client.ReadOptions{})
	again := errors.Is(err, client.ErrNotInitialized) || got.GetReinitialize() != wirepb.Reinitialize_REINITIALIZE_UNSPECIFIED
	s.env.Log.End(rec, func(o *history.Op) {
		look(o, nil, at.Rev, at.NodeID, nil, err)
		if err == nil && !again {
			o.Result.Seen, o.Result.Value = []history.Seen{s.rows(desk, got.GetRows())}, got.GetToken()
		}
		if again {
			o.Result.Answer = "reinitialize"
		}
	})
	token := got.GetToken()
	if again {
		if page, _, err := s.b.Project(ctx, &wirepb.ProjectQuery{Desk: desk}, client.ReadOptions{}); err == nil {
			token = page.GetToken()
		}
	}
	if token == "" || s.dice.IntN(5) == 0 {
		return
	}
	accept := history.Op{Client: s.name, Loop: s.loop.ID(), Kind: history.CommitDelta, Args: history.Args{Value: token}}
	_, err = s.env.call(ctx, accept, func(ctx context.Context) (*boardpb.Result, error) { return s.loop.CommitDelta(ctx, token) })
	if errors.Is(err, client.ErrLoopEnded) {
		s.loop = nil
	}
}
