package query

import (
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// SPEC X-9: a query that belongs to a surface is refused by a board without it. Left are those that
// tell of the board as a whole, or of records of every surface.
func TestEveryQueryBelongsToASurfaceThatABoardCanBeWithout(t *testing.T) {
	free := strings.Fields("events describe stats boards loop_status trace who_read why executions endings news who find triggers erasure")
	queries := (&wirepb.ReadRequest{}).ProtoReflect().Descriptor().Oneofs().ByName("query").Fields()
	for i := range queries.Len() {
		request := &wirepb.ReadRequest{}
		m := request.ProtoReflect()
		m.Set(queries.Get(i), m.NewField(queries.Get(i)))
		name := string(queries.Get(i).Name())
		if none := surfaceOf(request) == boardpb.Surface_SURFACE_UNSPECIFIED; none != slices.Contains(free, name) {
			t.Errorf("%s: without a surface is %v", name, none)
		}
	}
}
