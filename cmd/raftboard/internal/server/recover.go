package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/transport"
)

const memberProbeTimeout = time.Second

type recoverFlags struct {
	cli.ConfirmFlags
	dir   string
	force bool

	atIndex    uint64
	hasAtIndex bool
}

func (a *app) recoverCommand() *cobra.Command {
	var f recoverFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "recover", Short: "Rebuild a cluster from one stopped node after losing the majority",
		Long: `Run it with --dry-run on each survivor. Recover only the one with the highest term, and then the
highest index. Writes that never reached it are lost. Boards and tokens stay, loops end, and held
items become free. The old data is kept in the data directory. Other nodes then join with empty
directories. docs/lost-majority.md has all steps.`,
		Example: `raftboard recover --data-dir /var/lib/raftboard --dry-run`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			f.hasAtIndex = c.Flags().Changed("at-index")
			// A recovery loads as much state as the node held, often in the same container. So it needs a limit on the heap too.
			if memory, err := platform.Memory(); err == nil {
				limitHeap(memory)
			}
			survivor, err := node.OpenSurvivor(f.dir)
			if err != nil {
				return startError(err)
			}
			return errors.Join(a.recoverFrom(ctx, survivor, f), survivor.Close())
		}})
	c.Flags().StringVar(&f.dir, "data-dir", cli.DefaultDataDir, "the data directory of the stopped node")
	c.Flags().BoolVar(&f.force, "force", false, "recover even though a majority of the nodes' addresses answer")
	c.Flags().Uint64Var(&f.atIndex, "at-index", 0, "recover only if the log still ends at this index, which --dry-run shows (default: at any index)")
	cli.FromEnv(c.Flags(), "data-dir")
	f.Declare(c.Flags())
	return c
}

func (a *app) recoverFrom(ctx context.Context, s *node.Survivor, f recoverFlags) error {
	// A recovery raises the index. So a command that is kept and run again, as the Job of a Helm revision is, recovers only once.
	if hasMovedOn := f.hasAtIndex && s.Index != f.atIndex; hasMovedOn {
		return &exitcode.Error{Status: exitcode.State,
			Msg:  fmt.Sprintf("%s was not recovered: its log ends at index %d, not at %d", s.Identity.NodeName, s.Index, f.atIndex),
			Hint: "if it was recovered before, start the nodes as usual; for a new recovery, give the index that --dry-run shows without --at-index"}
	}
	answering := answeringVoters(ctx, s)
	view := survivorView(s, answering)
	// Output for a program must be a single document. So if a recovery follows, the view is printed after it, with its outcome.
	printLast := a.console.Out.Machine() && f.Yes && !f.DryRun
	if !printLast {
		if err := a.console.Out.Print(view); err != nil {
			return err
		}
	}
	for _, id := range s.Skipped {
		a.console.Warn("warning: snapshot %s cannot be read, so this is the state of an older one and the log", id)
	}
	a.console.Warn("A recovery loses all that this node did not receive: writes, new tokens and revocations after %s.", render.Time(s.View().Cluster().WallMs))
	if f.DryRun {
		return nil
	}
	// This node and the voters that answer would form a majority, so the cluster may not need a recovery.
	if len(answering) > 0 && len(answering)+1 > len(s.Voters)/2 && !f.force {
		return &exitcode.Error{Status: exitcode.Usage,
			Msg:  "the majority may not be lost: something answers at the address of " + strings.Join(answering, ", "),
			Hint: a.console.Hint("start this node again and see {status}; if those nodes have lost their data, stop them or add --force")}
	}
	if ok, err := a.console.Confirm(f.ConfirmFlags, "found a new cluster with "+s.Identity.NodeName+" as its only member"); !ok {
		return err
	}
	// After an interrupt, answeringVoters may have missed voters that are alive, so the check above proves nothing.
	if err := ctx.Err(); err != nil {
		return err
	}
	clusterID, keptIn, err := s.Recover()
	if err != nil {
		return endError(err)
	}
	a.console.Warn("Recovered as cluster %s. The old data is in %s.", clusterID, keptIn)
	a.console.Warn("Start this node as usual. Then start the others with empty data directories, and restart your workers.")
	if files, _ := s.View().StoredTotals(); files > 0 {
		a.console.Warn("If one of them has a folder attachments there, keep it until `raftboard attachments check --verify` passes.")
	}
	if transport.Enrolled(f.dir) {
		a.console.Warn("The others need a new join string, which `raftboard invite --node` prints here.")
	}
	if !printLast {
		return nil
	}
	view.Object.AddSet("new_cluster_id", clusterID)
	view.Object.AddSet("kept_in", keptIn)
	return a.console.Out.Print(view)
}

// answeringVoters names the other voters whose address accepts a connection. That needs no certificate.
func answeringVoters(ctx context.Context, s *node.Survivor) []string {
	names := make([]string, len(s.Voters))
	var probes sync.WaitGroup
	for i, voter := range s.Voters {
		if voter.Id == s.Identity.NodeID {
			continue
		}
		probes.Go(func() {
			dialer := net.Dialer{Timeout: memberProbeTimeout}
			if conn, err := dialer.DialContext(ctx, "tcp", voter.GrpcAddr); err == nil {
				names[i] = voter.Name
				_ = conn.Close() // nothing was sent
			}
		})
	}
	probes.Wait()
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func survivorView(s *node.Survivor, answering []string) render.View {
	state, voters := s.View(), []string{}
	for _, voter := range s.Voters {
		voters = append(voters, voter.Name)
	}
	slices.Sort(voters)
	lastEntry, credentials := render.Time(state.Cluster().WallMs), len(cli.ValidCredentials(state.Cluster()))
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "KEYS"),
		Title: fmt.Sprintf("NODE %s   term %d   index %d   last entry %s   credentials %d   voters %s   answering %s", s.Identity.NodeName,
			s.Term, s.Index, lastEntry, credentials, strings.Join(voters, ","), render.Or(strings.Join(answering, ",")))}
	boards := []render.Object{}
	for _, name := range state.BoardNames() {
		head := state.Board(name).Head()
		table.Row(name, cli.Num(head.Rev), cli.Num(head.Keys))
		boards = append(boards, render.Obj("board", name, "rev", head.Rev, "keys", head.Keys))
	}
	return render.View{Table: table, Names: []string{s.Identity.NodeName}, Object: render.Obj("node", s.Identity.NodeName,
		"cluster_id", s.Identity.ClusterID, "term", s.Term, "index", s.Index, "last_entry", lastEntry, "credentials", credentials,
		"voters", voters, "answering", answering, "boards", boards)}
}
