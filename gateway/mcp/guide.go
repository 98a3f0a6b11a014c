package mcp

import (
	"context"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
)

// The guide is a text that tells a model how to work on its board. This file adds it to the first
// answer of each session.

// maxGuided bounds the callers that a node remembers. One that it forgets only gets the guide again.
const maxGuided = 4096

// guided remembers which callers of a node have had the guide. It is a best effort, because each node has its own, and only
// a session ID or a long silence tells two sessions of one name apart.
type guided struct {
	mu       sync.Mutex
	lastCall map[guideID]time.Time
}

// A guideID stands for a session at a node.
type guideID struct{ principal, agent, board, session string }

// clipID copies the start of a header, so that a long one takes no more of the node's memory.
func clipID(header string) string { return strings.Clone(header[:min(len(header), 128)]) }

// first notes a call, and reports whether it begins a session.
func (g *guided) first(id guideID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	last, known := g.lastCall[id]
	if g.lastCall == nil || !known && len(g.lastCall) >= maxGuided {
		g.lastCall = map[guideID]time.Time{}
	}
	g.lastCall[id] = time.Now()
	return !known || id.session == "" && time.Since(last) > lease.AgentTTL
}

func (g *guided) forget(id guideID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.lastCall, id)
}

// firstCall notes a call. If it is the session's first, firstCall returns a function that forgets the call
// again. Otherwise it returns nil. s.guided is nil in a bridge, the MCP server that runs on an agent's
// machine, because a bridge has only one session.
func (s *session) firstCall() (undo func()) {
	switch {
	case s.guided == nil && !s.hadGuide.Swap(true):
		return func() { s.hadGuide.Store(false) }
	case s.guided != nil && s.guided.first(s.guideID):
		return func() { s.guided.forget(s.guideID) }
	}
	return nil
}

// guide tells how to work on the board with the tools of a set.
func (s *session) guide(settings *boardpb.BoardSettings, set toolset.Set) string {
	if s.agent.Item != nil {
		return s.itemInstructions(settings)
	}
	var tools []string
	for _, t := range set.Tools() {
		tools = append(tools, t.Name)
	}
	return modeltext.Prompt(modeltext.MCP, s.agent.Board, settings, tools...)
}

func (s *session) itemInstructions(settings *boardpb.BoardSettings) string {
	return modeltext.ItemInstructions(s.agent.Board, s.agent.Principal, s.agent.Item.Key, s.agent.Item.String(), settings)
}

// addGuide puts the guide into a session's first answer, since many hosts show a model few of a server's
// instructions or none. If the board's settings cannot be read now, a later answer gets the guide.
func (s *session) addGuide(ctx context.Context, seen *client.Observation, set toolset.Set) {
	if ctx.Err() != nil || seen.Outcome == "unavailable" {
		return
	}
	undo := s.firstCall()
	if undo == nil {
		return
	}
	settings := s.settings(ctx)
	if settings == nil {
		undo()
		return
	}
	end := strings.LastIndexByte(seen.Text, '\n')
	if end < 0 || !strings.HasPrefix(seen.Text[end:], "\nNews: ") { // the guide goes at the end, unless the last line is news
		end = len(seen.Text)
	}
	if guide := strings.TrimSpace(s.guide(settings, set)); guide != "" {
		seen.Text = seen.Text[:end] + "\n\n" + guide + seen.Text[end:]
	}
}
