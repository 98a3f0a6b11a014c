package work

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/gitrepo"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/render"
)

// A job can wait with "raftboard step --wait-for" or "--sleep". It is then ended, and later runs again from the top.
// Under work --git it gets a new work tree for that, and would lose its changes. So a wait is refused if the job
// has already changed its tree. This file records the tree's state before the job starts, and compares it at a wait.

// treeCheckVariable is set under work --git, to the path of this program. Before a client library waits, it runs that
// program's hidden command tree-changes.
const treeCheckVariable = "RAFTBOARD_TREE_CHECK"

func treeStateFile(dir job.StepDir) string { return filepath.Join(string(dir), "tree-state") }

// noteTreeState records what a work tree holds before the command runs, and returns treeCheckVariable as NAME=VALUE for the
// command's environment. It ignores errors, because they concern only a job that waits: that job finds no record, and fails.
func noteTreeState(ctx context.Context, tree string, dir job.StepDir) (variable string) {
	if state, err := gitrepo.StateOf(ctx, tree); err == nil {
		text, _ := json.Marshal(state) // it cannot fail, because the state has only strings
		_ = os.WriteFile(treeStateFile(dir), text, 0o644)
	}
	self, err := os.Executable()
	if err != nil {
		self = "raftboard"
	}
	return treeCheckVariable + "=" + self
}

// treeChanges lists what this job has changed in its work tree.
func treeChanges(ctx context.Context) ([]string, error) {
	if cli.Getenv(treeCheckVariable) == "" {
		return nil, nil
	}
	var before, now gitrepo.State
	text, err := os.ReadFile(treeStateFile(job.OwnStepDir()))
	if err == nil {
		err = json.Unmarshal(text, &before)
	}
	if err == nil {
		now, err = gitrepo.StateOf(ctx, cli.Getenv("RAFTBOARD_WORK_TREE"))
	}
	if err != nil {
		return nil, fmt.Errorf("a wait needs git and the directory above $RAFTBOARD_IN to see whether the work tree has changed: %w", err)
	}
	return slices.DeleteFunc(now.ChangedSince(before), inCache.MatchString), nil
}

func (a *app) treeChangesCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "tree-changes", Short: "List what a job of work --git has changed so far", Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			names, err := treeChanges(ctx)
			for i := 0; err == nil && i < len(names); i++ {
				_, err = fmt.Fprintln(a.console.Stdout, render.Safe(names[i]))
			}
			return err
		}})
	c.Hidden = true
	return c
}
