package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// StartMember says that a member works on the board, EndMember that it ended, and how: one word,
// as completed or failed. The name "" is the caller's; others are registered by an orchestrator or
// an operator. Who polls is given no notices.
func (w writes) StartMember(ctx context.Context, name string, polls bool) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_MemberStart{MemberStart: &boardpb.MemberStart{Name: name, Polls: polls}}})
}

func (w writes) EndMember(ctx context.Context, name, status string) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_MemberEnd{MemberEnd: &boardpb.MemberEnd{Name: name, Status: status}}})
}

// Members lists who works with the board's files, what each did, and what is missing in how its host
// runs it.
func (b *Board) Members(ctx context.Context, opts ReadOptions) ([]*wirepb.MemberRow, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Members{Members: &wirepb.MembersQuery{}}})
	return resp.GetMembers().GetMembers(), at, err
}

// Instructions are a text for the preamble of the calling member: how to work with the shared files.
// It holds nothing that another wrote.
func (w writes) Instructions(ctx context.Context) (string, error) {
	r, err := w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileInstructions{FileInstructions: &boardpb.FileInstructions{}}})
	return r.GetFile().GetText(), err
}

// Notice asks between two turns what others changed in the shared files since the last notice, as a
// text for a user's message: ids and names, no content. Mostly there is nothing, "". A loop that has
// a parent is told nothing.
func (l *Loop) Notice(ctx context.Context) (string, error) {
	r, err := l.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileNotice{FileNotice: &boardpb.FileNotice{}}})
	return r.GetFile().GetText(), err
}

// Turn is what a host knows when a turn of its model is over.
type Turn struct {
	ToolCalls int // that the model made in it
}

// NoticeHook wraps what decides after each turn whether a member goes on: it decides as before, and
// where the member goes on it is given a notice, if there is one. Without an inner
// decision it goes on after calls of tools, and after a turn without any unless stopWithout is set.
// The host adds the notice to the conversation as a user's message.
func (l *Loop) NoticeHook(inner func(context.Context, Turn) (bool, error), stopWithout bool) func(context.Context, Turn) (goOn bool, notice string, err error) {
	return func(ctx context.Context, t Turn) (bool, string, error) {
		goOn := t.ToolCalls > 0 || !stopWithout
		if inner != nil {
			var err error
			if goOn, err = inner(ctx, t); err != nil {
				return goOn, "", err
			}
		}
		if !goOn {
			return false, "", nil
		}
		notice, err := l.Notice(ctx)
		return true, notice, err
	}
}
