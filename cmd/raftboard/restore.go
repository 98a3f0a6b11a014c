package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// whatARestoreDoes is said by both verbs that restore.
const whatARestoreDoes = "A restored board is what it was when it was saved, as another incarnation: its loops have ended, work that was held is\n" +
	"free, generations go on above all that were ever given. Handles and cursors of what was there before are refused as reset."

func (a *app) snapshotRestoreCommand() *cobra.Command {
	var yes confirmFlags
	var only []string
	var newCluster, withCredentials bool
	c := leaf(verb{use: "restore FILE", short: "Bring back the boards of a snapshot, in a running cluster (operator)",
		long: whatARestoreDoes + "\n" +
			"Each board is restored as a whole or not at all. Boards that the file does not hold, the nodes and the settings of the\n" +
			"cluster stay as they are.",
		examples: [2]string{`raftboard snapshot restore board.snap --dry-run`, `raftboard snapshot restore board.snap --only apollo --yes`},
		args:     cobra.ExactArgs(1),
		run: func(ctx context.Context, args []string) error {
			c, err := a.connect(ctx)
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
						Hint: "raftboard snapshot inspect " + nextstep.Quote(args[0])}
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
	c.Flags().StringSliceVar(&only, "only", nil, "only these boards of the file")
	c.Flags().BoolVar(&newCluster, "new-cluster", false, "the snapshot is of another cluster than this one")
	c.Flags().BoolVar(&withCredentials, "with-credentials", false, "also restore the tokens and client certificates that this cluster lacks")
	yes.declare(c.Flags())
	return c
}

func (a *app) boardImportCommand() *cobra.Command {
	var yes confirmFlags
	c := leaf(verb{use: "import FILE", short: "Bring back a board that board snapshot or board close wrote (operator)",
		long:     whatARestoreDoes,
		examples: [2]string{`raftboard board import apollo.jsonl --dry-run`, `raftboard board import apollo.jsonl --yes`},
		args:     cobra.ExactArgs(1),
		run: func(ctx context.Context, args []string) error {
			c, err := a.connect(ctx)
			if err != nil {
				return err
			}
			b, _, err := a.replayed(args[0])
			if err != nil {
				return err
			}
			return a.restore(ctx, c, []*state.Board{b}, nil, yes, args[0])
		}})
	yes.declare(c.Flags())
	return c
}

// loadSnapshot reads a snapshot and proves it.
func (a *app) loadSnapshot(path string) (*boardpb.SnapshotHeader, *state.View, error) {
	f, err := a.in.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	loader := state.NewLoader()
	header, err := fsm.ReadSnapshot(bufio.NewReader(f), loader.Load)
	if err != nil {
		return nil, nil, noSnapshot(path, err)
	}
	s, err := loader.Finish(header)
	if err != nil {
		return nil, nil, noSnapshot(path, err)
	}
	return header, s.Publish(nil), nil
}

// sameCluster refuses a snapshot of another cluster that nobody asked for: no node that it names,
// or that led, is one of this cluster's.
func (a *app) sameCluster(ctx context.Context, header *boardpb.SnapshotHeader, other bool) error {
	if other {
		return nil
	}
	answer, err := a.askStatus(ctx, false)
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
func (a *app) restore(ctx context.Context, c *client.Client, boards []*state.Board, credentials []*boardpb.CredentialPut, yes confirmFlags, path string) error {
	answer, err := c.Boards(ctx)
	if err != nil {
		return refused(err)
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
		return &exitcode.Error{Status: exitcode.NotFound, Msg: path + " holds no board", Hint: "raftboard snapshot inspect " + nextstep.Quote(path)}
	}
	if ok, err := a.confirm(yes, "restore "+strings.Join(plan, "; ")); !ok {
		return err
	}
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "INCARNATION", "+REPLACES")}
	view := render.View{Lines: []render.Object{}, Table: table}
	for _, b := range boards {
		r, err := a.restoreBoard(ctx, c, b, there[b.Name()].GetIncarnation())
		if err != nil {
			return errors.Join(a.printRestored(view), err)
		}
		was := there[b.Name()].GetIncarnation()
		o := render.Obj("board", b.Name(), "rev", r.GetRev(), "incarnation", r.GetIncarnation(), "saved_rev", b.Rev())
		o.AddSet("replaces", was)
		view.Lines, view.Names = append(view.Lines, o), append(view.Names, b.Name())
		table.Row(b.Name(), num(r.GetRev()), r.GetIncarnation(), was)
	}
	// Credentials come last, so that no worker gets in before its board is back.
	return errors.Join(a.printRestored(view), a.restoreCredentials(ctx, c, credentials))
}

func (a *app) printRestored(view render.View) error {
	if len(view.Lines) == 0 {
		return nil
	}
	view.Object = render.Obj("boards", view.Lines)
	return a.out.Print(view)
}

// restoreBoard brings one board, and says every 16 MiB how far it is.
func (a *app) restoreBoard(ctx context.Context, c *client.Client, b *state.Board, replaces string) (*boardpb.Result, error) {
	const step = 16 << 20
	r, sent, next := c.RestoreBoard(b.Name()), 0, step
	err := b.Export(func(record *boardpb.SnapshotRecord) error {
		if sent += proto.Size(record); sent >= next {
			a.warn("board %s: %s sent", b.Name(), render.Bytes(uint64(sent)))
			next += step
		}
		return r.Record(ctx, record)
	})
	if err != nil {
		return nil, refused(err)
	}
	digest := b.Digest()
	return settled(r.Finish(ctx, b.Rev(), digest[:], replaces))
}
