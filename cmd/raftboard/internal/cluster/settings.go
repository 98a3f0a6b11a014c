package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func (a *app) nodeSettingsCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "settings [NAME=VALUE…]", Short: "Show or change the settings of the cluster",
		Long: `  grace=DURATION       how long no lease expires after an election
  memory_budget=SIZE   how much memory all boards may take on a node; auto follows the smallest node`,
		Example: `raftboard node settings
raftboard node settings grace=10s memory_budget=auto`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			grace, budget, err := parseSettings(args)
			if err != nil {
				return err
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
			s, err := c.Settings(ctx, grace)
			if err != nil {
				return cli.Refused(err)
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
			return a.console.Out.Print(render.View{Object: render.From(o), Names: []string{"grace"}, Text: text})
		}})
}

// parseSettings returns nil for what the arguments leave as it is.
func parseSettings(args []string) (grace *time.Duration, budget *uint64, err error) {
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
