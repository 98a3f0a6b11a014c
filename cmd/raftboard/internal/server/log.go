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
	return cli.Noun(cli.Verb{Use: "log", Short: "Convert the Raft log of a stopped node",
		Example: `raftboard log convert --to wal --data-dir /var/lib/raftboard`},
		a.logConvertCommand())
}

func (a *app) logConvertCommand() *cobra.Command {
	var to, dir string
	c := cli.Leaf(cli.Verb{Use: "convert", Short: "Move a stopped node's log to another kind of store",
		Long: `The node switches to the copy only after it has been read back. After an interruption the log is
intact: run the command again.`,
		Example: `raftboard log convert --to wal --data-dir /var/lib/raftboard`,
		Args:    cobra.NoArgs,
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
	c.Flags().StringVar(&to, "to", "", "the store to convert to, boltdb or wal; required")
	c.Flags().StringVar(&dir, "data-dir", cli.DefaultDataDir, "the data directory of the stopped node")
	cli.FromEnv(c.Flags(), "data-dir")
	return c
}
