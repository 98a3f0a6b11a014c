package server

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/node"
)

func (a *app) logCommand() *cobra.Command {
	return cli.Noun("log", "The Raft log of a node that is stopped", a.logConvertCommand())
}

func (a *app) logConvertCommand() *cobra.Command {
	var to, dir string
	c := cli.Leaf(cli.Verb{Use: "convert", Short: "Let a stopped node keep its log in another kind of store",
		Long: "The log is copied and read back before the data directory says that the copy counts. When it is\n" +
			"interrupted, the node starts with the log that it had or with the copy, and either is whole: run it again.",
		Examples: [2]string{`raftboard log convert --to wal --data-dir /var/lib/raftboard`,
			`raftboard log convert --to boltdb --data-dir ./data`},
		Args: cobra.NoArgs,
		Run: func(context.Context, []string) error {
			if to != node.BoltLog && to != node.WALLog {
				return exitcode.Usagef("--to "+node.WALLog, "--to %q is neither %s nor %s", to, node.BoltLog, node.WALLog)
			}
			entries, err := node.ConvertLog(dir, to)
			if err != nil {
				return startError(err)
			}
			if !a.g.Quiet {
				_, _ = fmt.Fprintf(a.console.Stderr, "%s keeps its log as %s; %d entries were copied\n", dir, to, entries)
			}
			return nil
		}})
	c.Flags().StringVar(&to, "to", "", "boltdb or wal")
	c.Flags().StringVar(&dir, "data-dir", "/var/lib/raftboard", "of the node")
	cli.FromEnv(c.Flags(), "data-dir")
	return c
}
