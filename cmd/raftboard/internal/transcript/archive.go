package transcript

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) archiveCommand() *cobra.Command {
	var desk string
	var dryRun bool
	var c *cobra.Command
	q := &wirepb.ArchiveQuery{}
	c = cli.Leaf(cli.Verb{Use: "archive FILE", Short: "Move summarized messages to a file, to make room (operators only)",
		Long: `It syncs a new JSON Lines file before it removes anything. The digests stay, and citations resolve
to them. The board cannot read the file back. After an interruption, keep the file and run the
command again with a new name.`,
		Example: `raftboard transcript archive --dry-run`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if !dryRun && (len(args) == 0 || userfile.IsStdout(args[0])) {
				return exitcode.Usagef(a.console.Hint("{transcript-archive}"), "name a new file: the messages must be on disk before they are freed")
			}
			if c.Flags().Changed("through") && q.Through == 0 {
				return exitcode.Usagef("leave it out to archive every digested message", "--through 0 names no message")
			}
			if c.Flags().Changed("desk") {
				q.Desk = &desk
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			if !dryRun {
				return a.archiveTo(ctx, b, q, args[0])
			}
			_, count, err := a.saveMessages(ctx, b, q, io.Discard)
			if err != nil {
				return err
			}
			return a.console.Out.Print(render.View{Object: render.Obj("messages", count, "dry_run", true), Text: fmt.Sprintf("would archive %d messages", count)})
		}})
	c.Flags().StringVar(&desk, "desk", "", "archive only this desk (default: every desk)")
	c.Flags().Uint64Var(&q.Through, "through", 0, "archive only messages up to this number")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "count the messages, and write no file")
	return c
}

func (a *app) archiveTo(ctx context.Context, b *client.Board, q *wirepb.ArchiveQuery, path string) error {
	// This ends the hint of the error for a file that exists already.
	const keep = ", and keep that one: it may hold the only copy of its messages"
	if err := userfile.Absent(path, keep); err != nil {
		return err
	}
	first, _, err := b.PlanArchive(ctx, q, client.ReadOptions{})
	if err != nil {
		return cli.Refused(err)
	}
	var count, freed uint64
	if first.GetStep() == nil {
		return a.console.Out.Print(render.View{Object: render.Obj("messages", count, "freed_bytes", freed),
			Text: "no digested messages are left to archive; raftboard transcript digest shows what to summarize next"})
	}
	var removals []*boardpb.ArchiveMessages
	err = userfile.Create(path, keep, userfile.Content{Write: func(w io.Writer) (err error) {
		removals, count, err = a.saveMessages(ctx, b, q, w)
		return err
	}})
	if err != nil {
		return err
	}
	for _, removal := range removals {
		r, err := cli.Settled(b.ArchiveMessages(ctx, removal))
		if err != nil {
			a.console.Warn("keep %s: some of its messages may have left the board; to free the rest, archive again to a new file", path)
			return err
		}
		freed += r.GetTally().GetPurgedBytes()
	}
	return a.console.Out.Print(render.View{Object: render.Obj("messages", count, "freed_bytes", freed, "file", path), Names: []string{path},
		Text: fmt.Sprintf("archived %d messages to %s and freed %s", count, path, render.Bytes(freed))})
}

// saveMessages writes one line for each message that is to be archived, and returns the commands that remove
// those messages from the board. It warns of messages that somebody has yet to read or answer.
func (a *app) saveMessages(ctx context.Context, b *client.Board, q *wirepb.ArchiveQuery, w io.Writer) (
	removals []*boardpb.ArchiveMessages, count uint64, _ error) {
	planned := newPlannedMail()
	for {
		page, _, err := b.PlanArchive(ctx, q, client.ReadOptions{})
		if err != nil {
			return nil, 0, cli.Refused(err)
		}
		if page.GetStep() == nil {
			return removals, count, a.warnOfUnread(ctx, b, planned)
		}
		for _, row := range page.Rows {
			o := jsonform.ArchivedMessage(row, page.Step.Digest)
			if _, err := w.Write(append(render.AppendJSON(nil, o, true), '\n')); err != nil {
				return nil, 0, err
			}
			planned.add(row)
			count++
		}
		// A page's Step is the command that removes its messages. It also tells the next read where to go on.
		removals = append(removals, page.Step)
		q.After = page.Step
	}
}
