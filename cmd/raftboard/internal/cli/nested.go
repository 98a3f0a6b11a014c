package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/internal/hint"
)

// These timeouts bound the read that noteNested makes. It waits briefly for the leader, and then takes a stale answer from any node. If
// that fails too, there is no note: the command itself reports a cluster that does not answer.
const (
	nestedNoteTimeout      = time.Second
	nestedNoteStaleTimeout = 3 * time.Second
)

// NotingNested wraps a command whose first argument is a pattern, so that it prints a note if the pattern leaves out nested items. For
// example, claims/* does not match claims/a/b.
func (rem *Remote) NotingNested(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && strings.HasSuffix(args[0], "/*") {
			rem.noteNested(cmd.Context(), args[0])
		}
		return run(cmd, args)
	}
	return c
}

func (rem *Remote) noteNested(ctx context.Context, pattern string) {
	b, err := rem.Board(ctx)
	if err != nil {
		return
	}
	quick, cancel := context.WithTimeout(ctx, nestedNoteTimeout+6*rem.roundTrip())
	defer cancel()
	below, _, err := b.Queue(quick, pattern+"/**", client.ReadOptions{}) // a board without nested keys refuses, and needs no note
	if err != nil && quick.Err() != nil {
		stale, cancel := context.WithTimeout(ctx, nestedNoteStaleTimeout)
		defer cancel()
		below, _, _ = b.Queue(stale, pattern+"/**", client.ReadOptions{Consistency: client.Stale})
	}
	c := below.GetCounts()
	if n := c.GetReady() + c.GetHeld() + c.GetDelayed() + c.GetBlocked() + c.GetParked() + c.GetCancelled() + c.GetDone(); n > 0 {
		rem.console.Warn("note: %s is one level and leaves out %s; %s matches them too", hint.Quote(pattern),
			CountOf(n, "nested item"), hint.Quote(pattern+"*"))
	}
}
