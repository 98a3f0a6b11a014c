package httpapi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
)

type namespaceInput struct {
	Pattern string `json:"pattern" required:"true" doc:"The keys, such as emails/**."`
	Mode    string `json:"mode" required:"true" enum:"append owned leased single shared once" doc:"shared for values, append for lists and leased for a queue."`
	Writer  string `json:"writer" doc:"Who may write the keys, in a mode that has one writer."`
	Purpose string `json:"purpose" doc:"What the keys are for."`
	KeepMS  *int64 `json:"keep_ms" doc:"Remove records at this age, unless an unfinished item needs them. 0 is never. It also changes a namespace that exists."`
}

// addNamespace needs no Idempotency-Key, because a repeat finds the namespace and changes nothing.
func addNamespace(q *request, in *namespaceInput) (jsonform.Object, error) {
	ctx := q.r.Context()
	mode := boardpb.Mode(boardpb.Mode_value["MODE_"+strings.ToUpper(in.Mode)])
	answer := jsonform.Obj("pattern", in.Pattern, "mode", in.Mode)
	// Try again after each conflict. That needs no limit, because a conflict means that somebody else's change has succeeded.
	for {
		got, _, err := q.board.Describe(ctx, client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		settings := jsonform.EffectiveSettings(got.GetHead().GetSettings())
		ns := &boardpb.Namespace{Pattern: in.Pattern, Mode: mode, Writer: in.Writer, Purpose: in.Purpose}
		settings.Namespaces = slices.Clone(settings.Namespaces)
		old := namespaceOf(settings, in.Pattern)
		switch {
		case old == nil:
			settings.Namespaces = append(settings.Namespaces, ns)
		case old.Mode != mode || old.Writer != in.Writer:
			return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Namespace: in.Pattern,
				Message: fmt.Sprintf("the namespace %s exists with another mode or writer", in.Pattern),
				Hint:    "GET /settings shows it, and PUT /settings changes it"})
		case in.KeepMS == nil || *in.KeepMS == old.GetKeepMs():
			return append(answer, jsonform.Obj("added", false)...), nil
		default:
			ns = proto.CloneOf(old)
			settings.Namespaces[slices.Index(settings.Namespaces, old)] = ns
		}
		ns.KeepMs = in.KeepMS
		res, err := q.caller.Client.SetBoard(ctx, q.board.Name(), settings, max(1, got.GetHead().GetSettingsVersion())) // see getSettings
		if res.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT {
			continue
		}
		if _, err := written(res, err); err != nil {
			return nil, err
		}
		answer.Add("added", old == nil)
		if removed := removedNamespaces(ctx, q.board, settings); len(removed) > 0 {
			answer.Add("removed", removed)
		}
		return answer, nil
	}
}

func namespaceOf(settings *boardpb.BoardSettings, pattern string) *boardpb.Namespace {
	for _, ns := range settings.GetNamespaces() {
		if ns.Pattern == pattern {
			return ns
		}
	}
	return nil
}

// removedNamespaces names the default namespaces that the board has dropped because a new one overlaps them.
func removedNamespaces(ctx context.Context, b *client.Board, sent *boardpb.BoardSettings) (patterns []string) {
	now, _, err := b.Describe(ctx, client.ReadOptions{})
	if err != nil { // the namespace has been added, so the request must not look as if it had failed
		return nil
	}
	for _, ns := range sent.Namespaces {
		if namespaceOf(now.GetHead().GetSettings(), ns.Pattern) == nil {
			patterns = append(patterns, ns.Pattern)
		}
	}
	return patterns
}
