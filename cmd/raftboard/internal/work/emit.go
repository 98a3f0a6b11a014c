package work

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/gateway/lease"
)

func (a *app) emitCommand() *cobra.Command {
	var value cli.ValueFlags
	c := cli.Leaf(cli.Verb{Use: "emit VALUE", Short: "Send a piece of a job's output to those who follow its item",
		Long: `Use it inside a command of work or run. VALUE is JSON of at most 64 KiB, @FILE, or - for standard
input. Inside a step, the piece belongs to that step, and readers drop it if the step fails.

With --text -, emit sends standard input as it comes, of any length, and copies it to standard output,
so that the job or step still gets it. If the board refuses a piece, emit warns and goes on copying.
"step NAME --emit -- CMD" does the same without a pipe, which would hide a failure of CMD.`,
		Example: `raftboard post claims/poem 'roses are red' --text
raftboard work claims/poem --until-empty -- raftboard emit --text -`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			held, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
			if err != nil {
				return exitcode.Usagef(a.console.Hint("{run --claim KEY -- CMD}; in a batch, set RAFTBOARD_LEASE to the lease of one item"),
					"emit works only inside a command of work or run")
			}
			if err := a.dialForJob(); err != nil {
				return err
			}
			ctx = steps.InTry(ctx, steps.InheritedTry())
			loop := held.Attach(a.remote.Conn, a.g.Board)
			valueIsStdin := slices.Equal(args, []string{userfile.Standard}) && value.File == ""
			fileIsStdin := len(args) == 0 && value.File == userfile.Standard
			if value.Text && (valueIsStdin || fileIsStdin) {
				return a.emitInput(ctx, a.streamOf(ctx, loop, held))
			}
			piece, err := value.Read(a.console.In, args)
			if err != nil {
				return err
			}
			return cli.Refused(loop.Emit(ctx, held.Ref(), piece))
		}})
	value.Declare(c.Flags())
	return c
}

// emitInput copies standard input to standard output and to the stream.
func (a *app) emitInput(ctx context.Context, stream *job.TextStream) error {
	copied := make(chan error, 1)
	go func() { // nothing can interrupt the read, so after a signal it ends with the process
		// Standard output comes first. If the step that reads it was killed, this process then ends before it emits more.
		_, err := io.Copy(io.MultiWriter(a.console.Stdout, stream), a.console.Stdin)
		copied <- errors.Join(err, cli.Refused(stream.Close()))
	}()
	select {
	case err := <-copied:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readersOfStep is the stream of step --emit. allSent ends it, and is false if the step was stopped before the board had its pieces.
// If the board takes no pieces at all, the step goes on without them.
func (a *app) readersOfStep(ctx context.Context, loop *client.Loop, held lease.Handle) (_ io.Writer, allSent func() bool) {
	stream := a.streamOf(ctx, loop, held)
	return stream, func() bool {
		err := stream.Close()
		if err != nil && ctx.Err() == nil {
			a.warnOfUnsent(held, err)
		}
		return err == nil || ctx.Err() == nil
	}
}

func (a *app) warnOfUnsent(held lease.Handle, refusal error) {
	a.attemptOfStep(held).Warn("readers miss output that the board has refused: " + cli.Plain(a.console.ErrorText(cli.Refused(refusal))))
}

// dropKilledSteps is dropUnendedSteps for a job that completes its item itself, which leaves its worker no lease for that.
func (a *app) dropKilledSteps(ctx context.Context) error {
	held, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
	if hasLease := err == nil; !hasLease {
		return nil
	}
	for _, name := range job.OwnStepDir().CutOffKilled(held.Ref()) {
		if err := a.dialForJob(); err != nil {
			return err
		}
		// An idempotency key that the caller has given is for the completion.
		_, err := held.Attach(a.remote.Conn, a.g.Board).Do(client.WithIdempotencyKey(ctx, ""), gapForStep(held.Ref(), name))
		if isUnanswered(err) {
			return cli.Refused(err)
		}
	}
	return nil
}

// streamOf returns a stream into the pieces of a job. The output has been paid for, so a refusal for which the board shows its
// readers a gap is only a warning. Any other ends the stream with an error.
func (a *app) streamOf(ctx context.Context, loop *client.Loop, held lease.Handle) *job.TextStream {
	warned := false
	return job.NewTextStream(func(text []byte) error {
		err := loop.Emit(ctx, held.Ref(), text)
		if err == nil || ctx.Err() != nil || !leavesGap(err) {
			return err
		}
		if !warned {
			a.warnOfUnsent(held, err)
		}
		warned = true
		return nil
	})
}

// leavesGap tells the refusals of a full board and of a hook, and a lost answer, from those that concern the lease, the caller or
// the cluster.
func leavesGap(err error) bool {
	refused, is := errors.AsType[*client.Error](err)
	if !is {
		return false
	}
	isByHook := errors.Is(err, client.ErrForbidden) && refused.Result.Field == "hook"
	return isByHook || errors.Is(err, client.ErrLimitBoardBytes) || errors.Is(err, client.ErrUnknown)
}
