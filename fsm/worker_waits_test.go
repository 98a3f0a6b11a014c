package fsm

import (
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

func TestARideOutIsListedExactlyWhileItHoldsALastAttemptBack(t *testing.T) {
	r := queueOfItems(t, 1)
	const policy = "policy {ride_out_ms: 60000}"
	a := r.slot("a", "1", policy)
	for range 2 {
		a.ends("fail", a.gets("claims/0"))
	}
	other := r.slot("b", "2", policy)
	other.now += 59_000
	other.gets(boardpb.FieldRidingOut)
	waits, _ := insight.RetryWaitsOf(other.board(), "")
	if len(waits) != 1 || !waits[0].RidesOut || waits[0].EndsInMs != 1000 {
		t.Fatalf("a second before the end, the waits are %v", waits)
	}
	if waits, _ := insight.RetryWaitsOf(other.board(), "claims/x*"); len(waits) > 0 {
		t.Errorf("another pattern has %+v", waits[0])
	}
	other.now += 1000
	other.must("enqueue claims/later 1")
	if waits, _ := insight.RetryWaitsOf(other.board(), ""); len(waits) > 0 {
		t.Errorf("after the end there is still %+v", waits[0])
	}
	other.gets("claims/0")
}

func TestAReaderSeesOnlyTheFailingGroupsWithinItsPattern(t *testing.T) {
	r := queueOfItems(t, 0)
	r.must("board.set default claims/** leased")
	r.must(`op queue_set {pattern: "claims/**" fair: true}`)
	r.loop = r.must(`op loop_open {process {worker_id: "1" pattern: "claims/**" policy {retry_for_ms: 60000}}}`).Loop
	r.failMany(5, "claims/east/%d", "HTTP 503", false)
	for pattern, want := range map[string][]string{"": {"claims/east/"}, "claims/west/*": nil} {
		if got := insight.ProcessesOf(r.board(), pattern)["w1"][0].FailingGroups; !slices.Equal(got, want) {
			t.Errorf("a reader of %q sees %v", pattern, got)
		}
	}
}

func TestAPostponementIsNoPauseBetweenRetries(t *testing.T) {
	a := queueOfItems(t, 1).retryingSlots("1", 1, halfAnHourMs)[0]
	a.failsAndWaits(a.gets("claims/0"), `reason: "HTTP 503"`)
	a.must(`op release {key: "claims/0" generation: %d retry_after_ms: 3600000}`, a.gets("claims/0").Generation)
	if waits, _ := insight.RetryWaitsOf(a.board(), ""); len(waits) > 0 {
		t.Errorf("the postponed item is listed as %+v", waits[0])
	}
}

// failMany posts items and fails each once. It claims them by key, so no pause of the slot applies.
func (r *queueRig) failMany(n int, keys, reason string, park bool) {
	for _, key := range r.postMany(n, &boardpb.Item{Key: keys}) {
		claim := r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: key}}}))
		fail := &boardpb.Fail{Key: key, Generation: claim.Generation, Reason: reason, Park: park}
		r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: fail}}))
	}
}

func TestTheListOfWaitsIsBoundedAndCountsWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	a := queueOfItems(t, 0).slot("a", "1", "policy {retry_for_ms: 60000}")
	a.failMany(2000, "claims/a%d", "parked items must not use up the bound", true)
	for letter := range strings.SplitSeq("ghijklmnopq", "") {
		a.failMany(1, "claims/"+letter+"%d", "no "+letter, false)
	}
	a.failMany(2100, "claims/z%d", "HTTP 503", false)
	waits, unlisted := insight.RetryWaitsOf(a.board(), "")
	if len(waits) != 10 || waits[0].Items != 1989 || unlisted != 111+2 {
		t.Fatalf("got %v, and %d unlisted items", waits, unlisted)
	}
	if waits, _ := insight.RetryWaitsOf(a.board(), "claims/z1*"); waits[0].Pattern != "claims/z1*" {
		t.Errorf("%s reaches beyond the pattern of the read", waits[0].Pattern)
	}
}

func BenchmarkRetryWaitsOf100000FailedItems(b *testing.B) {
	for _, policy := range []string{"retry_for_ms", "ride_out_ms"} {
		a := newRoomyQueueAt(b, MaxLevel).slot("a", "1", "policy {"+policy+": 1800000}")
		a.failMany(100_000, "claims/%d", "HTTP 503", false)
		board := a.board()
		b.Run(policy, func(b *testing.B) {
			for b.Loop() {
				insight.RetryWaitsOf(board, "")
			}
		})
	}
}
