package backlog

import (
	"context"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/posts"
)

// postMode says how one item is posted.
type postMode struct {
	identical, child bool
	result           *resultFlags // nil unless the post waits for it
}

// checkParent refuses --child before any file is read or uploaded.
func checkParent() error {
	if parent, _ := posts.Inherited(); parent == nil {
		return exitcode.Usagef("leave out --child; in a batch, set RAFTBOARD_LEASE to the lease of one item", "--child works only inside a command of work or run")
	}
	return nil
}

// beginPost keeps a wait from ending the job until endPost. Call it after reading the input, which may come from that wait.
func (a *app) beginPost(ctx context.Context) (err error) {
	a.endPost, err = job.OwnStepDir().PassGate(ctx)
	return err
}

// sendPost sends a child under its parent's lease.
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
