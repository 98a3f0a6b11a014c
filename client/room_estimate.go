package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// What the board counts beside the texts of a version, a lease, a need and a file.
const (
	versionOverhead    = 128
	leaseOverhead      = 256
	needOverhead       = 64
	attachmentOverhead = 256
)

// Fit compares a list of items with the room that is left for it. If the list is far from any limit,
// the items that the board already has are counted as new.
type Fit struct {
	Items      int    // that are new
	Bytes      uint64 // that they take of the board
	BoardBytes uint64 // that the board holds now
	BoardLimit uint64 // its max_board_bytes
	OverBoard  bool   // they do not fit, even if the board drops every old version

	Memory     uint64  // that they take of the cluster's memory budget
	MemoryLeft *uint64 // of that budget; nil below feature level 3
	OverBudget bool
}

// refusal is nil if the items fit.
func (f Fit) refusal(board string) error {
	const otherwise = ", purge finished items once their results are saved, or set WaitForRoom"
	r := &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES}
	switch {
	case f.OverBudget:
		r.Field, r.Got, r.Limit = boardpb.FieldMemoryBudget, f.Memory, *f.MemoryLeft
		r.Message = fmt.Sprintf("the list does not fit, so nothing was posted: it takes %d bytes of the cluster's memory budget, and %d are left", f.Memory, *f.MemoryLeft)
		r.Hint = "raise the cluster's memory_budget" + otherwise
	case f.OverBoard:
		r.Got, r.Limit = f.BoardBytes+f.Bytes, f.BoardLimit
		r.Message = fmt.Sprintf("the list does not fit, so nothing was posted: it takes %d bytes, and the board %s holds %d of at most %d", f.Bytes, board, f.BoardBytes, f.BoardLimit)
		r.Hint = "raise the board's max_board_bytes" + otherwise
	default:
		return nil
	}
	return &Error{Result: r}
}

func itemBytes(item *boardpb.Item) uint64 {
	n := versionOverhead + leaseOverhead + len(item.Key) + len(item.Value) + len(item.Source) + len(item.Summary) + len(item.Assignee)
	for _, need := range slices.Concat(item.Needs, item.After) {
		n += needOverhead + len(need)
	}
	for _, file := range item.Attachments {
		n += attachmentOverhead + len(file.GetName())
	}
	return uint64(n)
}

// measure errs on the side of fitting: the board refuses by itself what this lets through.
func (b *Board) measure(ctx context.Context, board *wirepb.DescribeAnswer, list *backlog, unsent []int) (Fit, error) {
	fit := Fit{Items: len(unsent), BoardBytes: board.GetHead().GetLiveBytes(),
		BoardLimit: cmp.Or(board.GetHead().GetSettings().GetMaxBoardBytes(), boardpb.DefaultBoardBytes)}
	if room := board.GetRoom(); room != nil {
		fit.MemoryLeft = room.BudgetBytes
	}
	for _, i := range unsent {
		fit.Bytes += uint64(list.bytes[i])
	}
	memory := func() uint64 { return fit.Bytes + uint64(fit.Items)*board.GetRoom().GetItemBytes() }
	fit.Memory = memory()
	if fit.BoardBytes+3*fit.Bytes <= fit.BoardLimit/2 && (fit.MemoryLeft == nil || 2*fit.Memory <= *fit.MemoryLeft) {
		return fit, nil
	}
	// Items that exist need no room, and a full board drops old versions. Only the current versions
	// are sure to stay, so a refusal must rest on those.
	counted := make([]bool, len(list.order))
	for _, i := range unsent {
		counted[i] = true
	}
	stays := uint64(0)
	for _, c := range board.GetCounts() {
		stays += leaseOverhead * (c.Ready + c.Delayed + c.Blocked + c.Parked + c.Done)
	}
	for after := ""; ; {
		page, _, err := b.List(ctx, "**", maxResultsPage, after, ReadOptions{})
		if errors.Is(err, ErrForbidden) { // with a token for some keys only, any of the items may exist
			fit.OverBoard = fit.Bytes > fit.BoardLimit
			return fit, nil
		}
		if err != nil {
			return fit, err
		}
		for _, listed := range page.GetItems() {
			stays += uint64(versionOverhead+len(listed.Key)+len(listed.Author)) + listed.Bytes
			if i, found := list.keys.Find(listed.Key); found && counted[i] {
				fit.Items, fit.Bytes = fit.Items-1, fit.Bytes-uint64(list.bytes[i])
			}
		}
		if after = page.GetNext(); after == "" {
			break
		}
	}
	fit.Memory = memory()
	fit.OverBoard = fit.Items > 0 && stays+fit.Bytes > fit.BoardLimit
	fit.OverBudget = fit.MemoryLeft != nil && fit.Memory > *fit.MemoryLeft
	return fit, nil
}
