package boards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/compressed"
)

func (a *app) boardSnapshotCommand() *cobra.Command {
	var to string
	var compress compression
	c := cli.Leaf(cli.Verb{Use: "snapshot [NAME]", Short: "Save one board as JSON Lines (roles operator and backup)",
		Long: `The file has history, leases, loops and events, then a checksum, and then the attached files, unless
the nodes run with --attachments. It holds every acknowledged write, so it needs a majority of nodes;
--consistency stale takes what one node has. An existing file is never replaced.`,
		Example: `raftboard board create vega
raftboard board snapshot vega --to vega.jsonl`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if err := compress.decide(a.console, to); err != nil {
				return err
			}
			b, err := a.boardOf(ctx, args)
			if err != nil {
				return err
			}
			export := b.Export
			if a.staleBackup() {
				export = b.ExportStale
			}
			return a.saveExport(ctx, export, to, &compress)
		}})
	c.Flags().StringVar(&to, "to", "-", "write to this file, or - for standard output")
	compress.declare(c)
	c.ValidArgsFunction = a.completer.Boards
	return c
}

// replayHint returns the end of the hint that the user gets if the file to be saved exists already.
func replayHint(path string) string {
	return "; raftboard board replay " + hint.Quote(path) + " shows what it is"
}

// exporter is Export or ExportStale of a board.
type exporter func(context.Context, io.Writer) (client.Exported, error)

// exportOf returns a board's export as the content of a file. The content's Check verifies the digest and
// fills in head.
func (a *app) exportOf(ctx context.Context, export exporter, head *savedBoard) userfile.Content {
	return userfile.Content{Write: func(w io.Writer) error {
		_, err := export(ctx, w)
		return exportError(err)
	}, Check: func(r io.Reader) error {
		if err := head.prove(r); err != nil {
			return a.noExport("the copy", err)
		}
		return nil
	}}
}

// saveExport writes a board to standard output or to a new file. The file appears only after it has been checked.
func (a *app) saveExport(ctx context.Context, export exporter, path string, compress *compression) error {
	var head savedBoard
	if err := a.console.Save(path, replayHint(path), compress.of(a.exportOf(ctx, export, &head))); err != nil {
		return err
	}
	if userfile.IsStdout(path) {
		a.noteFiles(&head.files, nil)
		return a.unsavedFiles(&head.files)
	}
	return cmp.Or(a.console.PrintSaved(path, a.exportObject(path, head), exportLine(path, head, "saved")), a.unsavedFiles(&head.files))
}

// closeBoard closes a board and saves it. Closing cannot be undone, so a file first gets a copy of the open
// board, which the final state then replaces. Standard output can be written only once, so it gets only the
// final state.
func (a *app) closeBoard(ctx context.Context, c *client.Client, name, path string, compress *compression) error {
	var head savedBoard
	export := compress.of(a.exportOf(ctx, c.Board(name).Export, &head))
	toFile := !userfile.IsStdout(path)
	if toFile {
		if err := userfile.Create(path, replayHint(path), export); err != nil {
			return err
		}
	}
	r, closeErr := c.CloseBoard(ctx, name)
	_, err := cli.Settled(r, closeErr)
	switch {
	// The close was forbidden or never proposed, so the board is known to be open.
	case errors.Is(closeErr, client.ErrForbidden), errors.Is(closeErr, client.ErrNotDone):
		if toFile { // the board is still open, and the copy would block the next try
			_ = os.Remove(path)
		}
		return err
	// After any other error, the board may or may not be closed. The warnings below say how to finish.
	case err != nil:
	case toFile:
		err = userfile.Replace(path, export)
	default:
		err = a.console.Save(path, "", export)
	}
	if err == nil {
		return cmp.Or(a.console.PrintSaved(path, a.exportObject(path, head), exportLine(path, head, "closed the board and saved")), a.unsavedFiles(&head.files))
	}
	if toFile {
		a.console.Warn("warning: %s is a copy from just before the close, and may lack the last writes", path)
	}
	a.console.Suggest("nothing was deleted; to finish: {board-close $name --to NEW_FILE --yes}", name)
	return err
}

func (a *app) boardCloseCommand() *cobra.Command {
	var to string
	var compress compression
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "close NAME", Short: "Save a board to a file and make it read-only for good (operators only)",
		Long: `If the file cannot be written, the board stays open. With --to -, the board is closed first.`,
		Example: `raftboard board create skylab
raftboard board close skylab --yes`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			name := args[0]
			if to == "" {
				to = name + ".jsonl"
				if compress.on {
					to += compressed.Suffix
				}
			}
			if err := compress.decide(a.console, to); err != nil {
				return err
			}
			if ok, err := a.console.Confirm(yes, "close board "+name+": it will take no writes"); !ok {
				return err
			}
			a.console.ClaimStdout(to)
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			return a.closeBoard(ctx, c, name, to, &compress)
		}})
	c.Flags().StringVar(&to, "to", "", "write to this file, or - for standard output (default: NAME.jsonl)")
	compress.declare(c)
	yes.Declare(c.Flags())
	c.ValidArgsFunction = a.completer.Boards
	return c
}

func (a *app) boardStopCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "stop NAME", Short: "Make a board read-only for good (operators only)",
		Long: `All writes and waits end. You can still save, fork or delete the board.`,
		Example: `raftboard board create mercury
raftboard board stop mercury --yes`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if ok, err := a.console.Confirm(yes, "stop board "+args[0]+": it will take no writes"); !ok {
				return err
			}
			return a.admin(ctx, "stopped board "+args[0], func(c *client.Client) (*boardpb.Result, error) { return c.CloseBoard(ctx, args[0]) })
		}})
	yes.Declare(c.Flags())
	c.ValidArgsFunction = a.completer.Boards
	return c
}

func (a *app) boardForkCommand() *cobra.Command {
	var at uint64
	c := cli.Leaf(cli.Verb{Use: "fork NAME NEWNAME", Short: "Copy a board, as it is now or as it was at a rev (operators only)",
		Long: `The copy has the keys, their history and the items, but no loops, counters or events. Items that
were held are free, and schedules are paused.`,
		Example: `raftboard board create orion
raftboard board fork orion orion-retry`,
		Args: cobra.ExactArgs(2),
		Run: func(ctx context.Context, args []string) error {
			err := a.admin(ctx, fmt.Sprintf("forked board %s as %s", args[0], args[1]), func(c *client.Client) (*boardpb.Result, error) {
				return c.ForkBoard(ctx, args[0], args[1], at)
			})
			if err == nil {
				a.notePausedSchedules(ctx, args[1])
			}
			return err
		}})
	c.Flags().Uint64Var(&at, "at-rev", 0, "copy the state right after this rev (default: now)")
	c.ValidArgsFunction = a.completer.Boards
	return c
}

func exportError(err error) error {
	if errors.Is(err, client.ErrExportDamaged) {
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: err.Error(), Hint: "take it again"}
	}
	return cli.Refused(err)
}

func (a *app) boardReplayCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "replay FILE", Short: "Check a saved board without a server, and print its checksum",
		Long: `The checksum equals the digest that "raftboard board describe" showed at that rev. A file that was
cut short or changed is refused.`,
		Example: `raftboard board create lyra
raftboard board close lyra --yes
raftboard board replay lyra.jsonl`,
		Args: cobra.ExactArgs(1),
		Run: func(_ context.Context, args []string) error {
			file, err := a.openExport(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			var head savedBoard
			if err := file.Read(head.prove, file.damaged); err != nil {
				return err
			}
			return a.console.Out.Print(render.View{Object: a.exportObject(args[0], head), Names: args, Text: exportLine(args[0], head, "replayed")})
		}})
}

func (a *app) exportObject(path string, h savedBoard) render.Object {
	return a.noteFiles(&h.files, render.Obj("file", path, "board", h.Board, "incarnation", h.Incarnation, "rev", h.Rev, "records", h.Records,
		"digest", h.Digest, "sha256", h.SHA256, "time", render.Time(h.WallMs)))
}

func exportLine(path string, h savedBoard, did string) string {
	return fmt.Sprintf("%s %s  board %s  rev %d  %d records  digest %s", did, path, h.Board, h.Rev, h.Records, h.Digest)
}
