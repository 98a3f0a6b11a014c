package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
)

func (a *app) boardSnapshotCommand() *cobra.Command {
	var to string
	c := leaf(verb{use: "snapshot [NAME]", short: "Write all that a board holds, as it is at one rev, as JSON lines (operator)",
		long: "History, leases, loops and events are in it. Its last line says how many records there are and what they sum up to,\n" +
			"so that a cut file is noticed. With --to the file appears only when it is whole, and an existing one is not replaced.",
		examples: [2]string{`raftboard board snapshot apollo --to apollo.jsonl`,
			`raftboard board snapshot apollo | jq -r 'select(.entry.key == "plan") | .value'`},
		args: cobra.MaximumNArgs(1),
		run: func(ctx context.Context, args []string) error {
			b, err := a.boardOf(ctx, args)
			if err != nil {
				return err
			}
			if userfile.IsStdout(to) { // without the check, which holds the whole board in memory
				return a.save(to, "", userfile.Content{Write: exportOf(ctx, b, nil).Write})
			}
			return a.saveExport(ctx, b, to)
		}})
	c.Flags().StringVar(&to, "to", "-", "file to write; - is standard output")
	c.ValidArgsFunction = a.completeBoards
	return c
}

// replayHint is for a name that is taken.
func replayHint(path string) string {
	return "; raftboard board replay " + nextstep.Quote(path) + " shows what it is"
}

// exportOf is a board as the content of a file. Its check replays the export and fills in head.
func exportOf(ctx context.Context, b *client.Board, head *client.Exported) userfile.Content {
	return userfile.Content{Write: func(w io.Writer) error {
		_, err := b.Export(ctx, w)
		return exportError(err)
	}, Check: func(r io.Reader) (err error) {
		_, *head, err = replayExport("the copy", r)
		return err
	}}
}

// saveExport writes a board to a new file, folded once before it counts.
func (a *app) saveExport(ctx context.Context, b *client.Board, path string) error {
	var head client.Exported
	if err := a.save(path, replayHint(path), exportOf(ctx, b, &head)); err != nil {
		return err
	}
	return a.printSaved(path, exportObject(path, head), exportLine(path, head, "saved"))
}

// closeBoard cannot be undone, so it saves the open board first. The final state then replaces that copy.
// Standard output can be written only once, which must be after the last write to the board.
func (a *app) closeBoard(ctx context.Context, c *client.Client, name, path string) error {
	var head client.Exported
	export, toFile := exportOf(ctx, c.Board(name), &head), !userfile.IsStdout(path)
	if toFile {
		if err := userfile.Create(path, replayHint(path), export); err != nil {
			return err
		}
	}
	_, err := settled(c.CloseBoard(ctx, name))
	switch {
	case err != nil:
	case toFile:
		err = userfile.Replace(path, export)
	default:
		err = a.save(path, "", export)
	}
	if err == nil {
		return a.printSaved(path, exportObject(path, head), exportLine(path, head, "closed the board and saved"))
	}
	if toFile {
		a.warn("warning: %s is a copy from just before the close, and may lack the last writes", path)
	}
	a.suggest("nothing was deleted; to finish: raftboard board close %s --to NEW_FILE --yes", name)
	return err
}

func (a *app) boardCloseCommand() *cobra.Command {
	var to string
	var yes confirmFlags
	c := leaf(verb{use: "close NAME", short: "End a board, and write all it holds as JSON lines (operator)",
		long: "From then on writes are refused as stopping and reads go on. The file is that of raftboard board snapshot. If it\n" +
			"cannot be written, the board stays open. With --to - the board is closed first. Closing it again changes nothing.",
		examples: [2]string{`raftboard board close apollo --yes`, `raftboard board close apollo --to /backup/apollo.jsonl --yes`},
		args:     cobra.ExactArgs(1),
		run: func(ctx context.Context, args []string) error {
			name := args[0]
			if to == "" {
				to = name + ".jsonl"
			}
			if ok, err := a.confirm(yes, "close board "+name+": it will take no writes"); !ok {
				return err
			}
			a.claimStdout(to)
			c, err := a.connect(ctx)
			if err != nil {
				return err
			}
			return a.closeBoard(ctx, c, name, to)
		}})
	c.Flags().StringVar(&to, "to", "", "file for the snapshot, or - for standard output; NAME.jsonl if not given")
	yes.declare(c.Flags())
	c.ValidArgsFunction = a.completeBoards
	return c
}

func (a *app) boardStopCommand() *cobra.Command {
	var yes confirmFlags
	c := leaf(verb{use: "stop NAME", short: "End a board without a snapshot: all writes and waits end, reads go on (operator)",
		long:     "What raftboard board close does, without the file. Both can follow it: a stopped board stays as it is.",
		examples: [2]string{`raftboard board stop apollo`, `raftboard board stop apollo --yes`},
		args:     cobra.ExactArgs(1),
		run: func(ctx context.Context, args []string) error {
			if ok, err := a.confirm(yes, "stop board "+args[0]+": it will take no writes"); !ok {
				return err
			}
			return a.admin(ctx, "stopped board "+args[0], func(c *client.Client) (*boardpb.Result, error) { return c.CloseBoard(ctx, args[0]) })
		}})
	yes.declare(c.Flags())
	c.ValidArgsFunction = a.completeBoards
	return c
}

func (a *app) boardForkCommand() *cobra.Command {
	var at uint64
	c := leaf(verb{use: "fork NAME NEWNAME", short: "Make a board of what another holds, or held at a rev (operator)",
		long: "Keys with their history, items and marks come along; loops, counters and events do not, and work that was held is\n" +
			"free. The fork goes on from that rev; versions and generations go on above those of NAME, so none is given twice.",
		examples: [2]string{`raftboard board fork apollo retry`, `raftboard board fork apollo retry --at-rev 41`},
		args:     cobra.ExactArgs(2),
		run: func(ctx context.Context, args []string) error {
			return a.admin(ctx, fmt.Sprintf("forked board %s as %s", args[0], args[1]), func(c *client.Client) (*boardpb.Result, error) {
				return c.ForkBoard(ctx, args[0], args[1], at)
			})
		}})
	c.Flags().Uint64Var(&at, "at-rev", 0, "as it was right after this rev, as far as history is kept; 0 is now")
	c.ValidArgsFunction = a.completeBoards
	return c
}

// stateWord tells an open board from a closed one.
func stateWord(closedRev uint64) string {
	if closedRev > 0 {
		return fmt.Sprintf("closed at rev %d", closedRev)
	}
	return "open"
}

func exportError(err error) error {
	if errors.Is(err, client.ErrExportDamaged) {
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: err.Error(), Hint: "take it again"}
	}
	return refused(err)
}

func (a *app) boardReplayCommand() *cobra.Command {
	return leaf(verb{use: "replay FILE", short: "Fold a snapshot of a board without a server, and print the digest it comes to",
		long:     "The digest is the one that raftboard board describe showed at that rev. A file that is cut off or changed is refused.",
		examples: [2]string{`raftboard board replay apollo.jsonl`, `raftboard board replay apollo.jsonl -o json`},
		args:     cobra.ExactArgs(1),
		run: func(_ context.Context, args []string) error {
			_, head, err := a.replayed(args[0])
			if err != nil {
				return err
			}
			return a.out.Print(render.View{Object: exportObject(args[0], head), Names: args, Text: exportLine(args[0], head, "replayed")})
		}})
}

// replayed is the board that an export holds. The digest of what it comes to is the one its
// first line names, or it is refused.
func (a *app) replayed(path string) (*state.Board, client.Exported, error) {
	f, err := a.in.Open(path)
	if err != nil {
		return nil, client.Exported{}, err
	}
	defer f.Close()
	return replayExport(userfile.Label(path), userfile.Decoded(f))
}

func replayExport(label string, r io.Reader) (*state.Board, client.Exported, error) {
	bad := func(format string, args ...any) error {
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: label + ": " + fmt.Sprintf(format, args...),
			Hint: "raftboard board snapshot NAME --to FILE makes a new one; a file of all boards is for raftboard snapshot restore"}
	}
	fold := state.NewReplay()
	head, err := client.ReadExport(r, fold.Take)
	if err != nil {
		return nil, head, bad("%v", err)
	}
	b, err := fold.Board(head.Board)
	switch {
	case err != nil:
		return nil, head, bad("%v", err)
	case b == nil:
		return nil, head, bad("it holds no head of board %q", head.Board)
	}
	if got := fmt.Sprintf("%x", b.Digest()); got != head.Digest || b.Rev() != head.Rev {
		return nil, head, bad("it comes to digest %s at rev %d, its first line says %s at rev %d", got, b.Rev(), head.Digest, head.Rev)
	}
	return b, head, nil
}

func exportObject(path string, h client.Exported) render.Object {
	return render.Obj("file", path, "board", h.Board, "incarnation", h.Incarnation, "rev", h.Rev, "records", h.Records,
		"digest", h.Digest, "sha256", h.SHA256, "time", render.Time(h.WallMs))
}

func exportLine(path string, h client.Exported, did string) string {
	return fmt.Sprintf("%s %s  board %s  rev %d  %d records  digest %s", did, path, h.Board, h.Rev, h.Records, h.Digest)
}
