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

// This file estimates whether a list of items fits on its board and into the cluster's memory budget and disk budget,
// so that PostAll can refuse a list before it has posted a part of it.

// The bytes that the board counts for a version, a lease, a need and a file, in addition to their texts.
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
	MemoryLeft *uint64 // of that budget
	DiskLeft   *uint64 // of the cluster's disk budget, of which they take Bytes; nil without one
	OverBudget bool    // they do not fit into one of the two budgets
	OverDisk   bool    // that one is the disk budget

	// With OverBudget, LargestBoard is the board that takes most of that budget, among those that the caller may see.
	// It is "" if all are empty.
	LargestBoard string
}

// refusal is nil if the items fit.
func (f Fit) refusal(board string) error {
	otherwise := ", purge finished items once their results are saved, or set WaitForRoom"
	if f.LargestBoard != "" {
		otherwise += "; the largest board is " + f.LargestBoard
	}
	r := &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, LargestBoard: f.LargestBoard}
	switch {
	case f.OverDisk:
		r.Field, r.Got, r.Limit = boardpb.FieldDiskBudget, f.Bytes, *f.DiskLeft
		r.Message = fmt.Sprintf("the list does not fit, so nothing was posted: it takes %d bytes of the cluster's disk budget, and %d are left", f.Bytes, *f.DiskLeft)
		r.Hint = "raise the cluster's disk_budget" + otherwise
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

// count sums up the new items of a list.
func (f *Fit) count(room *wirepb.Room, list *backlog, isNew []bool) {
	f.Items, f.Bytes, f.Memory = 0, 0, 0
	// A large value counts against the disk budget, but also needs memory while it is posted. Memory is tightest when the last
	// item is posted, so that item counts in full. last is the part of it that goes to disk.
	var last uint64
	for _, i := range list.order {
		if !isNew[i] {
			continue
		}
		bytes, onDisk := uint64(list.bytes[i]), uint64(0)
		if value := uint64(list.valueBytes[i]); f.DiskLeft != nil && value > room.LargeValueBytes {
			onDisk = value - room.ReferenceBytes
		}
		f.Items++
		f.Bytes += bytes
		f.Memory += bytes - onDisk + room.GetItemBytes()
		last = onDisk
	}
	f.Memory += last
}

func exceeds(bytes uint64, left *uint64) bool { return left != nil && bytes > *left }

// largestBoard only improves a refusal, so it returns "" if the boards cannot be listed.
func (c *Client) largestBoard(ctx context.Context, onDisk bool) (name string) {
	answer, _ := c.Boards(ctx)
	var most uint64
	for _, row := range answer.GetBoards() {
		taken := row.MemoryBytes
		if onDisk {
			taken = row.LiveBytes
		}
		if row.LiveBytes > 0 && taken > most {
			name, most = row.Name, taken
		}
	}
	return name
}

// measure compares the unsent items with the room that is left. In doubt it lets them pass, because the board itself
// refuses what does not fit.
func (b *Board) measure(ctx context.Context, board *wirepb.DescribeAnswer, list *backlog, unsent []int) (Fit, error) {
	fit := Fit{BoardBytes: board.GetHead().GetLiveBytes(),
		BoardLimit: cmp.Or(board.GetHead().GetSettings().GetMaxBoardBytes(), boardpb.DefaultBoardBytes)}
	room := cmp.Or(board.GetRoom(), &wirepb.Room{})
	fit.MemoryLeft, fit.DiskLeft = room.BudgetBytes, room.DiskBytes
	if room.DiskBytes != nil { // with a disk budget, BudgetBytes is only an estimate for older clients
		fit.MemoryLeft = &room.MemoryBytes
	}
	isNew := make([]bool, len(list.order))
	for _, i := range unsent {
		isNew[i] = true
	}
	fit.count(room, list, isNew)
	// If the list is far from every limit, this rough count is enough, and the board's keys need not be listed.
	nearBudget := exceeds(2*fit.Memory, fit.MemoryLeft) || exceeds(2*fit.Bytes, fit.DiskLeft)
	nearBoardLimit := fit.BoardBytes+3*fit.Bytes > fit.BoardLimit/2
	if !nearBoardLimit && !nearBudget {
		return fit, nil
	}
	// Count again, more exactly. Items that exist need no room, and a full board drops old versions. Only the current versions are
	// sure to stay, so a refusal must rest on those. stays adds up their bytes, and those of the items' lease records.
	stays := uint64(0)
	for _, c := range board.GetCounts() {
		stays += leaseOverhead * (c.Ready + c.Delayed + c.Blocked + c.Parked + c.Done)
	}
	for after := ""; ; {
		page, _, err := b.List(ctx, "**", maxResultsPage, after, ReadOptions{})
		// The token may list only some keys, so any of the items may exist. Refuse only a list that exceeds the whole limit.
		if errors.Is(err, ErrForbidden) {
			fit.OverBoard = fit.Bytes > fit.BoardLimit
			return fit, nil
		}
		if err != nil {
			return fit, err
		}
		for _, listed := range page.GetItems() {
			stays += uint64(versionOverhead+len(listed.Key)+len(listed.Author)) + listed.Bytes
			if i, found := list.keys.Find(listed.Key); found {
				isNew[i] = false
			}
		}
		if after = page.GetNext(); after == "" {
			break
		}
	}
	fit.count(room, list, isNew)
	fit.OverBoard = fit.Items > 0 && stays+fit.Bytes > fit.BoardLimit
	fit.OverDisk = exceeds(fit.Bytes, fit.DiskLeft)
	fit.OverBudget = fit.OverDisk || exceeds(fit.Memory, fit.MemoryLeft)
	if fit.OverBudget {
		fit.LargestBoard = b.c.largestBoard(ctx, fit.OverDisk)
	}
	return fit, nil
}
