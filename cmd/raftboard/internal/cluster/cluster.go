package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/release"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote}
	return []*cobra.Command{a.statusCommand(), a.nodeCommand(), a.certCommand(), a.tokenCommand()}
}

type statusFlags struct {
	local, check, watch bool
}

func (a *app) statusCommand() *cobra.Command {
	var f statusFlags
	c := cli.Leaf(cli.Verb{Use: "status", Short: "Show the cluster's health: who leads, who lags, what is wrong",
		Long: `--check exits with 0 if the cluster is healthy, 1 if it works but needs attention, 2 if it cannot
write, and 3 if it cannot get the status.`,
		Example: `raftboard status
raftboard status --check`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			for {
				err := a.status(ctx, f)
				if err != nil || !f.watch {
					return err
				}
				if err := concurrent.Sleep(ctx, time.Second); err != nil {
					return err
				}
			}
		}})
	c.Flags().BoolVar(&f.local, "local", false, "report only what the first node that answers knows itself")
	c.Flags().BoolVar(&f.check, "check", false, "print one line, and give an exit code for monitoring")
	c.Flags().BoolVarP(&f.watch, "watch", "w", false, "refresh every second until interrupted")
	return c
}

func (a *app) status(ctx context.Context, f statusFlags) error {
	s, err := a.remote.AskStatus(ctx, f.local)
	if f.check {
		defer a.printNotes(s)
		return a.checkStatus(s, err)
	}
	if err != nil {
		return err
	}
	table := nodeTable(s.GetNodes(), s.GetLeader().GetNodeId())
	table.Title = statusTitle(s)
	if f.watch && !a.console.Out.Machine() && a.console.StdoutTerminal {
		_, _ = fmt.Fprint(a.console.Stdout, "\x1b[H\x1b[2J") // clears the screen
	}
	var names []string
	for _, n := range s.GetNodes() {
		names = append(names, n.GetName())
	}
	if err := a.console.Out.Print(render.View{Object: render.From(jsonform.Status(s)), Names: names, Table: table}); err != nil {
		return err
	}
	if !a.console.Out.Machine() {
		return a.statusRest(ctx, s)
	}
	return nil
}

// The exit codes of status --check, as monitoring systems expect them.
const (
	monitorOK = iota
	monitorWarn
	monitorCrit
	monitorUnknown
)

// checkStatus prints one line for monitoring. Unless all is well, it returns an error that sets the exit code.
func (a *app) checkStatus(s *wirepb.StatusResponse, err error) error {
	level, text := monitorOK, ""
	switch {
	case err != nil:
		level, text = monitorUnknown, err.Error()
		if e, is := errors.AsType[*exitcode.Refused](err); is && e.Result.GetField() == boardpb.FieldMajority {
			level = monitorCrit
		}
	case s.GetLeader().GetNodeId() == "":
		level, text = monitorCrit, "no leader"
	case s.GetHealth() != "healthy" || len(s.GetWarnings()) > 0:
		level, text = monitorWarn, strings.Join(append(troubles(s.GetNodes()), s.GetWarnings()...), "; ")
		if s.GetHealth() != "healthy" {
			text = s.GetHealth() + ": " + text
		}
		// A leader stays in office for some seconds after it has lost its majority, but it cannot write.
		if s.GetNoMajority() {
			level = monitorCrit
		}
	default:
		text = statusTitle(s)
	}
	word := []string{"OK", "WARN", "CRIT", "UNKNOWN"}[level]
	o := render.Obj("check", strings.ToLower(word), "text", text)
	if err := a.console.Out.Print(render.View{Object: o, Names: []string{word}, Text: word + " " + text}); err != nil || level == monitorOK {
		return err
	}
	return &exitcode.Silent{Status: level}
}

// troubles names the nodes that are not ready, and why.
func troubles(nodes []*wirepb.NodeState) (list []string) {
	for _, n := range nodes {
		switch {
		case n.GetReady():
		case n.GetRole() == "unreachable" || n.GetNote() == "":
			list = append(list, n.GetName()+" is "+n.GetRole())
		default:
			list = append(list, n.GetName()+": "+n.GetNote())
		}
	}
	return list
}

func statusTitle(s *wirepb.StatusResponse) string {
	answering := 0
	var up int64 // the longest uptime of a node
	term := s.GetLeader().GetTerm()
	for _, n := range s.GetNodes() {
		if n.GetRole() != "unreachable" && n.GetSuffrage() == "voter" {
			answering++
		}
		up = max(up, n.GetUptimeMs())
		if s.GetLeader() == nil {
			term = max(term, n.GetTerm())
		}
	}
	name := cmp.Or(s.GetClusterName(), s.GetClusterId())
	voters := fmt.Sprintf("%d/%d voters   can lose %d", answering, s.GetVoters(), s.GetCanLose())
	if len(s.GetNodes()) < int(s.GetVoters()) { // with --local
		voters = fmt.Sprintf("%d voters, others not asked", s.GetVoters())
	}
	return fmt.Sprintf("CLUSTER %s   %s   %s   term %d   up %s", render.Or(name), healthText(s), voters,
		term, render.Duration(up))
}

// healthText returns the cluster's health, followed by "but full" if the boards have used up a budget. Such a cluster refuses new work.
func healthText(s *wirepb.StatusResponse) string {
	// The board refuses the write that would pass a budget, so a full cluster stays a little below it.
	isFull := func(used, budget uint64) bool { return budget > 0 && used >= budget-budget/100 }
	memory, disk := s.GetMemory(), s.GetDisk()
	if isFull(memory.GetUsedBytes(), memory.GetBudgetBytes()) || isFull(disk.GetUsedBytes(), disk.GetBudgetBytes()) {
		return s.GetHealth() + " but full"
	}
	return s.GetHealth()
}

// statusRest prints what follows the table of nodes: the cluster's state, its boards, expired leases and
// warnings.
func (a *app) statusRest(ctx context.Context, s *wirepb.StatusResponse) error {
	w := render.Document(a.console.Stdout, a.console.StdoutTerminal)
	if s.GetCluster().GetLeaderTerm() != 0 { // a node that has applied nothing does not know the level
		if _, err := fmt.Fprintf(w, "\n%s\n", levelLine(s)); err != nil {
			return err
		}
	}
	for _, line := range cli.BudgetLines(s) {
		_, _ = fmt.Fprintln(w, line)
	}
	if line := backupsLine(s); line != "" {
		_, _ = fmt.Fprintln(w, line)
	}
	if line := storeLine(s); line != "" && s.GetUnappliedEntries() == 0 {
		_, _ = fmt.Fprintln(w, line)
	}
	for _, line := range networkLines(s) {
		_, _ = fmt.Fprintln(w, line)
	}
	if len(s.GetBoards()) > 0 {
		_, _ = fmt.Fprintln(w)
		if err := a.console.Out.Print(render.View{Table: cli.BoardTable(s.GetBoards())}); err != nil {
			return err
		}
	}
	if s.GetLeader().GetNodeId() != "" {
		a.stuckHolds(ctx)
	}
	for _, warning := range s.GetWarnings() {
		a.console.Warn("warning: %s", warning)
	}
	a.printNotes(s)
	return nil
}

func (a *app) printNotes(s *wirepb.StatusResponse) {
	for _, note := range s.GetNotes() {
		a.console.Warn("note: %s", note)
	}
}

// stuckHolds warns of leases that ran out and that nobody has claimed since.
func (a *app) stuckHolds(ctx context.Context) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return
	}
	const mostShown = 5
	answer, _, err := b.Leases(ctx, &wirepb.LeasesQuery{Reclaimable: true, Limit: mostShown + 1}, a.remote.Reading())
	if err != nil {
		// The status is still useful without these warnings.
		return
	}
	for i, row := range answer.GetLeases() {
		if i == mostShown {
			a.console.Suggest("warning: more leases of board $board ran out: {claims --reclaimable}", a.g.Board)
			return
		}
		a.console.Warn("warning: the lease of %s ran out and nobody has claimed it since (generation %d)",
			row.GetLease().GetKey(), row.GetLease().GetGeneration())
	}
}

// nodeTable has a row for each node. ADDRESS is what --endpoints takes. LAG is how many log entries a node is
// behind the node that has applied the most.
func nodeTable(nodes []*wirepb.NodeState, leader string) *render.Table {
	t := &render.Table{Columns: render.Cols("NODE", "ADDRESS", "STATE", "VERSION", "APPLIED", "LAG", "LAST CONTACT",
		"STATE SIZE", "LOG SIZE",
		"DISK FREE", "+OLDEST LOG", "+LAST RESTORE", "+SLOWEST STORE", "+RAFT", "+ID", "NOTES")}
	newest := uint64(0)
	for _, n := range nodes {
		newest = max(newest, n.GetApplied())
	}
	for _, n := range nodes {
		state := render.Cell{Text: n.GetRole()}
		if n.GetSuffrage() == "nonvoter" {
			state.Text += " (no vote)"
		}
		switch {
		case n.GetId() == leader && leader != "":
			state.Style = render.Good
		case n.GetRole() != "follower" && n.GetRole() != "leader":
			state.Style = render.Bad
		}
		var lag, contact, applied, size, log, free, oldest, restore, slowest string
		if n.GetRole() != "unreachable" { // else nothing of it is known
			lag = cli.Num(newest - n.GetApplied())
			applied = cli.Num(n.GetApplied())
			size = render.Bytes(n.GetStateBytes())
			if n.GetStateBytes() == 0 && !n.GetReady() { // its data may be in the log that it has yet to apply
				size = ""
			}
			log, free = render.Bytes(n.GetLogBytes()), render.Bytes(n.GetDiskFreeBytes())
			slowest = render.Duration(n.GetSlowestStoreMs())
		}
		if n.GetOldestLogMs() >= 0 {
			oldest = render.Duration(n.GetOldestLogMs())
		}
		if n.GetLastRestoreMs() >= 0 {
			restore = render.Duration(n.GetLastRestoreMs())
		}
		if n.GetLastContactMs() >= 0 && n.GetRole() == "follower" {
			contact = render.Duration(n.GetLastContactMs())
		}
		t.Rows = append(t.Rows, []render.Cell{{Text: n.GetName()}, {Text: n.GetGrpcAddr()}, state, {Text: release.Name(n.GetVersion())},
			{Text: applied}, {Text: lag}, {Text: contact}, {Text: size}, {Text: log}, {Text: free}, {Text: oldest}, {Text: restore},
			{Text: slowest}, {Text: n.GetRaftAddr()}, {Text: n.GetId()}, {Text: cli.Plain(n.GetNote())}})
	}
	return t
}

// levelLine is the line of status that shows the feature level.
func levelLine(s *wirepb.StatusResponse) string {
	line := fmt.Sprintf("FEATURE LEVEL %d", s.GetCluster().GetLevel())
	limited, unreachable := jsonform.LevelHolders(s)
	if len(limited) > 0 {
		line += "   held by " + strings.Join(limited, ", ") + " (an older binary, or --max-feature-level)"
	}
	if len(unreachable) > 0 {
		line += "   waiting for " + strings.Join(unreachable, ", ") + " (unreachable)"
	}
	return line
}
