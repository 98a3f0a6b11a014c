package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/units"
	wirepb "raftboard/transport/pb"
)

func (a *app) nodeSettingsCommand() *cobra.Command {
	var keepFiles cli.LongDuration
	var cmd *cobra.Command
	cmd = cli.Leaf(cli.Verb{Use: "settings [NAME=VALUE…]", Short: "Show or change the settings of the cluster",
		Long: `  grace=DURATION              how long no lease expires after an election
  memory_budget=SIZE          how much memory all boards may take; auto follows the smallest node
  disk_budget=SIZE            how many bytes all boards may hold; auto follows the smallest volume
  attachment_grace=DURATION   how long a file stays in the store after its last reference went`,
		Example: `raftboard node settings
raftboard node settings grace=10s memory_budget=auto`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			change, err := parseSettings(args, cmd.Flags())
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
			if change.disk != nil {
				if _, err := cli.Settled(c.SetDiskBudget(ctx, *change.disk)); err != nil {
					return err
				}
			}
			if change.memory != nil {
				if _, err := cli.Settled(c.SetMemoryBudget(ctx, *change.memory)); err != nil {
					return err
				}
			}
			if keepFiles > 0 {
				if _, err := c.SetAttachmentGrace(ctx, time.Duration(keepFiles)); err != nil {
					return cli.Refused(err)
				}
			}
			// This call also sets the grace after an election, if change has one.
			s, err := c.Settings(ctx, change.grace)
			if err != nil {
				return cli.Refused(err)
			}
			if keepFiles > 0 {
				// The status has a note if the attachments' grace period does not suit the age of the backups.
				const localView = false
				status, err := c.Status(ctx, localView)
				if err != nil {
					a.console.Warn("note: the grace period is set, but was not compared with the age of the backups: %v", err)
				}
				a.printNotes(status)
			}
			a.warnOfBudgets(change, s)
			return a.console.Out.Print(settingsView(s))
		}})
	cmd.Flags().Var(&keepFiles, "attachment-grace", "keep a file this long after its last reference went; a new cluster has 30d")
	return cmd
}

func settingsView(s *wirepb.SettingsResponse) render.View {
	size := func(bytes uint64) string {
		if bytes == 0 {
			return "none"
		}
		return strings.ReplaceAll(render.Bytes(bytes), " ", "")
	}
	o := jsonform.Obj("grace_ms", s.GetGraceMs(), "level", s.GetLevel())
	text := fmt.Sprintf("grace=%v\nlevel=%d", time.Duration(s.GetGraceMs())*time.Millisecond, s.GetLevel())
	if m := s.GetMemory(); m != nil {
		o.Add("memory", jsonform.MemoryBudget(m))
		text += fmt.Sprintf("\nmemory_budget=%s (%s)", size(m.BudgetBytes), cli.MemoryBudgetSource(m))
	}
	if d := s.GetDisk(); d != nil {
		o.Add("disk", jsonform.DiskBudget(d))
		text += fmt.Sprintf("\ndisk_budget=%s (%s)", size(d.BudgetBytes), cli.DiskBudgetSource(d))
	}
	if ms := s.GetAttachmentGraceMs(); ms > 0 {
		o.Add("attachment_grace_ms", ms)
		text += "\nattachment_grace=" + render.Duration(ms)
	}
	return render.View{Object: render.From(o), Names: []string{"grace"}, Text: text}
}

// warnOfBudgets says that a budget which was just set is too small or too large, or has no effect.
func (a *app) warnOfBudgets(change settingsChange, s *wirepb.SettingsResponse) {
	warnIfUsedUp := func(changed *uint64, kind string, used, budget uint64) {
		if isUsedUp := budget > 0 && used >= budget; isUsedUp && changed != nil {
			a.console.Warn("warning: the boards already take %s of the %s budget, so new work is refused", render.Bytes(used), kind)
		}
	}
	warnIfUsedUp(change.memory, "memory", s.GetMemory().GetUsedBytes(), s.GetMemory().GetBudgetBytes())
	warnIfUsedUp(change.disk, "disk", s.GetDisk().GetUsedBytes(), s.GetDisk().GetBudgetBytes())
	if m := s.GetMemory(); change.memory != nil && m.GetSmallestNodeBytes() > 0 && m.BudgetBytes > m.SafeBytes {
		a.console.Warn("warning: node %s has %s of memory, which is sure to hold only a budget of %s",
			m.SmallestNode, render.Bytes(m.SmallestNodeBytes), render.Bytes(m.SafeBytes))
	}
	switch d := s.GetDisk(); {
	case change.disk == nil || *change.disk == 0: // the budget stays as it is, or becomes auto
	case d.GetBudgetBytes() == 0:
		a.console.Warn("warning: the disk budget is stored, but applies only once every node keeps its data on a disk")
	case d.BudgetBytes > d.SafeBytes:
		a.console.Warn("warning: node %s has %s for %d copies of the boards, which is sure to hold only a disk budget of %s",
			d.SmallestNode, render.Bytes(d.SmallestNodeBytes), d.Copies, render.Bytes(d.SafeBytes))
	}
}

// settingsChange has nil for what stays as it is.
type settingsChange struct {
	grace        *time.Duration
	memory, disk *uint64 // the budgets; 0 is auto
}

// parseSettings reads the NAME=VALUE arguments. It stores attachment_grace in the flag --attachment-grace, and
// not in change.
func parseSettings(args []string, flags *pflag.FlagSet) (change settingsChange, err error) {
	for _, arg := range args {
		switch name, value, _ := strings.Cut(arg, "="); name {
		case "memory_budget":
			change.memory, err = parseBudget(name, value)
		case "disk_budget":
			change.disk, err = parseBudget(name, value)
		case "attachment_grace":
			if err := flags.Set("attachment-grace", value); err != nil {
				return change, exitcode.Usagef("attachment_grace=30d", "%v", err)
			}
		default:
			d, err := time.ParseDuration(value)
			if name != "grace" || err != nil {
				return change, exitcode.Usagef("grace=10s", "%q is not grace=DURATION, memory_budget=SIZE, disk_budget=SIZE or attachment_grace=DURATION", arg)
			}
			change.grace = &d
		}
		if err != nil {
			return change, err
		}
	}
	return change, nil
}

func parseBudget(name, value string) (*uint64, error) {
	if value == "auto" {
		return new(uint64(0)), nil
	}
	bytes, err := units.ParseSize(value)
	if err != nil {
		return nil, exitcode.Usagef(name+"=4GiB, or "+name+"=auto", "%s: %v", name, err)
	}
	refusal := &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: name,
		Hint: fmt.Sprintf("give %s to %s, or %s=auto", render.Bytes(state.MinMemoryBudget), render.Bytes(state.MaxMemoryBudget), name)}
	switch {
	case bytes > state.MaxMemoryBudget:
		refusal.Message = fmt.Sprintf("%s=%s is too large", name, value)
	case bytes == 0 || bytes >= state.MinMemoryBudget:
		return &bytes, nil
	case bytes < 1<<10:
		refusal.Message = fmt.Sprintf("%s is only %d bytes", name, bytes)
		refusal.Hint = fmt.Sprintf("give the size with its unit, as in %s=%dGiB", name, bytes)
	default:
		refusal.Message = fmt.Sprintf("%s=%s is too small", name, value)
	}
	return nil, &exitcode.Refused{Result: refusal}
}
