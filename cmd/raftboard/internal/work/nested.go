package work

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/nextstep"
)

// nestedNoteTimeout bounds the read behind a note. The command itself reports a cluster that does not answer.
const nestedNoteTimeout = time.Second

// notingNested makes a command whose first argument is a pattern say when that pattern leaves nested items out.
func (a *app) notingNested(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && strings.HasSuffix(args[0], "/*") {
			a.noteNested(cmd.Context(), args[0])
		}
		return run(cmd, args)
	}
	return c
}

func (a *app) noteNested(ctx context.Context, pattern string) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, nestedNoteTimeout)
	defer cancel()
	below, _, _ := b.Queue(ctx, pattern+"/**", client.ReadOptions{}) // a board without nested keys refuses, and needs no note
	c := below.GetCounts()
	if n := c.GetReady() + c.GetHeld() + c.GetDelayed() + c.GetBlocked() + c.GetParked() + c.GetDone(); n > 0 {
		a.console.Warn("note: %s is one level and leaves out %s; %s matches them too", nextstep.Quote(pattern),
			cli.CountOf(n, "nested item"), nextstep.Quote(pattern+"*"))
	}
}
