package fsm

import (
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
)

func TestDigestsStandAboveTheNewestMessages(t *testing.T) {
	r := chatRig{newRig(t)}
	expect := func(b *state.Board, moreBefore uint64, first ...uint64) {
		t.Helper()
		page, _ := transcript.Project(b, transcript.Query{})
		if page.Truncated == transcript.Whole {
			page.Oldest = 0
		}
		if got := sequencesOf(page.Rows); page.Oldest != moreBefore || !slices.Equal(got[:len(first)], first) {
			t.Errorf("rows %v with more before %d, want %v… and %d", got, page.Oldest, first, moreBefore)
		}
	}
	r.say(51, "x", 0)
	r.succeeded(r.digest(&boardpb.PostDigest{From: 11, Through: 21, Text: "second"}))
	expect(r.board(), 22, 22)
	r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: state.Level2}}})
	expect(r.board(), 11, 52, 22)
	rev := r.succeeded(r.digest(&boardpb.PostDigest{From: 1, Through: 10, Text: "first"})).Rev
	expect(r.board(), 0, 53, 52, 22)
	r.say(2, "x", 0)
	expect(r.board(), 24, 53, 52, 24)
	for _, window := range []uint32{1, 30, 33} {
		if got := r.channel("", window); len(got) != 34 {
			t.Errorf("pages of %d hold %v, want 2 digests and 32 messages", window, got)
		}
	}
	r.succeeded(r.digest(&boardpb.PostDigest{From: 1, Through: 23, Text: "both"}))
	expect(r.board(), 0, 56, 24)
	expect(r.board().At(rev), 0, 53, 52, 22)
}
