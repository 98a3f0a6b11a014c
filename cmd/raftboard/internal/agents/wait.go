package agents

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
)

func (a *app) waitCommand() *cobra.Command {
	var long time.Duration
	var after uint64
	var stay bool
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "wait [PATH|ID|kv:PATTERN|lease:PATTERN|phase:ID|desk:NAME]…", Short: "Wait until another agent changes something",
		Long: `wait needs --loop. It returns when another agent changes a file that the loop has not viewed since,
when a member ends, when nobody is left at work, or when the board stops. PATH or ID narrows the
files. The other arguments add keys, leases, phases and desks. If nothing happens in time, wait
exits with 124.`,
		Example: `LOOP=$(raftboard loop open -o name)
raftboard append facts/port 8970 --as scout
raftboard wait 'kv:facts/**' --loop $LOOP --for 1m`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			switch {
			case a.g.Loop == "":
				return exitcode.Usagef(a.console.Hint("{loop-open}"), "a loop waits, for what it has not seen: name it with --loop or RAFTBOARD_LOOP")
			case long < 0 || long > client.MaxNewsWait:
				return exitcode.Usagef("--for 5m", "--for %v is not between 0 and %v", long, client.MaxNewsWait)
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			l := b.AttachLoop(a.g.Loop)
			key, release := a.remote.Conn.ReserveKey() // an idempotency key, which also names the wait if it must be withdrawn
			defer release()
			for i, arg := range args {
				if strings.HasPrefix(arg, "kv:") || strings.HasPrefix(arg, "lease:") {
					args[i] = cli.AsPattern(arg)
				}
			}
			op := &boardpb.FileWait{Watch: args, WaitMs: long.Milliseconds(), AfterRev: after, Stay: stay}
			watchesMoreThanFiles := slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, ":") })
			onlyFromNow := after == 0 && c.Flags().Changed("after")
			// For keys, leases, phases and desks, Resume reports all that the loop has not seen yet, and not only the changes from now on.
			op.Resume = watchesMoreThanFiles && !onlyFromNow
			r, err := cli.Settled(l.Do(client.WithIdempotencyKey(ctx, key), &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: op}}))
			if ctx.Err() != nil {
				a.remote.WaitNoMore(ctx, l, key)
			}
			if err != nil {
				return err
			}
			if r.GetField() == "nobody_active" && !a.console.Out.Machine() {
				defer a.console.Warn("--stay waits for members that come later")
			}
			return a.console.PrintResult(r, r.GetFile().GetText())
		}})
	c.Flags().DurationVar(&long, "for", client.MaxNewsWait, "wait at most this long, capped by the board's max_file_wait_ms; 0 answers at once")
	c.Flags().Uint64Var(&after, "after", 0, "report changes other than to files after this rev, or from now with 0 (default: all that the loop has not seen since it opened)")
	c.Flags().BoolVar(&stay, "stay", false, "keep waiting even when nobody is at work")
	return c
}
