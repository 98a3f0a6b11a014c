package toolset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/tooldef"
	boardpb "raftboard/fsm/pb"
)

// Effect is what a tool can do to the board.
type Effect = tooldef.Effect

// The effects.
const Replaces, Adds, Reads = tooldef.Replaces, tooldef.Adds, tooldef.Reads

// Tool is one function that a model can call.
type Tool struct {
	client.Tool
	Effect Effect `json:"-"`

	surface boardpb.Surface // the feature of a board that the tool needs
	toolset toolsets        // 0: a default tool
	run     func(context.Context, *Agent, []byte) (*client.Observation, error)

	withoutItems *Tool // what a board without leases offers in its place
}

// Catalog holds every tool. Build it once: it is safe for concurrent use.
type Catalog struct{ tools []Tool }

// NewCatalog builds the tools and their schemas.
func NewCatalog() *Catalog {
	shared := clientTools(tooldef.All(maxWait))
	// The last shared tool is bb_search. It goes to the very end, so that the tools of earlier releases keep their places.
	search := len(shared) - 1
	return &Catalog{slices.Concat(shared[:search],
		on(boardpb.Surface_SURFACE_KV, viewTool()),
		on(boardpb.Surface_SURFACE_LEASE, claimTool(), finishTool(), claimsTool(), postTool(), steerTool(), lockTool()),
		on(boardpb.Surface_SURFACE_TRANSCRIPT, sendTool(), inboxTool()),
		optional(phases, on(boardpb.Surface_SURFACE_PHASE, phaseTools()...)),
		optional(supervisor, on(boardpb.Surface_SURFACE_PHASE, supervisorTools()...)),
		optional(transcript, on(boardpb.Surface_SURFACE_TRANSCRIPT, transcriptTools()...)),
		optional(moderator, on(boardpb.Surface_SURFACE_TRANSCRIPT, moderatorTools()...)),
		optional(memory, clientTools(tooldef.MemoryTools(maxWait))),
		shared[search:])}
}

// toolsets has one bit for each optional toolset.
type toolsets uint

const (
	phases toolsets = 1 << iota
	supervisor
	transcript
	moderator
	memory
)

func optional(set toolsets, tools []Tool) []Tool {
	for i := range tools {
		tools[i].toolset = set
	}
	return tools
}

func on(surface boardpb.Surface, tools ...Tool) []Tool {
	for i := range tools {
		tools[i].surface = surface
	}
	return tools
}

// Set is the default tools and a choice of the optional ones. Equal choices give equal values.
type Set struct {
	catalog *Catalog
	chosen  toolsets

	inJob, endsItem bool // see ForJob
}

// Select adds the toolsets in a comma-separated list to the default tools.
func (c *Catalog) Select(names string) (Set, error) {
	set := Set{catalog: c}
	for name := range strings.SplitSeq(names, ",") {
		// Some toolsets include another, because their answers tell the model to call its tools.
		bits, known := map[string]toolsets{"": 0, "default": 0, "phases": phases, "supervisor": supervisor | phases, "transcript": transcript,
			"moderator": moderator | transcript, "memory": memory, "all": phases | supervisor | transcript | moderator | memory}[strings.TrimSpace(name)]
		set.chosen |= bits
		if !known {
			return Set{}, &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "toolsets",
				Message: fmt.Sprintf("there is no toolset %.32q", name), Hint: "choose phases, supervisor, transcript, moderator, memory or all"}}
		}
	}
	return set, nil
}

// Tools lists the set.
func (s Set) Tools() []Tool { return s.OfferedBy(nil) }

// OfferedBy lists the set without the tools of features that a board has turned off.
func (s Set) OfferedBy(settings *boardpb.BoardSettings) []Tool {
	tools := slices.Clone(s.catalog.tools)
	for i, t := range tools {
		if t.withoutItems != nil && slices.Contains(settings.GetWithout(), boardpb.Surface_SURFACE_LEASE) {
			tools[i] = *t.withoutItems
		}
	}
	if s.inJob {
		tools = s.toolsOfJob(tools)
	}
	return slices.DeleteFunc(tools, func(t Tool) bool {
		// A board without keys does not offer the default tools for messages either. There, messages need the toolset "transcript".
		needsKeys := t.surface == boardpb.Surface_SURFACE_TRANSCRIPT && t.toolset == 0
		without := settings.GetWithout()
		turnedOff := slices.Contains(without, t.surface) || needsKeys && slices.Contains(without, boardpb.Surface_SURFACE_KV)
		chosen := t.toolset&s.chosen == t.toolset
		return turnedOff || !chosen
	})
}
