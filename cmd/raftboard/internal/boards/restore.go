package boards

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/filearchive"
	wirepb "raftboard/transport/pb"
)

// whatARestoreDoes is the help text that snapshot restore and board import share.
const whatARestoreDoes = `A restored board gets a new identity, called its incarnation. Its loops have ended, held items are
free, and lease handles and cursors from before are refused. Attached files that the backup holds
are restored first. If the store lacks others, the command names them after the restore, and exits
with 1. Schedules are paused until you resume them.`

func (a *app) snapshotRestoreCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	var only []string
	var newCluster, withCredentials, withErased bool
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
			file, err := a.openSnapshot(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			file.KeepPiped(a.notePipedInMemory)
			header, boards, err := file.proveSnapshot()
			if err != nil {
				return err
			}
			if err := file.files.lookBeside(ctx, args[0]); err != nil {
				return err
			}
			if err := a.checkOrigin(ctx, c, header, newCluster, withErased); err != nil {
				return err
			}
			for _, name := range only {
				if !slices.ContainsFunc(boards, func(b *storedBoard) bool { return b.name == name }) {
					return &exitcode.Error{Status: exitcode.NotFound, Msg: fmt.Sprintf("%s holds no board %s", args[0], name),
						Hint: "raftboard snapshot inspect " + hint.Quote(args[0])}
				}
			}
			if len(only) > 0 {
				boards = slices.DeleteFunc(boards, func(b *storedBoard) bool { return !slices.Contains(only, b.name) })
			}
			credentials, err := a.credentialsToRestore(ctx, c, header.GetCluster(), withCredentials)
			if err != nil {
				return err
			}
			return a.restore(ctx, c, file, boards, credentials, yes)
		}})
	c.Flags().StringSliceVar(&only, "only", nil, "restore only these boards (default: all in the file)")
	c.Flags().BoolVar(&newCluster, "new-cluster", false, "accept a backup that another cluster made")
	c.Flags().BoolVar(&withCredentials, "with-credentials", false, "also restore the tokens and client certificates that this cluster lacks")
	declareWithErased(c, &withErased)
	yes.Declare(c.Flags())
	return c
}

func (a *app) boardImportCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	var withErased bool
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
			file, err := a.openExport(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			file.KeepPiped(a.notePipedInMemory)
			var head savedBoard
			if err := file.Read(head.prove, file.damaged); err != nil {
				return err
			}
			file.files = &head.files
			newest, err := c.Boards(ctx)
			if err != nil {
				return cli.Refused(err)
			}
			// The file does not name its cluster, and one from another may hold the same text.
			if precedesErasure := head.WallMs < newest.GetCluster().GetScrubWallMs(); precedesErasure && !withErased {
				return olderThanErasure()
			}
			return a.restore(ctx, c, file, []*storedBoard{head.stored}, nil, yes)
		}})
	declareWithErased(c, &withErased)
	yes.Declare(c.Flags())
	return c
}

func declareWithErased(c *cobra.Command, withErased *bool) {
	c.Flags().BoolVar(withErased, "with-erased", false, "accept a backup that is older than an erasure, and brings that text back")
}

func olderThanErasure() error {
	return exitcode.Usagef("take a newer backup, or add --with-erased and erase those records again afterwards",
		"the backup is older than an erasure in this cluster, so it may bring erased text back")
}

// checkOrigin refuses a snapshot of another cluster, and one of this cluster that may hold erased text, unless a flag accepts that.
// A snapshot is of this cluster if it names one of this cluster's nodes, as a member or as an earlier leader.
func (a *app) checkOrigin(ctx context.Context, c *client.Client, header *boardpb.SnapshotHeader, acceptOther, acceptErased bool) error {
	const local = false // ask for the cluster's view, and not for one node's own
	answer, err := a.remote.AskStatus(ctx, local)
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
	isOwn := slices.ContainsFunc(answer.GetNodes(), func(n *wirepb.NodeState) bool { return named[n.GetId()] })
	// The status has the scrub point too, but from a node that may have yet to apply the erasure.
	newest, err := c.Boards(ctx)
	if err != nil {
		return cli.Refused(err)
	}
	precedesErasure := isOwn && header.GetApplied() < newest.GetCluster().GetScrubIndex()
	switch {
	case !isOwn && !acceptOther:
		return exitcode.Usagef("say so with --new-cluster", "the snapshot is of another cluster: none of its nodes is a node of this one")
	case precedesErasure && !acceptErased:
		return olderThanErasure()
	}
	return nil
}

// restore asks for confirmation of its plan, and then replaces the boards one after the other.
func (a *app) restore(ctx context.Context, c *client.Client, file savedFile, boards []*storedBoard, credentials []*boardpb.CredentialPut, yes cli.ConfirmFlags) error {
	answer, err := c.Boards(ctx)
	if err != nil {
		return cli.Refused(err)
	}
	there := map[string]*wirepb.BoardRow{}
	for _, row := range answer.GetBoards() {
		there[row.GetName()] = row
	}
	if err := checkLevel(file, boards, answer.GetCluster().GetLevel()); err != nil {
		return err
	}
	var plan []string
	for _, b := range boards {
		now := "which is not there now"
		if row := there[b.name]; row.GetIncarnation() != "" {
			now = fmt.Sprintf("in the place of the one at rev %d", row.GetRev())
		}
		plan = append(plan, fmt.Sprintf("board %s as it was at rev %d, %s", b.name, b.rev, now))
	}
	if len(credentials) > 0 {
		plan = append(plan, fmt.Sprintf("%d of the saved credentials", len(credentials)))
	}
	if len(plan) == 0 {
		return &exitcode.Error{Status: exitcode.NotFound, Msg: file.path + " holds no board", Hint: "raftboard snapshot inspect " + hint.Quote(file.path)}
	}
	forecast := forecastRestore(answer.GetCluster(), there, boards)
	a.warnBeyondBudgets(forecast)
	if ok, err := a.console.Confirm(yes, "restore "+strings.Join(plan, "; ")); !ok {
		return err
	}
	// The files come first, so that no worker gets an item whose files are not back yet.
	wanted := filearchive.Sizes{}
	var withFiles []string
	for _, b := range boards {
		if files := file.files.byBoard[b.name]; len(files) > 0 {
			maps.Copy(wanted, files)
			withFiles = append(withFiles, b.name)
		}
	}
	if err := a.restoreFiles(ctx, c, file, wanted); err != nil {
		a.console.Warn("no board was changed")
		return err
	}
	u := newUpload(a, c, there)
	if err := u.send(ctx, file, boards); err != nil {
		return errors.Join(u.printRestored(), u.explainNoRoom(err, forecast, boards))
	}
	// Credentials come last, so that no worker gets in before its board is back.
	return errors.Join(u.printRestored(), a.restoreCredentials(ctx, c, credentials), a.finishFiles(ctx, c, file, withFiles))
}

// checkLevel refuses a saved board whose records a cluster at this level cannot store. The nodes
// would refuse it too, but only after the upload.
func checkLevel(file savedFile, boards []*storedBoard, level uint32) error {
	if level >= fsm.MaxLevel {
		return nil
	}
	return file.eachRecord(boards, func(record *boardpb.SnapshotRecord) error {
		needed := state.RecordLevel(record)
		if needed <= level {
			return nil
		}
		return cli.Refused(&client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: uint64(needed),
			Message: fmt.Sprintf("board %s was saved at feature level %d, and the cluster is at level %d", record.Board, needed, level),
			Hint:    "run every node with the new binary and without --max-feature-level, then restore again"}})
	}, func(*storedBoard) error { return nil })
}
