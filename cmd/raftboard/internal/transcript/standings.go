package transcript

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

// This file has the commands that evaluate a discussion: standings counts the support for each topic, directory shows
// who knows about it, and bids suggests the next speaker.

// optional is a numeric flag that stays nil unless it is given, because the board treats 0 and an absent value differently.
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
	fs.Var(optional{&q.Threshold}, "threshold", "how many supporters carry a topic (default 2)")
	fs.Var(optional{&q.Window}, "window", "count this many messages before the newest, up to 2048 (default 30)")
	fs.BoolVar(&q.Ungrounded, "ungrounded", false, "also count support that cites nothing")
	fs.BoolVar(&q.Evidential, "evidential", false, "count support only if its citations lead to evidence")
	fs.Var(optional{&q.RefutationCap}, "refutation-cap", "never carry a topic that this many agents refute (default: no cap)")
}

func (a *app) standingsCommand() *cobra.Command {
	var atRev uint64
	q := &wirepb.StandingsQuery{Quorum: &wirepb.Quorum{}}
	c := cli.Leaf(cli.Verb{Use: "standings", Short: "Show which proposals have enough support",
		Long: `A topic is carried when enough agents propose or support it. A !support counts only if it cites a
message as grounds, with ^N. An !object >N with grounds cancels the support of message N.`,
		Example: `raftboard transcript post '!propose #cache add a cache' --as ann
raftboard transcript post '!support #cache ^1 it halves the load' --as bob
raftboard transcript standings`,
		Args: cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			got, read, err := b.Standings(ctx, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Empty: "nobody spoke for a topic in the latest messages",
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
			if last := got.GetUncountedThrough(); last > 0 {
				a.console.WarnOfLoss("note: votes up to message %d are not counted; unless they are archived, a larger --window counts them", last)
			}
			return a.console.Out.Print(view)
		})})
	c.Flags().Uint64Var(&q.At, "at", 0, "answer as of this message (default: the newest)")
	quorumFlags(c.Flags(), q.Quorum)
	deskFlag(c, &q.Desk)
	a.g.AtRevFlag(c, &atRev)
	return c
}

// declaredFlag reads "AGENT#TOPIC=LEVEL".
func declaredFlag(fs *pflag.FlagSet, texts *[]string) {
	fs.StringArrayVar(texts, "declare", nil, "declare what an agent knows, as AGENT#TOPIC=0..100; repeatable")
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
	c := cli.Leaf(cli.Verb{Use: "directory", Short: "Show who knows about which topic",
		Long:    `It weighs each agent's findings, and how much others built on them.`,
		Example: `raftboard transcript directory --declare 'scout#cache=80'`,
		Args:    cobra.NoArgs,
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
	c.Flags().Uint64Var(&q.At, "at", 0, "answer as of this message (default: the newest)")
	c.Flags().Var(optional{&q.Expertise.Window}, "window", "count this many messages before the newest, up to 2048 (default 30)")
	c.Flags().Var(optional{&q.Expertise.HalfLife}, "half-life", "halve a finding's weight after this many messages (default 20)")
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
	c := cli.Leaf(cli.Verb{Use: "bids", Short: "Suggest who should speak next, and why",
		Long: `Each member gets a score, called its urge, for being addressed, dissenting, knowing the contested
topic, having been quiet, or having something to answer.

With --since, a host runs a deliberation turn by turn. The outcome is speak, converged, deadlocked,
exhausted or idle. It converges once one topic is carried and someone posts !commit. In the first
round, do not show members what the others said. A member with nothing to say posts
!defer #TOPIC.`,
		Example: `raftboard transcript post "The cache is slow." --as scout
raftboard transcript bids --since 1 --member scout --member lead`,
		Args: cobra.NoArgs,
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
	c.Flags().Uint64Var(&q.At, "at", 0, "answer as of this message (default: the newest)")
	c.Flags().StringArrayVar(&members, "member", nil,
		"let NAME speak, or with NAME=N only from a score of N; repeatable, and the first wins ties (default: recent speakers)")
	c.Flags().BoolVar(&expertise, "directory", false, "favor the agent who knows most about the contested topic")
	c.Flags().Var(optional{&since}, "since", "run a deliberation that began after this message")
	c.Flags().Var(optional{&turns}, "turns", "with --since, end after this many messages from members (default 12)")
	c.Flags().Var(optional{&q.DeferCap}, "defer-cap", "stop letting !defer choose the contested topic after this many defers (default: no cap)")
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
