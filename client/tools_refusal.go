package client

import (
	"context"
	"errors"
	"fmt"

	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
)

// ErrNeedsLoop tells the program that hosts a model that it ran a file tool without a loop. No retry by the model can succeed.
var ErrNeedsLoop = errors.New("this tool needs a loop")

// ToolRefusal puts a refusal, or any outcome but ok, into words for the model that called a tool. The text names the tool to call
// next, and never a shell command. UseTool does this by itself; call ToolRefusal for tools of your own.
func (b *Board) ToolRefusal(ctx context.Context, tool string, r *boardpb.Result) *Observation {
	call := modeltext.Call{Tool: tool, Face: modeltext.FaceOf(ctx)}
	if r.GetCode() == boardpb.Code_CODE_UNDECLARED_NAMESPACE {
		// If this read fails, the advice to call bb_list still holds.
		if answer, _, err := b.Describe(ctx, ReadOptions{}); err == nil {
			call.Namespaces = answer.GetHead().GetSettings().GetNamespaces()
		}
	}
	if nextstep.RefusesKeys(r) {
		call.Keys, _ = b.OwnKeys(ctx, nil) // the same holds if this fails
	}
	return observeRefusal(call, r)
}

func observeRefusal(call modeltext.Call, r *boardpb.Result) *Observation {
	seen := &Observation{Outcome: modeltext.Outcome(r), Text: modeltext.Refusal(call, r), Version: r.GetVersion()}
	switch {
	// An outcome, rather than a refusal, about a shared file refers to that file.
	case r.GetFile() != nil && r.GetCode() == boardpb.Code_CODE_UNSPECIFIED:
		seen.Ref = r.GetKey()
	case r.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT:
		seen.Ref = fmt.Sprintf("%s@%d", r.GetKey(), r.GetVersion())
	}
	return seen
}

func (t toolbox) needsLoop(ctx context.Context, r *boardpb.Result) (*Observation, error) {
	return observeRefusal(modeltext.Call{Tool: t.tool, Face: modeltext.FaceOf(ctx), WithoutLoop: true}, r),
		&Error{cause: ErrNeedsLoop, Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "loop",
			Message: t.tool + " needs a loop, which remembers the files that the model has viewed",
			Hint:    "open one loop for each agent, and run all of its tool calls in that loop"}}
}

// forTheModel tells whether the model's input has caused a refusal, so that the model should see it. The other refusals
// concern the cluster, the loop or the credential, and only the program that hosts the model can act on them.
func forTheModel(e *Error) bool {
	switch e.Result.Code {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT, boardpb.Code_CODE_INTERNAL, boardpb.Code_CODE_RESET,
		boardpb.Code_CODE_LOOP_ENDED, boardpb.Code_CODE_UNAUTHENTICATED,
		boardpb.Code_CODE_NOT_INITIALIZED, boardpb.Code_CODE_EXPIRED_REQUEST, boardpb.Code_CODE_REQUEST_ID_REUSED:
		return false
	case boardpb.Code_CODE_NOT_ACTIVE:
		// The cluster lacks a feature. If that concerns file IDs, the model can go on without them.
		return e.Result.File != nil
	case boardpb.Code_CODE_NOT_FOUND, boardpb.Code_CODE_FORBIDDEN:
		return e.Result.Loop == "" // otherwise the host named a loop that is unknown, or not its own
	}
	return true
}
