package work

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// defaultLease guesses the lease time that a claim without --ttl will get. The guess only sets the TTL of the claim's loop,
// which is its session on the board. The claim names either a key or a pattern, and the other argument is empty.
func (a *app) defaultLease(ctx context.Context, key, pattern string) time.Duration {
	answer, _ := a.remote.Describe(ctx) // the claim itself reports a failure
	for _, ns := range answer.GetHead().GetSettings().GetNamespaces() {
		if ns.GetLeaseMs() > 0 && (ns.GetPattern() == pattern || keynames.Match(ns.GetPattern(), key+pattern)) {
			return time.Duration(ns.GetLeaseMs()) * time.Millisecond
		}
	}
	return cli.CommonLease
}

func (a *app) loopCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "loop", Short: "Open, renew and close loops, the sessions that hold leases",
		Long: `A loop is one process's session on a board. It holds leases between commands, and ends when it is
closed or stays silent for too long. Commands take it from --loop or RAFTBOARD_LOOP.`,
		Example: `LOOP=$(raftboard loop open -o name)
raftboard claim claims/backup --loop $LOOP
raftboard loop close $LOOP`},
		a.loopOpenCommand(), a.loopKeepaliveCommand(), a.loopCloseCommand())
}

func (a *app) loopOpenCommand() *cobra.Command {
	var ttl time.Duration
	var label, parent, nonce string
	c := cli.Leaf(cli.Verb{Use: "open", Short: "Open a loop and print its id",
		Example: `export RAFTBOARD_LOOP=$(raftboard loop open --ttl 10m -o name)`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if ttl <= 0 {
				return exitcode.Usagef("--ttl 30s", "--ttl %v must be above zero", ttl)
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			l, err := b.OpenLoop(ctx, client.LoopOptions{TTL: ttl, Label: label, Parent: parent, Nonce: nonce, Manual: true})
			if err != nil {
				return cli.Refused(err)
			}
			o := render.From(jsonform.Loop(l.ID(), l.TTL().Milliseconds()))
			return a.console.Out.Print(render.View{Object: o, Names: []string{l.ID()},
				Text: fmt.Sprintf("loop %s  ttl %s", l.ID(), render.Duration(l.TTL().Milliseconds()))})
		}})
	c.Flags().DurationVar(&ttl, "ttl", 30*time.Second, "end the loop after this long without a call")
	c.Flags().StringVar(&label, "label", "", "show this label in the loop's events")
	c.Flags().StringVar(&parent, "parent", "", "the id of the loop that started this one")
	c.Flags().StringVar(&nonce, "nonce", "", "return the live loop that was opened with this nonce, if there is one")
	return c
}

func (a *app) loopKeepaliveCommand() *cobra.Command {
	var every time.Duration
	c := cli.Leaf(cli.Verb{Use: "keepalive [LOOP]", Short: "Renew a loop and all its leases",
		Example: `LOOP=$(raftboard loop open -o name)
raftboard loop keepalive $LOOP`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if every < 0 {
				return exitcode.Usagef("--every 10s", "--every %v must not be negative", every)
			}
			id, err := a.loopOf(args)
			if err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			for {
				r, err := cli.Settled(b.AttachLoop(id).Keepalive(ctx))
				if err != nil {
					return err
				}
				if err := a.loopAlive(r, id); err != nil || every <= 0 {
					return err
				}
				if err := concurrent.Sleep(ctx, every); err != nil {
					return err
				}
			}
		}})
	c.Flags().DurationVar(&every, "every", 0, "keep renewing at this interval until interrupted or refused (default: renew once)")
	return c
}

// loopAlive prints the answer to a keepalive, or returns the board's refusal to renew the loop.
func (a *app) loopAlive(r *boardpb.Result, id string) error {
	for _, s := range r.GetLoops() {
		if s.GetLoop() == id && s.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
			return cli.Refusal(s.GetCode(), "the loop "+id+" can't be renewed", a.console.Hint("{loop-open}"))
		}
	}
	r.Loop = id
	return a.console.PrintResult(r, "renewed loop "+id)
}

func (a *app) loopCloseCommand() *cobra.Command {
	var abandoned bool
	c := cli.Leaf(cli.Verb{Use: "close [LOOP]", Short: "End a loop and free what it holds",
		Example: `LOOP=$(raftboard loop open -o name)
raftboard loop close $LOOP`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			id, err := a.loopOf(args)
			if err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			r, err := cli.Settled(b.AttachLoop(id).Do(ctx,
				&boardpb.Command{Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{Loop: id, Abandoned: abandoned}}}))
			if err != nil {
				return err
			}
			r.Loop = id
			return a.console.PrintResult(r, "closed loop "+id)
		}})
	c.Flags().BoolVar(&abandoned, "abandoned", false, "report that its process died; if it was a member's last loop, waiting members are told")
	return c
}

// loopOf returns the id of the loop that the argument names, or else --loop or RAFTBOARD_LOOP.
func (a *app) loopOf(args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	if a.g.Loop == "" {
		return "", exitcode.Usagef(a.console.Hint("{loop-open}"), "no loop is named: give it as argument, --loop or RAFTBOARD_LOOP")
	}
	return a.g.Loop, nil
}
