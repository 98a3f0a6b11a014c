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
	s.SetCluster(func(c *boardpb.ClusterRecord) {
		c.Level = b.Cluster().Level
		c.TMs, c.WallMs = b.T(), b.Wall()
	})
	s.CreateBoard(b.Name(), b.Incarnation(), settings, schema)
	return s.Publish(nil).Board(b.Name()), nil
}

// NeverMatched takes the patterns of a watch that match no declared namespace, and returns those that deserve a warning. The other
// patterns may match later, because the first write to a key can declare its namespace.
func NeverMatched(schema *state.Schema, undeclared []string) (never []string) {
	for _, pattern := range undeclared {
		// PatternFor is "" if a first write could declare no namespace. The second call catches a bare name such as "jobs" on a board
		// whose keys lie below that name, as "jobs/a" does.
		if PatternFor(schema, pattern) == "" || PatternFor(schema, pattern+"/**") == "" {
			never = append(never, pattern)
		}
	}
	return never
}
