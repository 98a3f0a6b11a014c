package transcript

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

// optional is a number that is only sent if it was given: 0 is not the same as none.
type optional struct{ to **uint64 }

func (o optional) String() string {
	if o.to == nil || *o.to == nil {
		return ""
	}
	return cli.Num(**o.to)
}

func (o optional) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	*o.to = &n
	return err
}

func (optional) Type() string { return "number" }

func quorumFlags(fs *pflag.FlagSet, q *wirepb.Quorum) {
	fs.Var(optional{&q.Threshold}, "threshold", "supporters that carry a topic (default 2)")
	fs.Var(optional{&q.Window}, "window", "messages before the newest one that count (default 30, at most 2048)")
	fs.BoolVar(&q.Ungrounded, "ungrounded", false, "a support counts without a citation")
	fs.BoolVar(&q.Evidential, "evidential", false, "a support counts only if its citations lead to evidence")
	fs.Var(optional{&q.RefutationCap}, "refutation-cap", "from so many refuters on nothing carries a topic")
}

func (a *app) standingsCommand() *cobra.Command {
	var atRev uint64
	q := &wirepb.StandingsQuery{Quorum: &wirepb.Quorum{}}
	c := cli.Leaf(cli.Verb{Use: "standings", Short: "How the topics of a desk stand, and whether the room agrees",
		Long: "Proposals and supports with grounds speak for a topic; a grounded !object >N takes the word of whoever spoke for it in\n" +
			"message N. --at N shows what the room believed then.",
		Examples: [2]string{`raftboard transcript standings --desk ops`, `raftboard transcript standings --at 17 --evidential`},
		Args:     cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			got, read, err := b.Standings(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "nobody spoke for a topic",
				Columns: render.Cols("TOPIC", "SUPPORTERS", "WEIGHT", "REFUTED BY", "STATE")}}
			for _, s := range got.GetStandings() {
				state := "open"
				if s.GetCarried() {
					state = "carried"
				}
				view.Names = append(view.Names, s.GetTopic())
				view.Table.Row(s.GetTopic(), strings.Join(s.GetSupporters(), " "), cli.Num(s.GetWeight()), strings.Join(s.GetRefutedBy(), " "), state)
			}
			decision := exitcode.EnumWord(got.GetConsensus().String(), "CONSENSUS_")
			view.SetList(jsonform.Standings(read.Rev, got), "standings")
			a.console.Warn("%s as of message %d", decision, got.GetAt())
			return a.console.Out.Print(view)
		})})
	c.Flags().Uint64Var(&q.At, "at", 0, "as of this message (default: the newest)")
	quorumFlags(c.Flags(), q.Quorum)
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

// declaredFlag reads "AGENT#TOPIC=LEVEL".
func declaredFlag(fs *pflag.FlagSet, texts *[]string) {
	fs.StringArrayVar(texts, "declare", nil, "what an agent is known to know, from 0 to 100: scout#cache=80; repeatable")
}

func declaredOf(texts []string) (all []*wirepb.Declared, err error) {
	for _, text := range texts {
		d, ok := jsonform.ParseDeclared(text)
		if !ok {
			return nil, exitcode.Usagef("AGENT#TOPIC=LEVEL, as in scout#cache=80", "--declare %q is none", text)
		}
		all = append(all, d)
	}
	return all, nil
}

func (a *app) directoryCommand() *cobra.Command {
	var atRev uint64
	var declared []string
	q := &wirepb.DirectoryQuery{Expertise: &wirepb.Expertise{}}
	c := cli.Leaf(cli.Verb{Use: "directory", Short: "Who knows what, by what they found out and what others built on that",
		Examples: [2]string{`raftboard transcript directory --desk ops`, `raftboard transcript directory --declare scout#cache=80 -o json`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) (err error) {
			if q.Declared, err = declaredOf(declared); err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			got, read, err := b.Directory(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "nobody found anything out",
				Columns: render.Cols("TOPIC", "AGENT", "WEIGHT", "FOUND OUT", "BUILT ON", "DECLARED", "NOTE")}}
			for _, k := range got.GetRows() {
				note := ""
				if k.GetDeferred() {
					note = "leaves it to others"
				}
				view.Names = append(view.Names, k.GetAgent())
				view.Table.Row(k.GetTopic(), k.GetAgent(), cli.Num(k.GetWeight()), cli.Num(k.GetSpecialisation()), cli.Num(k.GetCredibility()), cli.Num(k.GetPrior()), note)
			}
			view.SetList(jsonform.Directory(read.Rev, got), "rows")
			return a.console.Out.Print(view)
		}})
	c.Flags().Uint64Var(&q.At, "at", 0, "as of this message (default: the newest)")
	c.Flags().Var(optional{&q.Expertise.Window}, "window", "messages before the newest one that count (default 30, at most 2048)")
	c.Flags().Var(optional{&q.Expertise.HalfLife}, "half-life", "after so many messages a finding counts half (default 20)")
	declaredFlag(c.Flags(), &declared)
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

func (a *app) bidsCommand() *cobra.Command {
	var atRev uint64
	var expertise bool
	var declared, members []string
	var since, turns *uint64
	q := &wirepb.BidsQuery{Quorum: &wirepb.Quorum{}}
	c := cli.Leaf(cli.Verb{Use: "bids", Short: "Who should speak next, and why",
		Long: "The reasons: addressed by somebody, dissent where several topics are carried, knows most about what is contested (with\n" +
			"--directory), quiet where somebody dominates, or salience: what was said calls for an answer.\n\n" +
			"With --since a host drives a deliberation turn by turn: the outcome is speak, and next has the floor; converged, once one\n" +
			"topic is carried and somebody said !commit to it; deadlocked, exhausted or idle. At first each member speaks blind: do not\n" +
			"show it what was said since. Who has nothing to say says !defer.",
		Examples: [2]string{`raftboard transcript bids --desk ops --directory`, `raftboard transcript bids --since 41 --member scout --member lead=2000`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) (err error) {
			if q.Declared, err = declaredOf(declared); err != nil {
				return err
			}
			if q.Members, err = membersOf(members); err != nil {
				return err
			}
			if expertise {
				q.Expertise = &wirepb.Expertise{}
			}
			switch {
			case since != nil:
				q.Episode = &wirepb.Episode{After: *since, Turns: turns}
			case turns != nil:
				return exitcode.Usagef("--since N --turns M", "--turns is of a deliberation that began behind a message")
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			got, read, err := b.Bids(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "nobody has anything to say",
				Columns: render.Cols("AGENT", "URGE", "REASON", "NEXT")}}
			for _, bid := range got.GetBids() {
				next := ""
				if bid.GetAgent() == got.GetNext() {
					next = "next"
				}
				view.Names = append(view.Names, bid.GetAgent())
				view.Table.Row(bid.GetAgent(), fmt.Sprint(bid.GetUrge()), bid.GetReason(), next)
			}
			view.SetList(jsonform.Bids(read.Rev, got, since != nil), "bids")
			if since != nil {
				a.console.Warn("%s", episodeText(got, *since))
			}
			return a.console.Out.Print(view)
		}})
	c.Flags().Uint64Var(&q.At, "at", 0, "as of this message (default: the newest)")
	c.Flags().StringArrayVar(&members, "member", nil, "who may speak, with the urge it takes: scout=2000; repeatable, in the order that decides ties (default: who spoke lately)")
	c.Flags().BoolVar(&expertise, "directory", false, "who knows most about what is contested is heard")
	c.Flags().Var(optional{&since}, "since", "of a deliberation that began behind this message")
	c.Flags().Var(optional{&turns}, "turns", "with --since: so many messages of members end it (default 12)")
	c.Flags().Var(optional{&q.DeferCap}, "defer-cap", "from so many defers on they decide no topic")
	quorumFlags(c.Flags(), q.Quorum)
	declaredFlag(c.Flags(), &declared)
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

func episodeText(got *wirepb.BidsAnswer, since uint64) string {
	switch {
	case got.GetBlind():
		return fmt.Sprintf("%s: %s, who is not shown what was said behind message %d", got.GetOutcome(), got.GetNext(), since)
	case got.GetNext() != "":
		return got.GetOutcome() + ": " + got.GetNext()
	}
	return got.GetOutcome()
}

func membersOf(texts []string) (all []*wirepb.Member, err error) {
	for _, text := range texts {
		m, ok := jsonform.ParseSpeaker(text)
		if !ok {
			return nil, exitcode.Usagef("AGENT or AGENT=URGE, as in scout=2000", "--member %q is none", text)
		}
		all = append(all, m)
	}
	return all, nil
}
