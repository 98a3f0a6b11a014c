package toolset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/tooldef"
)

// Effect is what a tool can do to the board.
type Effect = tooldef.Effect

// The effects.
const Replaces, Adds, Reads = tooldef.Replaces, tooldef.Adds, tooldef.Reads

// Tool is one function that a model can call.
type Tool struct {
	client.Tool
	Effect Effect `json:"-"`

	surface boardpb.Surface
	run     func(context.Context, *Agent, []byte) (*client.Observation, error)
}

// Catalog holds every tool. Build it once: it is safe for concurrent use.
type Catalog struct{ tools []Tool }

// NewCatalog builds the tools and their schemas.
func NewCatalog() *Catalog {
	return &Catalog{slices.Concat(clientTools(),
		on(boardpb.Surface_SURFACE_KV, viewTool()),
		on(boardpb.Surface_SURFACE_LEASE, claimTool(), finishTool(), claimsTool()),
		on(boardpb.Surface_SURFACE_PHASE, phaseTools()...),
		on(boardpb.Surface_SURFACE_TRANSCRIPT, transcriptTools()...))}
}

func on(surface boardpb.Surface, tools ...Tool) []Tool {
	for i := range tools {
		tools[i].surface = surface
	}
	return tools
}

// Set is the default tools and a choice of the optional ones. Equal choices give equal values.
type Set struct {
	catalog            *Catalog
	phases, transcript bool
}

// Select adds the toolsets in a comma-separated list to the default tools.
func (c *Catalog) Select(names string) (Set, error) {
	set := Set{catalog: c}
	for name := range strings.SplitSeq(names, ",") {
		switch strings.TrimSpace(name) {
		case "", "default":
		case "phases":
			set.phases = true
		case "transcript":
			set.transcript = true
		case "all":
			set.phases, set.transcript = true, true
		default:
			return Set{}, &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "toolsets",
				Message: fmt.Sprintf("there is no toolset %.32q", name), Hint: "choose phases, transcript or all"}}
		}
	}
	return set, nil
}

// Tools lists the set.
func (s Set) Tools() []Tool { return s.OfferedBy(nil) }

// OfferedBy lists the set without the tools of features that a board has turned off.
func (s Set) OfferedBy(settings *boardpb.BoardSettings) []Tool {
	return slices.DeleteFunc(slices.Clone(s.catalog.tools), func(t Tool) bool {
		return slices.Contains(settings.GetWithout(), t.surface) ||
			t.surface == boardpb.Surface_SURFACE_PHASE && !s.phases ||
			t.surface == boardpb.Surface_SURFACE_TRANSCRIPT && !s.transcript
	})
}
