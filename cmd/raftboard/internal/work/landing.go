package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/land"
	"raftboard/cmd/raftboard/render"
)

// landingCommand makes "raftboard landing". To land an item is to merge its changes into the branch of work --git.
func (a *app) landingCommand() *cobra.Command {
	var resume, forget bool
	var may land.Decisions // what the user allows
	c := cli.Leaf(cli.Verb{Use: "landing BRANCH", Short: "Compare a branch of work --git with the board, or resume landing on it",
		Long: `Run it in a clone. The board holds the tip, which is the commit of the last done item, and workers
move the branch there. They stop if the branch was rewritten or deleted, if a person's push conflicts
with the tip or fails the check with it, and after a restore or a fork. landing then names the
cause and the items that only one side has, and exits with 4. "raftboard claims" shows the items
that wait to land.

After a restore, --mark-done completes the items that the branch already has. After a forced push,
the items that build on a dropped one wait until you retry that one, or give --accept-dropped.`,
		Example: `raftboard landing agents || echo 'nothing lands on it now'`,
		Args:    cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			// --mark-done and --accept-dropped imply --resume.
			resume = resume || may.MarkDone || may.AcceptDropped
			switch {
			case resume && forget:
				return exitcode.Usagef("leave out one of them", "--resume and --forget exclude each other")
			case may.Force && !resume && !forget:
				return exitcode.Usagef("add one of them", "--force goes with --resume or --forget")
			}
			guard, stopGuard, err := a.remote.StartGuard(ctx)
			if err != nil {
				return err
			}
			defer stopGuard()
			say := func(text string) { a.console.Warn("%s", render.Safe(text)) }
			branch, err := a.openBranch(ctx, b, land.Options{Name: args[0], Guard: guard, Say: say, Warn: say})
			if err != nil {
				return cli.Refused(err)
			}
			defer branch.Close()
			var state land.State
			var did string
			switch {
			case resume:
				state, err = branch.Resume(ctx, may)
				did = "resumed"
			case forget:
				state, err = branch.Forget(ctx, may)
				did = "forgotten"
			default:
				state, err = branch.State(ctx)
			}
			if errors.Is(err, land.ErrWouldLandTwice) {
				did = ""
				a.console.WarnOfLoss("not resumed: %v", err)
			} else if err != nil {
				return cli.Refused(err)
			}
			return a.printLanding(args[0], did, may, state)
		})})
	c.Flags().BoolVar(&resume, "resume", false, "go on from the branch as it is now; a deleted one begins again at HEAD")
	c.Flags().BoolVar(&forget, "forget", false, "remove the tip from the board, and all saved work from the remote; the branch stays")
	c.Flags().BoolVar(&may.MarkDone, "mark-done", false, "resume, and first mark as done the items that the branch already has, and those that they need")
	c.Flags().BoolVar(&may.AcceptDropped, "accept-dropped", false, "resume, and let items run although the branch has lost what they build on")
	c.Flags().BoolVar(&may.Force, "force", false, "resume or forget even in another repository than the workers', or if items would land twice")
	return c
}

// printLanding shows the state of a branch. After --resume or --forget, did is "resumed" or "forgotten", and s is the state
// from before that change. Otherwise did is empty.
func (a *app) printLanding(branch, did string, may land.Decisions, s land.State) error {
	status, details := "behind", []string{"a worker moves the branch to the tip, or asks a person if the remote refuses"}
	var cause, nextStep string
	switch {
	case did != "":
		status, details = did, nil
	case s.Stopped != nil:
		cause, nextStep = s.Stopped.Cause, s.Stopped.NextStep
		status, details = "stopped", []string{"cause: " + cause, nextStep}
	case s.HoldsTip: // the branch has the commit of the last done item
		status, details = "ok", nil
	}
	resume := a.console.Hint("{landing-resume $branch}", branch)
	if keys := s.OnlyOnBoard; len(keys) > 0 && status != "behind" {
		details = append(details, "done, but not on the branch: "+strings.Join(keys, " "), a.console.Hint("  to do one again: {retry-done $key}", keys[0]))
		if !may.AcceptDropped && status != "forgotten" {
			details = append(details, "  items that build on them wait for that, or for: "+resume+" --accept-dropped")
		}
	}
	if keys := s.OnlyOnBranch; len(keys) > 0 {
		details = append(details, "on the branch, but not done on the board: "+strings.Join(keys, " "))
		if status == "stopped" {
			details = append(details, a.console.Hint("  to mark only one as done: {run --claim $key --wait 1m} -- true", keys[0]))
		}
	}
	if len(s.MarkedDone) > 0 {
		details = append(details, "marked as done, without their results: "+strings.Join(s.MarkedDone, " "))
	}
	text := render.Safe(branch) + "  " + status
	if did == "" {
		text += fmt.Sprintf("  tip %.12s  branch %.12s  refs %s", cmp.Or(s.Tip, "-"), cmp.Or(s.Head, "-"), s.Refs)
	}
	for _, line := range details {
		text += "\n" + render.Safe(line)
	}
	o := render.Obj("branch", branch, "status", status, "tip", s.Tip, "head", s.Head, "refs", s.Refs, "cause", cause, "next_step", nextStep,
		"only_on_board", append([]string{}, s.OnlyOnBoard...), "only_on_branch", append([]string{}, s.OnlyOnBranch...))
	if may.MarkDone {
		o = append(o, render.Obj("marked_done", append([]string{}, s.MarkedDone...))...)
	}
	err := a.console.Out.Print(render.View{Text: text, Object: o})
	if err == nil && status == "stopped" {
		return &exitcode.Silent{Status: exitcode.State}
	}
	return err
}
