package readmarks

import (
	"context"
	"errors"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// pageRows is the most that one read of an inbox returns.
const pageRows = 200

// Mark records that the caller has read the shown rows, as far as they are unread messages of inbox. It returns what the board has
// stored. The rows must be in the order of their message numbers.
//
// The read position never moves past a message that was not shown. The rows after such a message
// are marked one by one, which needs feature level 4. Below that level they stay unread.
func Mark(ctx context.Context, b *client.Board, inbox client.InboxOptions, shown []*wirepb.ProjectRow) (*boardpb.MarkRead, error) {
	marks, err := find(ctx, b, inbox, shown)
	if err != nil {
		return nil, err
	}
	// ErrNotActive means that the cluster is below feature level 4. Then only the read position is stored.
	if err = store(ctx, b, marks); errors.Is(err, client.ErrNotActive) && len(marks.Messages) > 0 {
		marks = &boardpb.MarkRead{ThroughMessage: marks.ThroughMessage}
		err = store(ctx, b, marks)
	}
	if err != nil {
		return nil, err
	}
	return marks, nil
}

// find works out what to mark. The read position moves over the shown messages up to the first unread one that was not shown. The
// shown messages after that are listed singly.
func find(ctx context.Context, b *client.Board, inbox client.InboxOptions, shown []*wirepb.ProjectRow) (*boardpb.MarkRead, error) {
	marks := &boardpb.MarkRead{}
	skipped := false // the pages so far have an unread message that was not shown
	isFirstPage := true
	inbox.Limit = pageRows
	for len(shown) > 0 { // shown never changes, so only the break below ends the paging
		page, _, err := b.Inbox(ctx, inbox)
		if err != nil {
			return nil, err
		}
		// An inbox can include the messages to the caller's job and held items. The marks apply to those that the first page names.
		if isFirstPage {
			marks.Job, marks.Held = page.Job, page.Held
			isFirstPage = false
		}
		var number uint64
		for _, row := range page.Rows {
			number = row.Message.Sequence
			switch {
			case !slices.ContainsFunc(shown, func(s *wirepb.ProjectRow) bool { return s.Message.Sequence == number }):
				skipped = true
			case skipped:
				marks.Messages = append(marks.Messages, number)
			default:
				marks.ThroughMessage = number
			}
		}
		if page.More == 0 || number >= shown[len(shown)-1].Message.Sequence {
			break
		}
		// Go on after this page, or jump ahead to the first shown message if that comes later.
		inbox.After = new(max(number, shown[0].Message.Sequence-1))
		inbox.AfterHeld = inbox.After
	}
	return marks, nil
}

func store(ctx context.Context, b *client.Board, marks *boardpb.MarkRead) error {
	if marks.ThroughMessage == 0 && len(marks.Messages) == 0 {
		return nil
	}
	_, err := b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: marks}})
	return err
}
