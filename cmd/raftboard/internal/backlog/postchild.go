package backlog

import (
	"context"

	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// postMode says how one item is posted.
type postMode struct {
	identical, child bool
	result           *resultFlags // nil unless the post waits for the item's result
}

// isInJob tells whether this command runs inside a job, whose item can be the parent of what it posts. Call it
// before any file is read or uploaded.
func isInJob() bool {
	parent, _ := steps.InheritedJob()
	return parent != nil
}

// applyAsk sets the options that --ask stands for.
func applyAsk(name string, order *cli.ItemFlags, from *fromFlags) error {
	switch why := state.CheckName(name); {
	case why != "":
		return exitcode.Usagef("give the name that the person has in her token or in --as, such as --ask ann", "--ask %q is no name: %s", name, why)
	case order.Assignee != "" || from.read.AssigneeFrom != "":
		return exitcode.Usagef("use --ask for a question to a person, and --for to hand out work", "--ask already says whom the item is for")
	case !isInJob():
		return exitcode.Usagef("outside a job, use --for "+name+"; in a batch, set RAFTBOARD_LEASE to the lease of one item",
			"--ask works only inside a command of work or run")
	}
	order.Assignee = name
	order.Question = true
	from.post.Child = true
	return nil
}

// beginPost keeps the job from being suspended until a.endPost is called. Otherwise a "raftboard step --wait-for" in the same job could
// suspend it, and so end this process. Call beginPost only after reading the input, which may be piped from that very step.
func (a *app) beginPost(ctx context.Context) (err error) {
	a.endPost, err = job.OwnStepDir().PassGate(ctx)
	return err
}

// sendPost sends the command that posts an item. A child goes through Board.Enqueue, which sends it under its parent's lease.
func (a *app) sendPost(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	if !cmd.GetEnqueue().GetChildren() {
		return a.remote.Apply(ctx, cmd)
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	return cli.Settled(b.Enqueue(ctx, cmd.GetEnqueue()))
}
