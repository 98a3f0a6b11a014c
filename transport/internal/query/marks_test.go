package query

import (
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestUnknownMarksDoNotCrowdOutAnInvalidation(t *testing.T) {
	invalidated := &boardpb.Mark{Invalidation: &boardpb.Invalidation{}}
	marks, omitted := firstMarks(append(slices.Repeat([]*boardpb.Mark{{More: true}}, marksMost+2), invalidated))
	if len(marks) != marksMost || omitted != 3 || !slices.Contains(marks, invalidated) {
		t.Errorf("%d marks from %v on, %d omitted", len(marks), marks[0], omitted)
	}
}
