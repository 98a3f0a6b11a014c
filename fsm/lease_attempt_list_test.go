package fsm

import (
	"slices"
	"testing"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	"raftboard/fsm/state"
)

// tryItem makes attempts at claims/0. Each runs the operations, which are formats for its generation.
func (r *queueRig) tryItem(times int, ops ...string) {
	r.t.Helper()
	r.twin = r.restored()
	for range times {
		r.now += 10
		generation := r.must(`op claim {key: "claims/0" max_attempts: 1000}`).Generation
		for _, op := range ops {
			r.must("op "+op, generation)
		}
	}
}

const (
	failItem       = `fail {key: "claims/0" generation: %d reason: "no disk"}`
	postponeItem   = `release {key: "claims/0" generation: %d retry_after_ms: 1}`
	checkpointItem = `set {key: "results/w1/state" value: "1" overwrite: true for_claim {key: "claims/0" generation: %d}}`
)

func (r *queueRig) wantFailure(want string) {
	r.t.Helper()
	got := ""
	if all, _ := insight.FailuresOf(r.board(), "claims/*", 0); all.Total > 0 {
		got = all.Groups[0].ExampleReason
	}
	if l := r.board().Lease("claims/0"); got != want || board.FailureOf(l) != want {
		r.t.Fatalf("the failures have %q and the item has %q; want %q of %v", got, board.FailureOf(l), want, l)
	}
}

func TestAFailureOutlastsPostponementsButNotARetry(t *testing.T) {
	for name, ops := range map[string][]string{
		"postponed":         {postponeItem},
		"with a checkpoint": {checkpointItem, postponeItem},
		"with new keys":     {`set {key: "results/w1/%[1]d" value: "1" overwrite: true for_claim {key: "claims/0" generation: %[1]d}}`, postponeItem},
		"given back":        {`release {key: "claims/0" generation: %d refund: true}`},
		"released":          {`release {key: "claims/0" generation: %d}`},
	} {
		t.Run(name, func(t *testing.T) {
			r := queueOfItems(t, 1)
			r.tryItem(1, failItem)
			r.tryItem(20, ops...)
			r.wantFailure("no disk")
			r.tryItem(1, `fail {key: "claims/0" generation: %d park: true}`)
			r.must("unpark claims/0")
			r.tryItem(20, ops...)
			r.wantFailure("")
		})
	}
}

func TestAnOutageKeepsEarlierWorkAndTheNumbersOfAttempts(t *testing.T) {
	for level, want := range map[uint32][]uint32{
		state.Level5: {19, 18, 17, 16, 15, 14, 13, 12},
		state.Level6: {19, 18, 17, 16, 15, 14, 3, 1},
	} {
		r := queueOfItemsAt(t, level, 1)
		r.tryItem(1, checkpointItem, failItem)
		r.tryItem(1, failItem)
		r.tryItem(1, `review {key: "claims/0" generation: %d note: "1"}`, failItem)
		r.tryItem(3, postponeItem)
		r.tryItem(16, failItem)
		var numbers []uint32
		for _, a := range insight.AttemptsOf(r.board(), r.board().Lease("claims/0")) {
			numbers = append(numbers, a.Log.Number)
		}
		if !slices.Equal(numbers, want) {
			t.Errorf("level %d lists the attempts %v, want %v", level, numbers, want)
		}
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestNoAttemptOutlastsALaterCompletion(t *testing.T) {
	r := queueOfItems(t, 1)
	r.tryItem(1, checkpointItem, failItem)
	r.tryItem(1, `complete {key: "claims/0" generation: %d}`)
	r.must("reopen claims/0")
	r.tryItem(state.MaxPrevious-1, failItem)
	if l := r.board().Lease("claims/0"); attempts.Find(l, 1) != nil || attempts.Find(l, 2) == nil {
		t.Errorf("the item lists %v", l.Previous)
	}
}
