package backlog

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// expectNamespace adds to the check's schema the namespace that a node under dev --any-key will declare for a key or pattern.
// It recognizes such a node by reading an undeclared key: that node answers "not found", while any other refuses the read.
func (c *backlogCheck) expectNamespace(ctx context.Context, key string, mode boardpb.Mode) error {
	pattern, _, nested := strings.Cut(key, "/")
	bareQueue := !nested && mode == boardpb.Mode_MODE_LEASED
	sample := strings.ReplaceAll(key, "*", "x")
	if bareQueue || strings.Contains(pattern, "*") || c.schema.Find(sample) != nil {
		return nil
	}
	if nested {
		pattern += "/**"
	}
	if p, why := state.ParsePattern(pattern); why != "" || len(c.schema.Meets(p)) > 0 {
		return nil
	}
	// A successful read counts too. It shows that somebody has declared the key's namespace since the schema was read.
	_, _, err := c.board.Get(ctx, sample, client.ReadOptions{})
	if accepted := err == nil || errors.Is(err, client.ErrNotFound); !accepted {
		return ctx.Err() // usually nil: the caller's check then refuses the key for lack of a namespace
	}
	if len(c.settings.Namespaces) >= state.MaxNamespaces {
		return cli.Refusal(boardpb.Code_CODE_LIMIT_NAMESPACES,
			fmt.Sprintf("each new first segment of a key takes a namespace, and with %s the board would have more than %d", pattern, state.MaxNamespaces),
			"let the keys share a first segment, as user/1 and user/2 do")
	}
	c.settings.Namespaces = append(c.settings.Namespaces, &boardpb.Namespace{Pattern: pattern, Mode: mode})
	c.schema, _ = state.CompileSchema(c.settings.Namespaces) // the pattern is valid, overlaps none and has room
	return nil
}
