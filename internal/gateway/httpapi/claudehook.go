package httpapi

import (
	"encoding/json"
	"errors"

	"raftboard/client"
	"raftboard/internal/jsonform"
)

func hookRoutes() group {
	return group{name: "hooks", about: "Notices for an agent's host, with nothing to install.", routes: []route{
		{method: "POST", path: onBoard + "/hooks/claude-code", id: "claudeCodeHook",
			summary: "Renew an agent's leases, and tell it which files others have changed",
			handler: handle(claudeCodeHook), answer: "hookSpecificOutput?:{string}"},
	}}
}

type hookInput struct {
	inLoop
	Event jsonform.Raw `body:"event" doc:"The event as Claude Code sends it. Only hook_event_name and agent_id are read."`
}

// claudeCodeHook must never log, store or quote the body, which holds the user's prompts and tool results.
func claudeCodeHook(q *request, in *hookInput) (jsonform.Object, error) {
	var event struct {
		Name     string `json:"hook_event_name"`
		Subagent string `json:"agent_id"`
	}
	if json.Unmarshal(in.Event, &event) != nil || event.Name == "" {
		return nil, badRequest("hook_event_name", "send the event as Claude Code does", "the body must be a JSON object with a hook_event_name")
	}
	// A notice is given once, so it must not go to an agent that stops, or to a subagent.
	listens := event.Subagent == "" && (event.Name == "UserPromptSubmit" || event.Name == "PostToolBatch" || event.Name == "PostToolUse")
	var notice string
	who := q.who(in.inLoop)
	err := q.loops.With(q.r.Context(), who, func(loop *client.Loop) (err error) {
		if _, err = loop.Keepalive(q.r.Context()); err == nil && listens {
			notice, err = loop.Notice(q.ctx)
			// The board has no files, or the credential reaches only keys. The leases are renewed all the same.
			if errors.Is(err, client.ErrWrongMode) || errors.Is(err, client.ErrForbidden) && resultOf(err).Field == "scope" {
				return nil
			}
		}
		return err
	})
	if notice == "" {
		return jsonform.Object{}, err
	}
	return jsonform.Obj("hookSpecificOutput", jsonform.Obj("hookEventName", event.Name, "additionalContext", notice)), err
}
