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

// Told puts the answer to an operation on files into the words that a member is told. It ends with
// what other loops changed, also where the command was refused before the log and so nobody looked
// (SPEC SM-20); a command without an answer has none. Any answer gets the marks that it needs.
func (s *Service) Told(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if c.GetActor() == nil { // it was not let in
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
	if r.File.Status == nil && !r.File.Notice && r.File.Member == "" { // these two say what they are asked, or nothing
		r.File.Status = s.fileStatus(ctx, c)
	}
	r.File.Text = view.File(c.Board, r)
	return r
}

// fileStatus asks a current View what a loop has not seen; nil if there is none in time.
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
		return nil // a refusal must not tell what the command was refused
	}
	b := now.Board(c.Board)
	if b == nil || board.Has(b.Settings(), boardpb.Surface_SURFACE_FILE) != nil {
		return nil
	}
	return files.StatusOf(b, c.Loop, state.Principal(c.Actor))
}
