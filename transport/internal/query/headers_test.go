package query

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

func TestReadsGiveWholeEntriesToCallersThatDoNotAskForHeaders(t *testing.T) {
	b := boardOfMembers([]string{`"older"`, `"newer"`})
	expect := func(what string, got *boardpb.Entry, version uint64) {
		t.Helper()
		if want := b.EntryAt("facts/a", version); !proto.Equal(got, want) {
			t.Errorf("%s is %v, want %v", what, got, want)
		}
	}
	found, _ := board.Search(b, board.SearchFilter{Text: "older"})
	expect("the entry of a match", found.Rows[0].Entry, 2)
	expect("the version that matched", found.Rows[0].Matched, 1)

	sparse, _ := board.ContentOf(b, board.ContentQuery{Ref: "facts/a", Sparse: true})
	expect("the newest entry of a content", sparse.Entries[0], 2)

	walksTwice := func(entries func(func(*boardpb.Entry) bool), _ int) ([]state.Ref, int) {
		for range 2 {
			for e := range entries {
				expect("a ranked entry", e, e.Version)
			}
		}
		return []state.Ref{{Key: "facts/a", Number: 1}}, 1
	}
	v, _ := view.Render(b, view.Request{Subscribe: []string{"facts/*"}, Mine: true, Ranker: walksTwice})
	expect("the shown entry", v.Shown[0], 1)
}
