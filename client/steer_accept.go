package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// Accept makes the selected outdated items count as good, so their results are handed on as they are. It also lets an item run that
// the board has parked because an input is gone or invalidated. Selection.Statuses must be empty. It works as [Board.Cancel] does.
func (b *Board) Accept(ctx context.Context, items Selection, reason string) (Steered, error) {
	total, err := b.steer(ctx, items, func(s *boardpb.Selection) *boardpb.Command {
		return &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: &boardpb.EditItems{Items: s, Reason: reason, Accept: true}}}
	})
	total.Done = 0 // that counts the items for which an edit came too late
	if err != nil {
		return total, err
	}
	return b.refuseIfPartial(ctx, items, total, 0)
}
