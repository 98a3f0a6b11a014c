package toolset

import (
	"context"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// faultSources is the most invalidated sources of an earlier result that a grant names.
const faultSources = 4

// earlierFault tells the agent that redoes an item what was invalidated under the earlier result, and why. It begins with a line
// break, and is "" if there is nothing to tell. It reads as the agent, and so shows only what that may see.
func earlierFault(ctx context.Context, b *client.Board, again *boardpb.Retried) string {
	result := again.GetResultRef()
	if result == "" {
		return ""
	}
	mark := markOf(ctx, b, result)
	if len(mark.GetRestsOn()) == 0 {
		return modeltext.Reasons(mark)
	}
	marks := []*boardpb.Mark{mark}
	var sources []string
	for _, source := range mark.RestsOn[:min(len(mark.RestsOn), faultSources)] {
		sources = append(sources, modeltext.Ref(source))
		marks = append(marks, markOf(ctx, b, modeltext.Ref(source)))
	}
	named := strings.Join(sources, ", ")
	if mark.More || len(sources) < len(mark.RestsOn) {
		named += " and perhaps others"
	}
	return "\nThe earlier result " + result + " rests on invalidated " + named + ". Do not build on that again." + modeltext.Reasons(marks...)
}

// earlierFaults runs earlierFault in the background for the keys of a claim, which saves a round trip.
type earlierFaults map[string]func() string

func (f earlierFaults) start(ctx context.Context, b *client.Board, grant *boardpb.Result) {
	if again := grant.Retried; again != nil && f[grant.Key] == nil {
		f[grant.Key] = concurrent.Start(func() string { return earlierFault(ctx, b, again) })
	}
}

func (f earlierFaults) of(key string) string {
	if f[key] == nil {
		return ""
	}
	return f[key]()
}

func (f earlierFaults) wait() {
	for _, read := range f {
		read()
	}
}

// markOf is the board's warning about one version. It is nil if there is none, or if the read fails, which must not fail a claim.
func markOf(ctx context.Context, b *client.Board, ref string) *boardpb.Mark {
	part, _, _ := b.Content(ctx, &wirepb.ContentQuery{Key: ref, LimitBytes: 1}, client.ReadOptions{})
	if len(part.GetMarks()) == 0 {
		return nil
	}
	return part.Marks[0]
}
