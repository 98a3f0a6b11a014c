package toolset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
)

// The guide tells a model how to work on its board. Other interfaces put it into the system prompt, but an MCP server
// controls no such prompt. Nor can it tell when a conversation begins or is compacted, because one connection can carry
// several conversations, and a request may have no session ID. Only the model knows, so it asks for the guide.

// planKeysNamed is the most keys below plan/ that the guide names.
const planKeysNamed = 10

// WithGuide is OfferedBy with the tool bb_guide, which every board offers over MCP.
func (s Set) WithGuide(settings *boardpb.BoardSettings) []Tool {
	return append(s.OfferedBy(settings), define("bb_guide", Reads,
		"Start here: how to work on this board, its keys and its plan. Call it again if you no longer have its answer.", 0, nil, s.showGuide))
}

// Guide tells an agent how to work on its board with the tools of the set. With nil settings it describes no keys.
// keys are those of Agent.Reach.
func (s Set) Guide(a *Agent, settings *boardpb.BoardSettings, keys ...string) string {
	if a.Job != nil {
		return modeltext.JobInstructions(a.Job, a.Item.String(), settings)
	}
	if a.Item != nil {
		return modeltext.ItemInstructions(a.Board, a.Principal, a.Item.Key, a.Item.String(), settings, keys...)
	}
	var names []string
	for _, t := range s.Tools() {
		names = append(names, t.Name)
	}
	return modeltext.PromptFor(a.Job, keys, modeltext.MCP, a.Board, settings, names...)
}

func (s Set) showGuide(ctx context.Context, a *Agent, _ struct{}) (*client.Observation, error) {
	settings, keys, err := a.Reach(ctx)
	if err != nil {
		return nil, err
	}
	guide := s.Guide(a, settings, keys...)
	if slices.Contains(settings.GetWithout(), boardpb.Surface_SURFACE_KV) {
		return ok("%s", strings.TrimSpace(guide))
	}
	plan, err := a.pointToPlan(ctx)
	return answer(strings.TrimSpace(guide+plan), err)
}

// pointToPlan returns a line that names the keys of the plan, or "" if there are none. The news cannot replace it,
// because it reports each change only once for a name, which several conversations may share.
func (a *Agent) pointToPlan(ctx context.Context) (string, error) {
	var refs []string
	var rest string
	for _, pattern := range []string{"objective", "plan", "plan/**"} {
		page, _, err := a.board().List(ctx, pattern, planKeysNamed, "", client.ReadOptions{})
		// The board may have no such keys, or the agent's token may be limited to others.
		outOfReach := errors.Is(err, client.ErrUndeclaredNamespace) || errors.Is(err, client.ErrForbidden)
		if err != nil && !outOfReach {
			return "", err
		}
		for _, item := range page.GetItems() {
			refs = append(refs, fmt.Sprintf("%s@%d", item.Key, item.Version))
		}
		if page.GetNext() != "" {
			rest = " For the rest of it, call bb_list with prefix plan."
		}
	}
	if len(refs) == 0 {
		return "", nil
	}
	return "Before you work, read the plan with bb_read: " + strings.Join(refs, ", ") + "." + rest, nil
}
