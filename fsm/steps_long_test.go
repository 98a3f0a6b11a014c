//go:build long

package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// walkInSteps is a walk that steers, and repeats each command on a copy with steps of 2 and a budget of 2 items.
func walkInSteps(t *testing.T, seed uint64, level uint32, seen map[string]int, broken map[string]string) {
	w := newQueueWalk(t, seed, seen, broken)
	w.rules, w.level, w.repeatsInSteps = map[string]*modelRule{}, level, true
	w.walk(0, 0)
}

func TestStepsAndRemovalsStartNoOtherWorkUnderRandomOperations(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *queueWalks/2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkInSteps(t, seed, MaxLevel, seen, map[string]string{}) })
	}
	for _, what := range []string{"further step", "further entry", "lost prerequisite", "repeated run", "path lock"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func TestTheModelOfTheQueueFindsTheFaultsOfLevel3(t *testing.T) {
	t.Parallel()
	broken := map[string]string{}
	for seed := uint64(0); seed < *queueWalks && len(broken) < 4; seed++ {
		walkInSteps(t, seed, state.Level3, map[string]int{}, broken)
	}
	for _, invariant := range []string{neverInternal, sameInSteps, removalIsNoSuccess, runsRepeat} {
		if t.Logf("%s: %s", invariant, broken[invariant]); broken[invariant] == "" {
			t.Errorf("no walk at level 3 broke this: %s", invariant)
		}
	}
}

// Other writers go on while a board is unsettled. Whatever they do, the counts add up after every entry, a node
// that loads a snapshot agrees, and no item starts early.
func TestFollowUpsAllowForOtherWriters(t *testing.T) {
	t.Parallel()
	met := map[boardpb.FollowUp_Kind]bool{}
	for _, seed := range walkSeeds(t, *queueWalks/2) {
		r, dice := newRoomyQueue(t), rand.New(rand.NewPCG(seed, 4))
		r.must("board.set default claims/* leased keep:3")
		inSmallSteps(r.fsm)
		for step := range 600 {
			before := r.board()
			c := randomItemCommand(r, dice, step)
			got := r.apply(c)
			checkStatuses(t, before, r.board())
			if c.GetClaimNext() != nil && got.Outcome == boardpb.Outcome_OUTCOME_OK && step%2 == 0 {
				r.storeSteps(got, 60)
			}
			if r.board().Unsettled() && step%4 == 0 {
				r.twin = inSmallSteps(r.restored())
				everyBoardReplays(t, r.fsm.View())
				_ = r.board().Export(func(rec *boardpb.SnapshotRecord) error { met[rec.GetFollowUp().GetKind()] = true; return nil })
			}
		}
		r.settle()
	}
	// Other walks have the follow-ups of triggers, feeders, waits and invalidations.
	for name := range strings.FieldsSeq("STEERING COUNT UNMET FOLLOWERS UNLINK LOST OUTDATED JOB_STEPS USERS") {
		if !met[boardpb.FollowUp_Kind(boardpb.FollowUp_Kind_value["KIND_"+name])] {
			t.Errorf("the walks never met the follow-up %s", name)
		}
	}
}

func randomItemCommand(r *queueRig, dice *rand.Rand, step int) *boardpb.Command {
	key := func(statuses ...string) (k string) {
		for try := 0; try < 20 && (k == "" || !slices.Contains(statuses, r.board().Lease(k).Status().Word())); try++ {
			k = fmt.Sprintf("claims/%c%d", 'a'+dice.IntN(3), dice.IntN(10))
		}
		return k
	}
	pattern, held := fmt.Sprintf("claims/%c*", 'a'+dice.IntN(3)), key("held")
	generation := max(1, r.board().Lease(held).GetGeneration())
	if r.board().Unsettled() && dice.IntN(3) > 0 {
		return tickCommand()
	}
	switch dice.IntN(16) {
	case 0, 1:
		return r.command("enqueue %s 1", key("unposted"))
	case 2, 3, 4:
		needs := slices.Compact(slices.Sorted(slices.Values([]string{held, key("done"), key("done", "ready")})))
		return r.command("enqueue %s 1 needs=%s", key("unposted"), strings.Join(needs[dice.IntN(len(needs)):], ","))
	case 5, 6:
		return r.command(`op enqueue {items {key: "%s" value: "1" after: "%s" after: "claims/*%d"}}`, key("unposted"), pattern, dice.IntN(10))
	case 7, 8:
		return r.command("claim_next claims/* 1h wait=%ds key=k%d", dice.IntN(2), step)
	case 9, 10:
		return r.command(`op complete {key: "%s" generation: %d next {pattern: "claims/*"}}`, held, generation)
	case 11:
		return r.command("fail %s gen=%d park", held, generation)
	case 12:
		return r.command(`op cancel_items {items {pattern: "%s"} dependents: %t}`, pattern, dice.IntN(2) == 0)
	case 13:
		return r.command(`op retry_items {items {pattern: "**" statuses: [ITEM_STATUS_DONE, ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]}}`)
	case 14:
		return r.command(`op edit_items {items {pattern: "%s"} needs {keys: "%s"}}`, pattern, held)
	}
	return r.command(`op queue_set {pattern: "%s" open: %t}`, pattern, dice.IntN(4) == 0)
}

// checkStatuses works out from the other items whether each one must wait.
func checkStatuses(t *testing.T, before, b *state.Board) {
	t.Helper()
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		waits := slices.ContainsFunc(l.Needs, func(need string) bool {
			return state.IsPrerequisite(b.Lease(need), l) && b.Lease(need).Status().Word() != "done"
		})
		state.Patterns(l.After, func(entry string, bit uint32) {
			p, _ := state.ParsePattern(entry)
			unmatched := l.Unmatched&bit != 0
			b.ItemsUnder(p, nil, func(other *boardpb.Lease) bool {
				if state.Covers(p, other) {
					waits, unmatched = waits || other.Pending(), false
				}
				return true
			})
			waits = waits || unmatched || b.OpenRule(p) != ""
		})
		if by := l.Lineage.GetHeldUpBy(); by != "" { // the result of a prerequisite is outdated
			waits = waits || anyIsOutdated(b, by)
		}
		word := l.Status().Word()
		if n := countSteps(b, key); n%60 != 0 || n > 0 && (word == "done" || !l.Posted) {
			t.Fatalf("%v is %s, and shows %d steps", l, word, n)
		}
		if word == "held" && waits && l.Generation != before.Lease(key).GetGeneration() || !b.Unsettled() && (word == "ready" && waits || word == "blocked" && !waits) {
			t.Fatalf("%v is %s, and must wait: %t", l, word, waits)
		}
		return true
	})
}

func anyIsOutdated(b *state.Board, pattern string) (found bool) {
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		found = patternMatches(pattern, key) && lineage.StandingOf(l) == lineage.Outdated
		return !found
	})
	return found
}
