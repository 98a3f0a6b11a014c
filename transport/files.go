package transport

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/files"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// told puts the answer to an operation on files into the words that a member is told. It ends with
// what other loops changed, also where the command was refused before the log and so nobody looked
// (SPEC SM-20); a command without an answer has none.
func (s *service) told(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if c.GetActor() == nil { // it was not let in
		return r
	}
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
func (s *service) fileStatus(ctx context.Context, c *boardpb.Command) *boardpb.FileStatus {
	n := s.node.Load()
	if n == nil || c.Loop == "" {
		return nil
	}
	now, refused := s.view(ctx, n, node.Consistency{Kind: node.Linearizable, Board: c.Board})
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

func members(b *state.Board, answer *wirepb.ReadResponse) {
	out := &wirepb.MembersAnswer{}
	for _, row := range files.Participants(b) {
		one := &wirepb.MemberRow{Member: row.Member, NotifyUnwired: row.NotifyUnwired, ToolsUnwired: row.ToolsUnwired,
			LastSeenWallMs: row.LastSeenWallMs, OpenLoops: row.OpenLoops}
		if e := row.LastChange; e != nil {
			one.LastAction, one.LastKey = strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_")), e.Key
		}
		out.Members = append(out.Members, one)
	}
	answer.Answer = &wirepb.ReadResponse_Members{Members: out}
}
