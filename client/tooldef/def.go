package tooldef

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
)

// Effect is what a tool can do to the board. Hosts use it to decide when to ask their user.
type Effect int

// The effects. The zero value is the cautious one.
const (
	Replaces Effect = iota // it can replace or remove what is there
	Adds
	Reads
)

// Def is what a model and its host are told of one tool.
type Def struct {
	Name        string
	Surface     boardpb.Surface // a board without it does not offer the tool
	Effect      Effect
	Description string
	Schema      []byte // the JSON Schema of its input
}

// All returns fresh definitions, in the order in which they are offered. A host that must answer
// within a time names it as longestWait; with 0, only the board limits a wait.
func All(longestWait time.Duration) []Def {
	return append(append(keyTools(), fileTools(longestWait)...), searchTool())
}

type sharedLoopKey struct{}

// WithSharedLoop tells the client's tools that several models may be acting in the loop, as a host's subagents do. What the loop has
// seen then proves nothing about the caller, so mem_create replaces a file only if it is given the version.
func WithSharedLoop(ctx context.Context) context.Context {
	return context.WithValue(ctx, sharedLoopKey{}, true)
}

// SharesLoop tells whether ctx comes from WithSharedLoop.
func SharesLoop(ctx context.Context) bool { return ctx.Value(sharedLoopKey{}) != nil }

type longestWaitKey struct{}

// WithLongestWait makes the client's tools end their waits within d. Pass the same time as to All.
func WithLongestWait(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, longestWaitKey{}, d)
}

// LongestWait returns what WithLongestWait set, or 0.
func LongestWait(ctx context.Context) time.Duration {
	d, _ := ctx.Value(longestWaitKey{}).(time.Duration)
	return d
}

func objectSchema(required, properties string) []byte {
	return []byte(`{"type":"object","properties":{` + properties + `},"required":[` + required + `],"additionalProperties":false}`)
}
