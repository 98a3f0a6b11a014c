package agents

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/toolset"
)

// outputs uploads the files in RAFTBOARD_OUT for the tool bb_finish. An agent's host aborts a tool call after about a minute, so the
// upload goes on in the background. The next call waits for that upload, or starts a new one if the files have changed.
type outputs struct {
	mu      sync.Mutex
	listed  []job.File
	pending chan uploaded
	stop    context.CancelFunc
}

type uploaded struct {
	files []*boardpb.Attachment
	err   error
}

func (o *outputs) upload(ctx context.Context, b *client.Board, op *boardpb.Complete) ([]*boardpb.Attachment, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	dir := cli.Getenv("RAFTBOARD_OUT")
	if has, err := job.HasOutputs(dir); !has {
		return nil, err
	}
	if listed := job.ListFiles(dir); o.pending == nil || !slices.Equal(listed, o.listed) {
		if o.stop != nil {
			o.stop()
		}
		sending, stop := context.WithCancel(context.Background())
		o.listed = listed
		o.pending = make(chan uploaded, 1)
		o.stop = stop
		go func(ended chan<- uploaded) {
			files, err := b.UploadDir(sending, dir, client.TransferOptions{Hidden: transfer.HiddenOutput()})
			ended <- uploaded{files, err}
		}(o.pending)
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case got := <-o.pending:
		o.pending = nil
		// If the upload has failed, try to leave the completion to the worker, which can wait longer for the store.
		if got.err != nil && job.LeaveCompletion(dir, op) == nil {
			return nil, fmt.Errorf("%w; %w", got.err, toolset.ErrLeftToWorker)
		}
		return got.files, got.err
	}
}
