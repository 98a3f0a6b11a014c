package modeltext

import (
	"context"
	"fmt"
)

// Face is the interface through which a model reaches a board: a set of tools, or shell commands.
type Face int

// The faces.
const (
	GoClient Face = iota // the tools of client.Tools; the host claims the work
	Tools                // those, and the gateway's tools for views, work, messages and locks
	MCP                  // the same, which a host may load only on demand
	CLI                  // shell commands
)

// memoryTool is the single tool that stands for all mem_ tools. Its argument command says which of them is meant.
const memoryTool = "shared_memory"

// ParseFace reads the name of a face.
func ParseFace(name string) (Face, error) {
	face, known := map[string]Face{"cli": CLI, "tools": Tools, "mcp": MCP}[name]
	if !known {
		return 0, fmt.Errorf("there is no prompt for %.32q: choose cli, tools or mcp", name)
	}
	return face, nil
}

type faceKey struct{}

// WithFace tells the client's tools which other tools the model has.
func WithFace(ctx context.Context, face Face) context.Context {
	return context.WithValue(ctx, faceKey{}, face)
}

// FaceOf returns what WithFace set, or GoClient.
func FaceOf(ctx context.Context) Face {
	face, _ := ctx.Value(faceKey{}).(Face)
	return face
}
