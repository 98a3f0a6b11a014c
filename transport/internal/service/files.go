package service

import (
	"context"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/files"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	"raftboard/node"
)

// Told completes a result for its caller. It adds the marks, which warn of invalidated values, to any result that needs them.
//
// For an operation on files it also writes the text that the agent reads. That text ends with what other sessions have changed
// (SPEC SM-20). If the command was refused before it reached the log, the state machine has not looked for those changes, so
// this node does. A command with the code unavailable gets no text.
func (s *Service) Told(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if c.GetActor() == nil { // the call was refused before it got an actor
		return r
	}
	r = s.withWriteWarnings(ctx, c, s.withMarks(ctx, c, r))
	if !board.AboutFiles(c) && r.File == nil || r.Code == boardpb.Code_CODE_UNAVAILABLE {
		return r
	}
	r = proto.CloneOf(r)
	if r.File == nil {
		r.File = &boardpb.FileAnswer{}
	}
	// The status lists the changes by other sessions. Two kinds of answers bring their own status or need none: a notice of such
	// changes, and the instructions for an agent that registers as a member.
	if r.File.Status == nil && !r.File.Notice && r.File.Member == "" {
		r.File.Status = s.fileStatus(ctx, c)
	}
	r.File.Text = view.File(c.Board, r)
	return r
}

// fileStatus finds the changes of files that the command's loop (its client session) has not seen. It returns nil if it gets no
// current View in time.
func (s *Service) fileStatus(ctx context.Context, c *boardpb.Command) *boardpb.FileStatus {
	n := s.member.Node.Load()
	if n == nil || c.Loop == "" {
		return nil
	}
	now, refused := s.View(ctx, n, node.Consistency{Kind: node.Linearizable, Board: c.Board})
	if refused != nil {
		return nil
	}
	if board.Admit(now.Cluster(), c.Actor, board.Reach{Board: c.Board, Whole: true}) != nil {
		return nil // a refusal must not reveal what the caller may not read
	}
	b := now.Board(c.Board)
	if b == nil || board.Has(b.Settings(), boardpb.Surface_SURFACE_FILE) != nil {
		return nil
	}
	return files.StatusOf(b, c.Loop, state.Principal(c.Actor))
}
