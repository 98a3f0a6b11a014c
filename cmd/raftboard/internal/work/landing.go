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

func (a *app) landingCommand() *cobra.Command {
	var resume, forget bool
	c := cli.Leaf(cli.Verb{Use: "landing BRANCH", Short: "Compare a branch of work --git with the board, or resume landing on it",
		Long: `Run it in a clone. The board holds the tip, which is the commit of the last done item, and workers
move the branch there. They stop if the branch was rewritten or deleted, if a person's push conflicts
with the tip, and after a restore or a fork. landing then names the cause and the items that only
one side has, and exits with 4. "raftboard claims" shows the items that wait to land.`,
		Example: `raftboard landing agents || echo 'nothing lands on it now'`,
		Args:    cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			if resume && forget {
				return exitcode.Usagef("leave out one of them", "--resume and --forget exclude each other")
			}
			guard, stopGuard, err := a.console.StartGuard()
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
			act, did := branch.State, ""
			if resume {
				act, did = branch.Resume, "resumed"
			} else if forget {
				act, did = branch.Forget, "forgotten"
			}
			state, err := act(ctx)
			if errors.Is(err, land.ErrWouldLandTwice) {
				did = ""
				a.console.WarnOfLoss("not resumed: %v", err)
			} else if err != nil {
				return cli.Refused(err)
			}
			return a.printLanding(args[0], did, state)
		})})
	c.Flags().BoolVar(&resume, "resume", false, "go on from the branch as it is now; a deleted one begins again at HEAD")
	c.Flags().BoolVar(&forget, "forget", false, "remove the tip from the board, and all saved work from the remote; the branch stays")
	return c
}

// printLanding shows a branch as it was before the command did something, if it did.
func (a *app) printLanding(branch, did string, s land.State) error {
	status, details := "behind", []string{"a worker moves the branch to the tip, or asks a person if the remote refuses"}
	var cause, nextStep string
	switch {
	case did != "":
		status, details = did, nil
	case s.Stopped != nil:
		cause, nextStep = s.Stopped.Cause, s.Stopped.NextStep
		status, details = "stopped", []string{"cause: " + cause, nextStep}
	case s.HoldsTip:
		status, details = "ok", nil
	}
	if keys := s.OnlyOnBoard; len(keys) > 0 && status != "behind" {
		details = append(details, "done, but not on the branch: "+strings.Join(keys, " "), a.console.Hint("  to do one again: {retry-done $key}", keys[0]))
	}
	if keys := s.OnlyOnBranch; len(keys) > 0 {
		details = append(details, "on the branch, but not done on the board: "+strings.Join(keys, " "),
			a.console.Hint("  before you resume, cancel each, or mark it as done in that order: {run --claim $key --wait 1m} -- true", keys[0]))
	}
	text := render.Safe(branch) + "  " + status
	if did == "" {
		text += fmt.Sprintf("  tip %.12s  branch %.12s  refs %s", cmp.Or(s.Tip, "-"), cmp.Or(s.Head, "-"), s.Refs)
	}
	for _, line := range details {
		text += "\n" + render.Safe(line)
	}
	err := a.console.Out.Print(render.View{Text: text, Object: render.Obj("branch", branch, "status", status, "tip", s.Tip, "head", s.Head, "refs", s.Refs,
		"cause", cause, "next_step", nextStep, "only_on_board", append([]string{}, s.OnlyOnBoard...), "only_on_branch", append([]string{}, s.OnlyOnBranch...))})
	if err == nil && status == "stopped" {
		return &exitcode.Silent{Status: exitcode.State}
	}
	return err
}
