package fsm

import (
	"strconv"
	"strings"
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

// Groups are forgotten when there are too many. The large one comes last, when the table is full already.
func TestTheLargestGroupOfFailuresIsFoundAmongMoreThanAreTracked(t *testing.T) {
	t.Parallel()
	const different, same = 10_050, 7
	r := newQueueRig(t)
	fail := func(key, reason string) {
		claim := r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: key}}}))
		r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: key, Generation: claim.Generation, Reason: reason}}}))
	}
	for i, key := range r.postMany(different, &boardpb.Item{Key: "claims/a%d"}) {
		fail(key, strings.Map(func(digit rune) rune { return digit - '0' + 'g' }, strconv.Itoa(i)))
	}
	for _, key := range r.postMany(same, &boardpb.Item{Key: "claims/z%d"}) {
		fail(key, "disk full")
	}
	got, refused := insight.FailuresOf(r.board(), "", 3)
	if refused != nil || got.Total != different+same || got.Others != different-2 || got.Groups[0].Reason != "disk full" || got.Groups[0].Count != same {
		t.Errorf("got %+v, the first group %+v, %v", got, got.Groups[0], refused)
	}
}

func TestPolledReadsAllocateNothingForEachItemOrEvent(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(3000, &boardpb.Item{Key: "claims/p%d"})
	for range 1000 {
		r.finishNext("claims/*")
	}
	b := r.board()
	b.TriedItems("", func(key string, _ *boardpb.Lease) bool {
		t.Errorf("%s never failed, and is among the tried items", key)
		return false
	})
	for name, read := range map[string]func(){
		"failures": func() { insight.FailuresOf(b, "claims/p*", 0) },
		"workers":  func() { insight.WorkersOf(b, "claims/p*", 0, 0, 0) },
		"activity": func() { insight.ActivityOf(b, "claims/p*", 0, 0, 0) },
		"runs":     func() { insight.RunsOf(b, "", "", 0, false) },
		"forecast": func() { insight.Forecasts(b, []string{"claims/p*"}, 0) },
	} {
		if n := testing.AllocsPerRun(1, read); n > 100 {
			t.Errorf("%s allocates %v times", name, n)
		}
	}
}

func TestActivitySaysWhenOlderEventsAreGone(t *testing.T) {
	r := newQueueRig(t)
	settings := &boardpb.BoardSettings{MaxChanges: 1000, Namespaces: []*boardpb.Namespace{{Pattern: "claims/*", Mode: boardpb.Mode_MODE_LEASED}}}
	if got := r.apply(&boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: "default", Settings: settings}}}); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		t.Fatal(got)
	}
	r.postMany(900, &boardpb.Item{Key: "claims/a%d"})
	if got, _ := insight.ActivityOf(r.board(), "", 0, 0, 0); got.Truncated || got.Points[0].Waiting != 0 {
		t.Errorf("got %+v", got.Window)
	}
	r.postMany(900, &boardpb.Item{Key: "claims/b%d"})
	got, _ := insight.ActivityOf(r.board(), "", 0, 0, 0)
	if !got.Truncated || got.NowMs-got.FromMs > 60_000 || got.Points[len(got.Points)-1].Waiting != 1800 {
		t.Errorf("got %+v", got)
	}
}
