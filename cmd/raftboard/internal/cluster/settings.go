package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/jsonform"
	"raftboard/internal/format/units"
	wirepb "raftboard/transport/pb"
)

func (a *app) nodeSettingsCommand() *cobra.Command {
	var keepFiles cli.LongDuration
	var cmd *cobra.Command
	cmd = cli.Leaf(cli.Verb{Use: "settings [NAME=VALUE…]", Short: "Show or change the settings of the cluster",
		Long: `  grace=DURATION              how long no lease expires after an election
  memory_budget=SIZE          how much memory all boards may take; auto follows the smallest node
  attachment_grace=DURATION   how long a file stays in the store after its last reference went`,
		Example: `raftboard node settings
raftboard node settings grace=10s memory_budget=auto`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			grace, budget, err := parseSettings(args, cmd.Flags())
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("attachment-grace") && time.Duration(keepFiles) < time.Second {
				return exitcode.Usagef("--attachment-grace 30d", "the grace period of attachments is at least 1s")
			}
			c, err := a.remote.Cluster(ctx)
			if err != nil {
				return err
			}
			if budget != nil {
				if _, err := cli.Settled(c.SetMemoryBudget(ctx, *budget)); err != nil {
					return err
				}
			}
			if keepFiles > 0 {
				if _, err := c.SetAttachmentGrace(ctx, time.Duration(keepFiles)); err != nil {
					return cli.Refused(err)
				}
			}
			s, err := c.Settings(ctx, grace)
			if err != nil {
				return cli.Refused(err)
			}
			if keepFiles > 0 {
				status, err := c.Status(ctx, false)
				if err != nil {
					a.console.Warn("note: the grace period is set, but was not compared with the age of the backups: %v", err)
				}
				a.printNotes(status)
			}
			o := jsonform.Obj("grace_ms", s.GetGraceMs(), "level", s.GetLevel())
			text := fmt.Sprintf("grace=%v\nlevel=%d", time.Duration(s.GetGraceMs())*time.Millisecond, s.GetLevel())
			if m := s.GetMemory(); m != nil {
				o.Add("memory", jsonform.MemoryBudget(m))
				text += fmt.Sprintf("\nmemory_budget=%s (%s)", strings.ReplaceAll(render.Bytes(m.BudgetBytes), " ", ""), budgetSource(m))
				if budget != nil && m.SmallestNodeBytes > 0 && m.BudgetBytes > m.SafeBytes {
					a.console.Warn("warning: node %s has %s of memory, which is sure to hold only a budget of %s",
						m.SmallestNode, render.Bytes(m.SmallestNodeBytes), render.Bytes(m.SafeBytes))
				}
			}
			if ms := s.GetAttachmentGraceMs(); ms > 0 {
				o.Add("attachment_grace_ms", ms)
				text += "\nattachment_grace=" + render.Duration(ms)
			}
			return a.console.Out.Print(render.View{Object: render.From(o), Names: []string{"grace"}, Text: text})
		}})
	cmd.Flags().Var(&keepFiles, "attachment-grace", "keep a file this long after its last reference went; a new cluster has 30d")
	return cmd
}

// parseSettings returns nil for what the arguments leave as it is. It hands attachment_grace to its flag.
func parseSettings(args []string, flags *pflag.FlagSet) (grace *time.Duration, budget *uint64, err error) {
	for _, arg := range args {
		switch name, value, _ := strings.Cut(arg, "="); {
		case name == "memory_budget" && value == "auto":
			budget = new(uint64(0))
		case name == "memory_budget":
			n, err := units.ParseSize(value)
			if err != nil {
				return nil, nil, exitcode.Usagef("memory_budget=4GiB, or memory_budget=auto", "memory_budget: %v", err)
			}
			budget = &n
		case name == "attachment_grace":
			if err := flags.Set("attachment-grace", value); err != nil {
				return nil, nil, exitcode.Usagef("attachment_grace=30d", "%v", err)
			}
		default:
			d, err := time.ParseDuration(value)
			if name != "grace" || err != nil {
				return nil, nil, exitcode.Usagef("grace=10s", "%q is not grace=DURATION or memory_budget=SIZE", arg)
			}
			grace = &d
		}
	}
	return grace, budget, nil
}

// budgetSource says where a memory budget comes from.
func budgetSource(m *wirepb.MemoryBudget) string {
	switch m.GetSource() {
	case boardpb.BudgetFromMemory:
		return fmt.Sprintf("follows node %s, which has %s", m.SmallestNode, render.Bytes(m.SmallestNodeBytes))
	case boardpb.BudgetFromOperator:
		return "set by an operator"
	case boardpb.BudgetFromUpgrade:
		return "leaves room for what the cluster held at its upgrade"
	}
	return "assumed, because no node has told its memory yet"
}

// memoryLine is the line of status that shows the memory budget.
func memoryLine(m *wirepb.MemoryBudget) string {
	return fmt.Sprintf("MEMORY BUDGET %s of %s used (%d %%)   %s", render.Bytes(m.UsedBytes), render.Bytes(m.BudgetBytes),
		100*m.UsedBytes/max(m.BudgetBytes, 1), budgetSource(m))
}
