//go:build long

package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestTheQueueKeepsItsInvariantsUnderRandomOperations(t *testing.T) {
	seen, seeds := map[string]int{}, *queueWalks
	if RaceEnabled {
		seeds /= 2
	}
	for _, seed := range walkSeeds(t, seeds) {
		riseAt := int(seed%2) * walkSteps / 2
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkQueue(t, seed, riseAt, seen, map[string]string{}) })
	}
	for _, what := range []string{"ready", "blocked", "delayed", "parked", "done", "stuck", "removed", "granted", "nothing",
		"wait: ok", "wait: timeout", "wait: cancelled", "wait: done", "wait: not_found", "limit_board_bytes",
		boardpb.FieldMemoryBudget, boardpb.FieldDiskBudget, "list", "batch"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func TestSteeringKeepsTheInvariantsOfTheQueueUnderRandomOperations(t *testing.T) {
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *queueWalks/2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newQueueWalk(t, seed, seen, map[string]string{})
			w.rules = map[string]*modelRule{}
			w.walk(seed, int(seed%2)*walkSteps/10)
		})
	}
	for _, what := range []string{"cancelled", "cancelled a holder", "cancelled a dependent", "retried", "edited", "cycle", "stuck", "awaiting",
		"last step granted", "assigned", "paused", "running_limit", "rate_limit", "wait under a rule: ok", "time_limit", "postponed", "fair turn"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func TestRandomRequestsForLocksGetWhatANaiveModelGrants(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, 8) {
		w := &lockWalk{queueRig: newRoomyQueue(t), dice: rand.New(rand.NewPCG(seed, 0)), seen: seen}
		for i := range 5 {
			w.loops = append(w.loops, w.open("w1", fmt.Sprint(i)))
		}
		for i := range 400 {
			before := w.locks()
			w.step()
			if w.check(before); i%50 == 0 {
				w.twin = w.restored()
			}
		}
	}
	for _, what := range []string{"OUTCOME_OK", "OUTCOME_HELD", "OUTCOME_PENDING", "OUTCOME_NOT_READYdeadlock", "for an item"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func TestABatchDoesWhatItsStepsDoOneByOne(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, 8) {
		level := uint32(state.Level3)
		if seed%4 == 1 { // without retention, which at this level comes after the steps
			level = state.Level5
		}
		w := &batchTwins{t: t, dice: rand.New(rand.NewPCG(seed, 3)), batched: newTextRig(t, level), alone: newTextRig(t, level),
			told: [2]map[string]bool{{}, {}}, seen: seen}
		w.follower = w.batched.restored()
		w.follower.opts.Unheard = nobodyWaits
		w.loops = []string{w.open("w1", state.MaxLoopTTLMs), w.open("w1", state.MaxLoopTTLMs), w.open("w1", 2000), w.open("w2", state.MaxLoopTTLMs)}
		if seed%2 == 0 {
			w.must(`board_set {name: "default" settings {namespaces {pattern: "claims/*" mode: MODE_LEASED keep_done: 2}
				namespaces {pattern: "results/*/**" mode: MODE_OWNED}}}`)
		}
		for range 40 {
			w.stir()
			w.round()
		}
	}
	for _, what := range []string{"ok", "timeout", "ending", "loop_ended", "not_found", "forbidden", "bad_request", "wrong_mode", "lease_expired"} {
		if seen[what] == 0 {
			t.Errorf("no step met the case %q: %v", what, seen)
		}
	}
}
