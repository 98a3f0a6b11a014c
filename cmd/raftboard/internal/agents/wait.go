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
	c = cli.Leaf(cli.Verb{Use: "wait [PATH|ID|kv:PATTERN|lease:PATTERN|phase:ID|desk:NAME]…", Short: "Wait until others changed something, ended, or wait as well",
		Long: "It ends when another loop changed a file that --loop has not viewed since, at or under a PATH if there is one; when another\n" +
			"member has ended or is gone, which a loop is told once; when every member waits or has no loop open, so that nobody will change\n" +
			"anything (unless --stay is given); when the board stops. Of keys, leases, phases and desks it reports what others changed since\n" +
			"the loop was opened, unless a read or a wait of this loop has shown it. Nothing is polled. Nothing happened in time: exit 124.",
		Examples: [2]string{`raftboard wait /shared_memory/report --loop $LOOP --for 5m`, `raftboard wait 'kv:facts/**' phase:research --after 120 --loop $LOOP`},
		Args:     cobra.ArbitraryArgs,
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
			key, release := a.remote.Conn.ReserveKey()
			defer release()
			for i, arg := range args {
				if strings.HasPrefix(arg, "kv:") || strings.HasPrefix(arg, "lease:") {
					args[i] = cli.AsPattern(arg)
				}
			}
			op := &boardpb.FileWait{Watch: args, WaitMs: long.Milliseconds(), AfterRev: after, Stay: stay}
			op.Resume = (after > 0 || !c.Flags().Changed("after")) && slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, ":") })
			send := func() (*boardpb.Result, error) {
				return l.Do(client.WithIdempotencyKey(ctx, key), &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: op}})
			}
			r, err := send()
			if op.Resume && client.CodeOf(err) == boardpb.Code_CODE_NOT_ACTIVE {
				if op.Resume = false; after == 0 {
					a.console.Warn("warning: below feature level 2, only changes from now on count; give --after to miss none")
				}
				r, err = send()
			}
			r, err = cli.Settled(r, err)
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
	c.Flags().DurationVar(&long, "for", client.MaxNewsWait, "how long, as far as the board allows: max_file_wait_ms; 0 answers at once")
	c.Flags().Uint64Var(&after, "after", 0, "report changes after this rev, which a read with --loop prints; 0 is now")
	c.Flags().BoolVar(&stay, "stay", false, "keep waiting when nobody is at work, for members that come later")
	return c
}
