package phases

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) phaseDetectCommand() *cobra.Command {
	var read uint64
	var keys []string
	c := cli.Leaf(cli.Verb{Use: "detect PHASE", Short: "Check whether a write would conflict",
		Long: `It suggests write, merge or escalate. The write itself checks again.`,
		Example: `raftboard phase define outline
raftboard phase write outline '{"summary":"ok"}' --read 0
raftboard phase detect outline --read 0 --keys summary`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			d, at, err := b.DetectConflict(ctx, args[0], read, keys, a.remote.Reading())
			if err != nil {
				return cli.Refused(err)
			}
			text := args[0] + " is at version " + cli.Num(d.GetVersionCurrent())
			if d.GetModifiedBy() != "" {
				text += " by " + d.GetModifiedBy()
			}
			switch {
			case d.GetNotReady():
				text = args[0] + " is another's, and not completed"
			case d.GetConflict():
				text += ": others changed " + strings.Join(d.GetOverlap(), ", ") + "; " + d.GetSuggested()
			case len(d.GetTheirs()) > 0:
				text += ": others changed other keys; merge"
			default:
				text += ": nobody changed it since; write"
			}
			return a.console.Out.Print(render.View{Text: text, Names: []string{d.GetSuggested()}, Object: render.From(jsonform.Detected(at.Rev, args[0], d))})
		})})
	c.Flags().Uint64Var(&read, "read", 0, "the version that you read")
	c.Flags().StringSliceVar(&keys, "keys", nil, "the keys that you would change (default: all)")
	return c
}

func (a *app) phaseResolveCommand() *cobra.Command {
	var value cli.ValueFlags
	var read uint64
	var strategy string
	var c *cobra.Command
	op := &boardpb.PhaseResolve{}
	c = cli.Leaf(cli.Verb{Use: "resolve PHASE [LOCAL]", Short: "Resolve a conflict that your write met",
		Long: `LOCAL is your data: a JSON object, @FILE, or - for standard input. The strategies are:
  merge      add your data, if no key overlaps
  local      replace the current data with yours
  remote     keep the current data, and print it
  escalate   ask a supervisor, who alone can change the overlapping keys until then`,
		Example: `raftboard phase define scope
raftboard phase write scope '{"summary":"ok"}' --read 0
raftboard phase resolve scope '{"summary":"no"}' --read 0 --seen 1 --strategy local`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			var err error
			local := []byte("{}")
			if len(args) == 2 || strategy != "remote" { // the strategy "remote" needs no local data
				local, err = value.Read(a.console.In, args[1:])
			}
			if err != nil {
				return err
			}
			chosen, known := jsonform.ParseStrategy(strategy)
			if !known {
				return exitcode.Usagef("--strategy escalate", "--strategy %q is none of merge, local, remote, escalate", strategy)
			}
			if c.Flags().Changed("read") {
				op.VersionRead = &read
			}
			op.Phase, op.Local, op.Strategy = args[0], local, chosen
			err = a.phase(ctx, "resolved "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: op}})
			// The board answers an escalation with a refusal. If the user has asked to escalate, that is a success.
			var told *exitcode.Refused
			if errors.As(err, &told) && told.Result.GetOutcome() == boardpb.Outcome_OUTCOME_ESCALATED && strategy == "escalate" {
				return a.console.PrintResult(told.Result, "escalated "+args[0]+" as "+told.Result.GetField()+": a supervisor decides about "+
					strings.Join(told.Result.GetOverlap(), ", "))
			}
			return err
		}})
	value.DeclareFile(c.Flags())
	c.Flags().Uint64Var(&read, "read", 0, "the version that LOCAL was made from")
	c.Flags().Uint64Var(&op.VersionSeen, "seen", 0, "the version that the conflict named")
	c.Flags().Uint64Var(&op.Generation, "gen", 0, "the generation of your lock, if you hold it")
	c.Flags().StringVar(&strategy, "strategy", "", "resolve it by merge, local, remote or escalate; required")
	return c
}

func (a *app) phaseConflictsCommand() *cobra.Command {
	q := &wirepb.ConflictsQuery{}
	var atRev uint64
	c := cli.Leaf(cli.Verb{Use: "conflicts [PHASE]", Short: "List the conflicts that wait for a supervisor",
		Example: `raftboard phase conflicts`,
		Args:    cobra.MaximumNArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			q.Phase = cli.First(args)
			view := render.View{Table: &render.Table{Empty: "no conflict waits for a supervisor",
				Columns: render.Cols("CONFLICT", "PHASE", "SINCE", "RAISED BY", "KEYS", "DECIDED", "+LOCAL", "+CURRENT")}}
			if err := cli.CheckLimit(q.Limit); err != nil {
				return err
			}
			got, at, err := readConflicts(ctx, b, q, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			for _, one := range got.GetConflicts() {
				view.Names = append(view.Names, one.GetId())
				decided := ""
				if one.GetResolution() != "" {
					decided = one.GetResolution() + " by " + one.GetResolvedBy()
				}
				view.Table.Row(one.GetId(), one.GetPhase(), render.Time(one.GetWallMs()), one.GetRaisedBy(), strings.Join(one.GetOverlap(), " "),
					decided, string(one.GetLocal()), string(one.GetCurrent()))
			}
			view.SetList(jsonform.Conflicts(at.Rev, got), "conflicts")
			a.warnForgottenConflicts(got)
			if got.GetNext() != "" {
				a.console.Warn("more conflicts: --after %s, or a larger --limit", got.GetNext())
			}
			return a.console.Out.Print(view)
		})})
	a.g.AtRevFlag(c, &atRev)
	c.Flags().BoolVar(&q.Decided, "decided", false, "also list the decided conflicts")
	c.Flags().StringVar(&q.After, "after", "", "continue the listing after this conflict")
	a.console.LimitFlag(c, &q.Limit, "limit", 50, "list at most this many conflicts")
	return c
}

// readConflicts joins pages until it has q.Limit conflicts or all of them.
func readConflicts(ctx context.Context, b *client.Board, q *wirepb.ConflictsQuery, opts client.ReadOptions) (*wirepb.ConflictsAnswer, client.Read, error) {
	all, at, err := b.PhaseConflicts(ctx, q, opts)
	for limit := q.Limit; all.GetNext() != "" && uint32(len(all.Conflicts)) < limit; {
		q.After, q.Limit = all.Next, limit-uint32(len(all.Conflicts))
		page, _, err := b.PhaseConflicts(ctx, q, opts)
		if err != nil {
			return nil, at, err
		}
		all.Conflicts, all.Next = append(all.Conflicts, page.Conflicts...), page.Next
	}
	return all, at, err
}

func (a *app) phaseSettleCommand() *cobra.Command {
	var value cli.ValueFlags
	op := &boardpb.PhaseSettle{}
	c := cli.Leaf(cli.Verb{Use: "settle CONFLICT [DATA]", Short: "Decide an escalated conflict (supervisors only)",
		Long: `DATA is a JSON object whose keys replace those of the phase.`,
		Example: `raftboard phase define budget
raftboard phase write budget '{"summary":"ok"}' --read 0
raftboard phase resolve budget '{"summary":"no"}' --read 0 --seen 1 --strategy escalate
raftboard phase settle "$(raftboard phase conflicts budget -o name)" --keep`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			given := len(args) == 2 || value.File != ""
			if bothOrNeither := op.KeepCurrent == given; bothOrNeither {
				return exitcode.Usagef(a.console.Hint("{phase-keep $id}", args[0]), "give either DATA or --keep")
			}
			if given {
				data, err := value.Read(a.console.In, args[1:])
				if err != nil {
					return err
				}
				op.Data = data
			}
			op.Conflict = args[0]
			return a.phase(ctx, "settled "+args[0], &boardpb.Command{Op: &boardpb.Command_PhaseSettle{PhaseSettle: op}})
		}})
	c.Flags().BoolVar(&op.KeepCurrent, "keep", false, "keep the phase's data as it is")
	value.DeclareFile(c.Flags())
	return c
}

func (a *app) warnForgottenConflicts(got *wirepb.ConflictsAnswer) {
	if rev := got.GetForgottenRev(); rev > 0 {
		a.console.Suggest("conflicts that were decided up to rev $rev are no longer all kept; {phase-audit} shows who decided them", rev)
	}
}
