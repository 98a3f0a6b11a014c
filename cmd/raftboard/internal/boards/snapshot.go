package boards

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

func (a *app) snapshotCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "snapshot", Short: "Back up and restore the whole cluster",
		Example: `raftboard snapshot save backup.snap
raftboard snapshot inspect backup.snap`},
		a.snapshotSaveCommand(), a.snapshotInspectCommand(), a.snapshotRestoreCommand())
}

func (a *app) snapshotSaveCommand() *cobra.Command {
	var node string
	var compress compression
	c := cli.Leaf(cli.Verb{Use: "save FILE", Short: "Write a backup of the whole cluster to a file",
		Long: `The backup holds every acknowledged write, so it needs a majority of nodes; --consistency stale
takes what one node has. It also holds the attached files, unless the nodes run with --attachments.
The file appears only once it is complete and checked, and never replaces another. With - as FILE
it goes to standard output, so check the exit code.`,
		Example: `raftboard snapshot save "backup-$(date +%F).snap"
raftboard snapshot save compressed.snap.zst`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			a.console.ClaimStdout(args[0])
			if userfile.IsStdout(args[0]) && a.console.StdoutTerminal {
				return exitcode.Usagef(a.console.Hint("{snapshot-save board.snap}"), "a snapshot is binary, and standard output is a terminal")
			}
			if err := compress.decide(a.console, args[0]); err != nil {
				return err
			}
			if node != "" {
				if err := a.pinNode(ctx, node); err != nil {
					return err
				}
			}
			return a.saveSnapshot(ctx, args[0], &compress)
		}})
	compress.declare(c)
	c.Flags().StringVar(&node, "node", "", "take the backup from the node with this name or id (default: any node)")
	return c
}

// pinNode makes the address of one node the only endpoint.
func (a *app) pinNode(ctx context.Context, node string) error {
	answer, err := a.remote.AskStatus(ctx, false)
	if err != nil {
		return err
	}
	for _, n := range answer.GetNodes() {
		if n.GetName() == node || n.GetId() == node {
			a.remote.Close()
			a.g.Endpoints = []string{n.GetGrpcAddr()}
			return nil
		}
	}
	return &exitcode.Error{Status: exitcode.NotFound, Msg: "no node is called " + node, Hint: a.console.Hint("{node-list}")}
}

// staleBackup tells whether the user asked for a backup without a majority, and warns of what it may lack.
func (a *app) staleBackup() bool {
	stale := a.remote.Reading().Consistency == client.Stale
	if stale {
		a.console.Warn("warning: with --consistency stale the copy is what one node has, and may lack acknowledged writes")
	}
	return stale
}

// saveSnapshot writes a snapshot to standard output or to a new file. The file appears only after it has been checked.
func (a *app) saveSnapshot(ctx context.Context, path string, compress *compression) error {
	c, err := a.remote.Cluster(ctx)
	if err != nil {
		return err
	}
	snapshot := c.Snapshot
	if a.staleBackup() {
		snapshot = c.SnapshotStale
	}
	var files savedFiles
	var index, term uint64
	var header *boardpb.SnapshotHeader
	content := userfile.Content{Write: func(w io.Writer) (err error) {
		index, term, err = snapshot(ctx, w)
		return cli.Refused(err)
	}, Check: func(r io.Reader) (err error) {
		if header, err = readSnapshot(r, files.take, files.readArchive); err != nil {
			return fmt.Errorf("the copy is damaged: %w", err)
		}
		return nil
	}}
	if err := a.console.Save(path, "; raftboard snapshot inspect "+hint.Quote(path)+" shows what it is", compress.of(content)); err != nil {
		return err
	}
	o := render.Obj("file", path, "index", index, "term", term, "format", header.GetFormat(), "digest",
		fmt.Sprintf("%x", header.GetDigest()))
	line := fmt.Sprintf("saved %s  index %d  term %d  digest %x", path, index, term, header.GetDigest())
	return cmp.Or(a.console.PrintSaved(path, a.noteFiles(&files, o), line), a.unsavedFiles(&files))
}

// boardTally counts what a snapshot holds of one board.
type boardTally struct {
	rev                            uint64
	entries, leases, loops, events uint64
}

func (a *app) snapshotInspectCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "inspect FILE", Short: "Check a backup and list its contents, without a server",
		Example: `raftboard snapshot save check.snap
raftboard snapshot inspect check.snap`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			f, err := a.openSnapshot(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			var order []string
			tallies := map[string]*boardTally{}
			count := func(r *boardpb.SnapshotRecord) error {
				t := tallies[r.GetBoard()]
				if t == nil {
					t = &boardTally{}
					tallies[r.GetBoard()] = t
					order = append(order, r.GetBoard())
				}
				t.count(r)
				return f.files.take(r)
			}
			var header *boardpb.SnapshotHeader
			err = f.Read(func(r io.Reader) (err error) {
				header, err = readSnapshot(r, count, f.files.readArchive)
				return err
			}, f.damaged)
			if err != nil {
				return err
			}
			if err := f.files.lookBeside(ctx, args[0]); err != nil {
				return err
			}
			return a.printSnapshot(args[0], header, order, tallies, f.files)
		}})
}

func (a *app) noSnapshot(path string, err error) error {
	return &exitcode.Error{Status: exitcode.Unacceptable, Msg: fmt.Sprintf("%s is no whole snapshot: %v", userfile.Label(path), err),
		Hint: a.console.Hint("{snapshot-save FILE} makes a new one; the file of one board is for {board-import}")}
}

func (t *boardTally) count(r *boardpb.SnapshotRecord) {
	switch rec := r.GetRecord().(type) {
	case *boardpb.SnapshotRecord_Head:
		t.rev = rec.Head.GetRev()
	case *boardpb.SnapshotRecord_Entry:
		t.entries++
	case *boardpb.SnapshotRecord_Lease:
		t.leases++
	case *boardpb.SnapshotRecord_Loop:
		t.loops++
	case *boardpb.SnapshotRecord_Event:
		t.events++
	}
}

func (a *app) printSnapshot(path string, h *boardpb.SnapshotHeader, order []string, tallies map[string]*boardTally, files *savedFiles) error {
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "VERSIONS", "LEASES", "LOOPS", "EVENTS"),
		Title: fmt.Sprintf("SNAPSHOT %s   format %d   index %d   term %d   digest %x   checksum ok", path, h.GetFormat(),
			h.GetApplied(),
			h.GetTerm(), h.GetDigest())}
	boards := []render.Object{}
	for _, name := range order {
		if name == "" {
			continue // records of the cluster
		}
		t := tallies[name]
		table.Row(name, cli.Num(t.rev), cli.Num(t.entries), cli.Num(t.leases), cli.Num(t.loops), cli.Num(t.events))
		boards = append(boards, render.Obj("board", name, "rev", t.rev, "versions", t.entries, "leases", t.leases,
			"loops", t.loops, "events", t.events))
	}
	o := render.Obj("file", path, "format", h.GetFormat(), "index", h.GetApplied(), "term", h.GetTerm(),
		"digest", fmt.Sprintf("%x", h.GetDigest()), "boards", boards)
	return a.console.Out.Print(render.View{Object: a.noteFiles(files, o), Names: []string{path}, Table: table})
}
