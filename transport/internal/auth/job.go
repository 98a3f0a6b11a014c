package auth

import (
	"context"
	"fmt"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
)

// jobToken returns the token of a call if it is that of a job, or else "".
func jobToken(md metadata.MD) string {
	if token, _ := bearer(md); boardpb.IsJobToken(token) {
		return token
	}
	return ""
}

// findJob returns the actor of a job's token, or nil if its lease or its worker's credential has ended.
func findJob(view *state.View, token string) *boardpb.Actor {
	if actor := view.JobActor(token); actor != nil && board.Holds(view.Cluster(), actor) == nil {
		return actor
	}
	return nil
}

// authenticateJob also runs with auth off, where the token confines a caller who could have left it out. A job may state its
// worker's name, which it often inherits, and no other.
func (s *Authenticator) authenticateJob(ctx context.Context, md metadata.MD, token string) (*boardpb.Actor, *boardpb.Result) {
	stated, refused := nameIn(md, AsHeader)
	if refused != nil {
		return nil, refused
	}
	actor, refused := lookUp(ctx, s, func(view *state.View) *boardpb.Actor { return findJob(view, token) })
	switch {
	case refused != nil:
		return nil, refused
	case actor == nil:
		return nil, board.NoSuchJob()
	case stated != "" && stated != state.Principal(actor):
		return nil, refusal.New(boardpb.Code_CODE_FORBIDDEN,
			fmt.Sprintf("the credential is that of a job of %s, not of %s", state.Principal(actor), stated), "leave --as out")
	}
	Known(ctx)
	return actor, nil
}
