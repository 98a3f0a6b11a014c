package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The orders of a large board are built on other goroutines, and from records that come by key and not by rev.
func TestALargeBoardHasTheSameOrdersAfterALoad(t *testing.T) {
	r := withEveryPackedKind(t, MaxLevel)
	loop := r.open("w1", "large")
	const items = 2500
	for i := range items {
		key := fmt.Sprintf("claims/k%d", i*7919%items)
		r.fsm.Apply(r.entry(on(fmt.Sprint("w", i%3), "", 0, setOf(key, "1", 0)), on("w1", loop, 0, claimOf(key, 60_000)),
			on("w1", loop, 0, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: key, Generation: 1, Result: []byte("2")}}}),
			on(fmt.Sprint("w", i%5), "", 0, appendOf(fmt.Sprint("facts/f", i%9), "3"))))
	}
	r.settings(&boardpb.BoardSettings{MaxBoardBytes: r.fsm.View().Board("default").Head().LiveBytes})
	shown := func(f *FSM) (list []string) {
		b := f.View().Board("default")
		b.NewestFirst(func(c state.Current) bool {
			list = append(list, fmt.Sprint(c.Ref(), c.Head, c.Space, c.Author == b.Author(c.Entry.Author)))
			return true
		})
		return append(list, fmt.Sprint(b.Authors(), b.Memory()))
	}
	loaded := r.restored()
	if got, want := shown(loaded), shown(r.fsm); len(want) < 2*items || !slices.Equal(got, want) {
		t.Fatalf("the loaded board shows %d items and the running one %d, or they differ", len(got), len(want))
	}
	// A board at its cap gives up its history in the order of the revs.
	var more []*boardpb.Command
	for range 200 {
		more = append(more, on("w1", "", 0, appendOf("facts/more", "4")))
	}
	entry := r.entry(more...)
	r.fsm.Apply(entry)
	loaded.Apply(entry)
	if r.fsm.View().Board("default").Head().CompactedRev == 0 || loaded.View().Digest() != r.fsm.View().Digest() {
		t.Errorf("no history was given up, or not the same: %v", r.fsm.View().Board("default").Head())
	}
}
