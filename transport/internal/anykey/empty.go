package anykey

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// EmptyBoard returns a board like b that has one namespace and nothing in it. It is no part of the cluster's
// state, so the ordinary code can answer a read from it without anything being declared.
func EmptyBoard(b *state.Board, ns *boardpb.Namespace) (*state.Board, *boardpb.Result) {
	settings := proto.CloneOf(b.Settings())
	settings.Namespaces = []*boardpb.Namespace{ns}
	schema, refused := state.CompileSchema(settings.Namespaces)
	if refused != nil {
		return nil, refused
	}
	s := state.New()
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Level, c.TMs, c.WallMs = b.Cluster().Level, b.T(), b.Wall() })
	s.CreateBoard(b.Name(), b.Incarnation(), settings, schema)
	return s.Publish(nil).Board(b.Name()), nil
}

// NeverMatched takes the patterns of a watch that match no declared namespace, and returns those that deserve a warning. Either
// no first write would declare a namespace for the pattern, or the pattern is a bare name such as "jobs" while the board's keys
// lie below that name, such as "jobs/a".
func NeverMatched(schema *state.Schema, undeclared []string) (never []string) {
	for _, pattern := range undeclared {
		if PatternFor(schema, pattern) == "" || PatternFor(schema, pattern+"/**") == "" {
			never = append(never, pattern)
		}
	}
	return never
}
