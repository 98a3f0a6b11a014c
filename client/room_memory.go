package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// SetMemoryBudget sets how many bytes of memory all boards together may take on a node. With 0 the budget
// follows the member that has least memory. It takes the role operator.
// Status and Settings show the budget and its use.
func (cl *Cluster) SetMemoryBudget(ctx context.Context, bytes uint64) (*boardpb.Result, error) {
	return cl.c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{MemoryBudgetBytes: &bytes}}})
}

// SetDiskBudget sets how many live bytes all boards together may hold. With 0 the budget follows the member whose
// volume holds the least. It takes the role operator, and has no effect while a member keeps its
// data directory in memory. Status and Settings show the budget and its use.
func (cl *Cluster) SetDiskBudget(ctx context.Context, bytes uint64) (*boardpb.Result, error) {
	return cl.c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{DiskBudgetBytes: &bytes}}})
}

// StatsWithRoom is Stats, and its RoomUses also say who uses the board's room. The node reads the whole board for it.
func (b *Board) StatsWithRoom(ctx context.Context, opts ReadOptions) (*wirepb.StatsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Stats{Stats: &wirepb.StatsQuery{Room: true}}})
	return resp.GetStats(), at, err
}
