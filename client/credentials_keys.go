package client

import (
	"context"

	wirepb "raftboard/transport/pb"
)

// OwnKeys returns the patterns to which this client's credential is limited, or nil if it reaches all keys. about is an answer of
// [Board.Describe], or nil. It often saves the calls that are needed otherwise.
func (b *Board) OwnKeys(ctx context.Context, about *wirepb.DescribeAnswer) ([]string, error) {
	if job := about.GetJob(); job != nil {
		return job.Keys, nil
	}
	if reachesAll := len(about.GetDigest()) > 0; reachesAll { // a node gives the digest to no other caller
		return nil, nil
	}
	you, err := b.c.Cluster().WhoAmI(ctx)
	if err != nil {
		return nil, err
	}
	own, _, err := b.c.OwnCredential(ctx, you)
	return own.GetKeys(), err
}
