package client

import (
	"context"
	"slices"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// maxEndingsLoops is how many loops one read of endings may name.
const maxEndingsLoops = 256

// Endings lists the leases that some of the caller's loops have lost, for example to a cancel. It costs no commit.
// A [Lease] reports its own end, so only a program that keeps track of leases itself needs this.
func (b *Board) Endings(ctx context.Context, loops []string, opts ReadOptions) (ended []*boardpb.Ended, at Read, err error) {
	for part := range slices.Chunk(loops, maxEndingsLoops) {
		var resp *wirepb.ReadResponse
		resp, at, err = b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Endings{Endings: &wirepb.EndingsQuery{Loops: part}}})
		if err != nil {
			return ended, at, err
		}
		ended = append(ended, resp.GetEndings().GetEnded()...)
	}
	return ended, at, nil
}
