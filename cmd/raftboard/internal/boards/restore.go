package boards

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// whatARestoreDoes is said by both verbs that restore.
const whatARestoreDoes = `A restored board gets a new identity, called its incarnation. Its loops have ended, held items are
free, and lease handles and cursors from before are refused. If the store lacks attached files, the
command names them after the restore, and exits with 1.`

func (a *app) snapshotRestoreCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	var only []string
	var newCluster, withCredentials bool
	c := cli.Leaf(cli.Verb{Use: "restore FILE", Short: "Restore the boards of a backup into a running cluster (operators only)",
		Long: whatARestoreDoes + `
Each board is restored whole or not at all. Other boards, the nodes and the cluster's settings
stay as they are.`,
		Example: `raftboard snapshot save drill.snap
raftboard snapshot restore drill.snap --dry-run`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			header, view, err := a.loadSnapshot(args[0])
			if err != nil {
				return err
			}
			if err := a.sameCluster(ctx, header, newCluster); err != nil {
				return err
			}
			names := view.BoardNames()
			for _, name := range only {
				if !slices.Contains(names, name) {
					return &exitcode.Error{Status: exitcode.NotFound, Msg: fmt.Sprintf("%s holds no board %s", args[0], name),
						Hint: "raftboard snapshot inspect " + hint.Quote(args[0])}
				}
			}
			var boards []*state.Board
			for _, name := range names {
				if len(only) == 0 || slices.Contains(only, name) {
					boards = append(boards, view.Board(name))
				}
			}
			credentials, err := a.credentialsToRestore(ctx, c, header.GetCluster(), withCredentials)
			if err != nil {
				return err
			}
			return a.restore(ctx, c, boards, credentials, yes, args[0])
		}})
	c.Flags().StringSliceVar(&only, "only", nil, "restore only these boards (default: all in the file)")
	c.Flags().BoolVar(&newCluster, "new-cluster", false, "accept a backup that another cluster made")
	c.Flags().BoolVar(&withCredentials, "with-credentials", false, "also restore the tokens and client certificates that this cluster lacks")
	yes.Declare(c.Flags())
	return c
}

func (a *app) boardImportCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "import FILE", Short: "Restore a board that board snapshot or board close saved (operators only)",
		Long: whatARestoreDoes,
		Example: `raftboard board create juno
raftboard board snapshot juno --to juno.jsonl
raftboard board import juno.jsonl --yes`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			b, _, err := a.replayed(args[0])
			if err != nil {
				return err
			}
			return a.restore(ctx, c, []*state.Board{b}, nil, yes, args[0])
		}})
	yes.Declare(c.Flags())
	return c
}

// loadSnapshot reads a snapshot and proves it.
func (a *app) loadSnapshot(path string) (*boardpb.SnapshotHeader, *state.View, error) {
	f, err := a.console.In.OpenBackup(path)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = f.Close() }()
	loader := state.NewLoader()
	header, err := fsm.ReadSnapshot(node.BehindSeal(bufio.NewReader(f)), loader.Load)
	if err != nil {
		return nil, nil, a.noSnapshot(path, err)
	}
	s, err := loader.Finish(header)
	if err != nil {
		return nil, nil, a.noSnapshot(path, err)
	}
	return header, s.Publish(nil), nil
}

// sameCluster refuses a snapshot of another cluster that nobody asked for: no node that it names,
// or that led, is one of this cluster's.
func (a *app) sameCluster(ctx context.Context, header *boardpb.SnapshotHeader, other bool) error {
	if other {
		return nil
	}
	answer, err := a.remote.AskStatus(ctx, false)
	if err != nil {
		return err
	}
	named := map[string]bool{}
	for _, n := range header.GetCluster().GetNodes() {
		named[n.GetId()] = true
	}
	for _, l := range header.GetCluster().GetLeaderships() {
		named[l.GetNodeId()] = true
	}
	if slices.ContainsFunc(answer.GetNodes(), func(n *wirepb.NodeState) bool { return named[n.GetId()] }) {
		return nil
	}
	return exitcode.Usagef("say so with --new-cluster", "the snapshot is of another cluster: none of its nodes is a node of this one")
}

// restore replaces boards one after the other, after it said which.
func (a *app) restore(ctx context.Context, c *client.Client, boards []*state.Board, credentials []*boardpb.CredentialPut, yes cli.ConfirmFlags, path string) error {
	answer, err := c.Boards(ctx)
	if err != nil {
		return cli.Refused(err)
	}
	there := map[string]*wirepb.BoardRow{}
	for _, row := range answer.GetBoards() {
		there[row.GetName()] = row
	}
	var plan []string
	for _, b := range boards {
		if err := checkBoardLevel(b, answer.GetCluster().GetLevel()); err != nil {
			return err
		}
		now := "which is not there now"
		if row := there[b.Name()]; row.GetIncarnation() != "" {
			now = fmt.Sprintf("in the place of the one at rev %d", row.GetRev())
		}
		plan = append(plan, fmt.Sprintf("board %s as it was at rev %d, %s", b.Name(), b.Rev(), now))
	}
	if len(credentials) > 0 {
		plan = append(plan, fmt.Sprintf("%d of the saved credentials", len(credentials)))
	}
	if len(plan) == 0 {
		return &exitcode.Error{Status: exitcode.NotFound, Msg: path + " holds no board", Hint: "raftboard snapshot inspect " + hint.Quote(path)}
	}
	if ok, err := a.console.Confirm(yes, "restore "+strings.Join(plan, "; ")); !ok {
		return err
	}
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "INCARNATION", "+REPLACES")}
	view := render.View{Lines: []render.Object{}, Table: table}
	var withFiles []string
	for _, b := range boards {
		refs := references{}
		r, err := a.restoreBoard(ctx, c, b, there[b.Name()].GetIncarnation(), refs)
		if err != nil {
			return errors.Join(a.printRestored(view), a.explainNoRoom(err, b.Name(), there[b.Name()]))
		}
		if len(refs) > 0 {
			withFiles = append(withFiles, b.Name())
		}
		was := there[b.Name()].GetIncarnation()
		o := render.Obj("board", b.Name(), "rev", r.GetRev(), "incarnation", r.GetIncarnation(), "saved_rev", b.Rev())
		o.AddSet("replaces", was)
		view.Lines, view.Names = append(view.Lines, o), append(view.Names, b.Name())
		table.Row(b.Name(), cli.Num(r.GetRev()), r.GetIncarnation(), was)
	}
	// Credentials come last, so that no worker gets in before its board is back.
	return errors.Join(a.printRestored(view), a.restoreCredentials(ctx, c, credentials), a.checkRestored(ctx, withFiles))
}

// explainNoRoom rewords the memory budget's refusal of a restore over the board old. The usual advice
// to purge would delete results and still leave too little room.
func (a *app) explainNoRoom(err error, name string, old *wirepb.BoardRow) error {
	refused, is := errors.AsType[*exitcode.Refused](err)
	if !is || refused.Result.GetField() != boardpb.FieldMemoryBudget || old.GetIncarnation() == "" {
		return err
	}
	r := proto.CloneOf(refused.Result)
	r.Message += fmt.Sprintf("; board %s, which the restore replaces, keeps its %s until the upload is complete", name, render.Bytes(old.GetMemoryBytes()))
	r.Hint = a.console.Hint("save the board with {board-snapshot $name --to FILE}, delete it with {board-delete $name}, and restore again; "+
		"if the saved board is too large even then, raise the budget with {memory-budget}", name)
	return &exitcode.Refused{Result: r}
}

func (a *app) printRestored(view render.View) error {
	if len(view.Lines) == 0 {
		return nil
	}
	view.Object = render.Obj("boards", view.Lines)
	return a.console.Out.Print(view)
}

// restoreBoard brings one board, and says every 16 MiB how far it is.
func (a *app) restoreBoard(ctx context.Context, c *client.Client, b *state.Board, replaces string, refs references) (*boardpb.Result, error) {
	const step = 16 << 20
	r, sent, next := c.RestoreBoard(b.Name()), 0, step
	err := b.Export(func(record *boardpb.SnapshotRecord) error {
		if sent += proto.Size(record); sent >= next {
			a.console.Warn("board %s: %s sent", b.Name(), render.Bytes(uint64(sent)))
			next += step
		}
		return cmp.Or(refs.take(record), r.Record(ctx, record))
	})
	if err != nil {
		return nil, cli.Refused(err)
	}
	digest := b.Digest()
	return cli.Settled(r.Finish(ctx, b.Rev(), digest[:], replaces))
}

// checkBoardLevel refuses a saved board whose records a cluster at this level cannot store. The nodes
// would refuse it too, but only after the upload, and older ones would call the file damaged.
func checkBoardLevel(b *state.Board, level uint32) error {
	if level >= fsm.MaxLevel {
		return nil
	}
	return b.Export(func(record *boardpb.SnapshotRecord) error {
		needed := state.RecordLevel(record)
		if needed <= level {
			return nil
		}
		return cli.Refused(&client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: uint64(needed),
			Message: fmt.Sprintf("board %s was saved at feature level %d, and the cluster is at level %d", b.Name(), needed, level),
			Hint:    "run every node with the new binary and without --max-feature-level, then restore again"}})
	})
}
