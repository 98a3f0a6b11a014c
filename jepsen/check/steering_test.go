//go:build medium || long

package check_test

import (
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

const gpu3, gpuReport = "claims/gpu-3", "claims/report"

func threeItems() *traceOf {
	return queueTrace().enqueue(&boardpb.Item{Key: gpu1}, &boardpb.Item{Key: gpu2}, &boardpb.Item{Key: gpu3})
}

func tallied(changed, dependents uint64) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: &boardpb.Tally{Changed: changed, Dependents: dependents}}
}

func (b *traceOf) cancels(pattern string, dependents bool, r *boardpb.Result) *traceOf {
	op := &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: pattern}, Dependents: dependents}
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: op}}, r)
	return b
}

func (b *traceOf) retries(key string, status boardpb.ItemStatus) *traceOf {
	op := &boardpb.RetryItems{Items: &boardpb.Selection{Keys: []string{key}, Statuses: []boardpb.ItemStatus{status}}}
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: op}}, tallied(1, 0))
	return b
}

func (b *traceOf) assigns(key, to string) *traceOf {
	op := &boardpb.EditItems{Items: &boardpb.Selection{Keys: []string{key}}, Assignee: &to}
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: op}}, tallied(1, 0))
	return b
}

// rule sets the rule of gpuItems.
func (b *traceOf) rule(op *boardpb.QueueSet) *traceOf {
	op.Pattern = gpuItems
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}}, tallied(1, 0))
	return b
}

// holds grants generation 1 of a key to a, for one second.
func (b *traceOf) holds(key string) *traceOf { return b.claim("a", 0, key, 1, 1000, 0) }

func (b *traceOf) mustWaitFor(key string) *traceOf {
	b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: key}}}, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY})
	return b
}

// costs reports a total of generation 1.
func (b *traceOf) costs(key string, usd float64) *traceOf {
	op := &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: key, Generation: 1, Counts: []*boardpb.Count{{Name: "usd", Value: usd}}}}}
	b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_Report{Report: op}}, tallied(0, 0))
	return b
}

func TestTheSteeringCheckersJudgeHandWrittenHistories(t *testing.T) {
	const cancelled, isDone = boardpb.ItemStatus_ITEM_STATUS_CANCELLED, boardpb.ItemStatus_ITEM_STATUS_DONE
	one := func() *traceOf { return queueTrace().enqueue(&boardpb.Item{Key: gpu1}) }
	withdrawn := func() *traceOf { return one().holds(gpu1).cancels(gpu1, false, tallied(1, 0)) }
	tooLate := func() *boardpb.Result { return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE} }
	chain := func() *traceOf {
		return one().enqueue(&boardpb.Item{Key: gpu2, Needs: []string{gpu1}}, &boardpb.Item{Key: gpu3, Needs: []string{gpu2}})
	}
	limited := func() *traceOf {
		return threeItems().rule(&boardpb.QueueSet{MaxRunning: new(uint32(2))}).holds(gpu1).holds(gpu2)
	}
	paused := func() *traceOf { return one().rule(&boardpb.QueueSet{Paused: new(true)}) }
	rated := func() *traceOf {
		return threeItems().rule(&boardpb.QueueSet{Rate: &boardpb.Rate{Count: 2, PerMs: 3200}}).
			holds(gpu1).finishes(gpu1).at(21_000).holds(gpu2).finishes(gpu2)
	}
	paid := func() *traceOf {
		return threeItems().rule(&boardpb.QueueSet{Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(4.0)}}}).holds(gpu1).costs(gpu1, 2).finishes(gpu1)
	}
	assigned := func() *traceOf { return queueTrace().enqueue(&boardpb.Item{Key: gpu1, Assignee: "b"}) }
	last := func(after string) *traceOf {
		return one().enqueue(&boardpb.Item{Key: gpuReport, After: []string{after}})
	}
	ready := func() *traceOf { return last(gpuItems).holds(gpu1).finishes(gpu1) }
	for _, c := range []struct {
		name, want string
		met        check.State // the only one of those that the five proofs need; "": none
		trace      *traceOf
	}{
		{"the cancel wins", "", check.CancelWon, withdrawn().complete("a", 0, gpu1, 1, "1", refused(boardpb.Code_CODE_NO_LEASE, 1, 1))},
		{"the completion wins", "", check.CompletionWon, one().holds(gpu1).finishes(gpu1).cancels(gpu1, false, tallied(0, 0)).cancels(gpu1, false, tooLate())},
		{"a result after the cancel", "Q11", "", withdrawn().finishes(gpu1)},
		{"the old holder's result after a retry", "Q11", "", withdrawn().retries(gpu1, cancelled).finishes(gpu1)},
		{"the cancel wins after the completion", "Q11", "", one().holds(gpu1).finishes(gpu1).cancels(gpu1, false, tallied(1, 0))},
		{"the cancel loses against nothing", "Q11", "", one().holds(gpu1).cancels(gpu1, false, tooLate())},
		{"a cancelled item is granted", "Q11", "", withdrawn().gets(gpu1)},
		{"a cancelled item is not offered", "", "", withdrawn().getsNothing()},
		{"a retried item is not offered", "Q8", "", withdrawn().retries(gpu1, cancelled).getsNothing()},
		{"a done item that was retried is not offered", "Q8", "", one().holds(gpu1).finishes(gpu1).retries(gpu1, isDone).getsNothing()},
		{"a pattern passes over an item", "Q11", "", threeItems().cancels(gpuItems, false, tallied(2, 0))},
		{"dependents go too", "", "", chain().cancels(gpu1, true, tallied(1, 2))},
		{"an indirect dependent stays", "Q11", "", chain().cancels(gpu1, true, tallied(1, 1))},

		{"nothing at the running limit", "", check.HeldByLimit, limited().getsNothing()},
		{"a grant above the running limit", "Q12", "", limited().gets(gpu3)},
		{"a completion makes room", "", "", limited().finishes(gpu1).gets(gpu3)},
		{"an expiry makes room", "", "", limited().at(21_000).gets(gpu3)},
		{"nothing below the running limit", "Q8", "", limited().finishes(gpu1).getsNothing()},
		{"nothing while paused", "", check.HeldByPause, paused().getsNothing()},
		{"a grant while paused", "Q12", "", paused().holds(gpu1)},
		{"nothing after the pause", "Q8", "", paused().rule(&boardpb.QueueSet{Paused: new(false)}).getsNothing()},
		{"a pause without items proves nothing", "", "", queueTrace().rule(&boardpb.QueueSet{Paused: new(true)}).getsNothing()},

		{"nothing after a late report has spent the budget", "", terms.HeldByBudget, paid().costs(gpu1, 4).getsNothing()},
		{"a grant after that", "Q17", "", paid().costs(gpu1, 4).holds(gpu2)},
		{"a repeated report spends the budget", "Q8", "", paid().costs(gpu1, 2).getsNothing()},
		{"nothing while the rate is used up", "", check.HeldByRate, rated().at(23_199).getsNothing()},
		{"a grant within the window", "Q13", "", rated().at(23_199).gets(gpu3)},
		{"a grant when the window has moved on", "", "", rated().at(23_200).gets(gpu3)},
		{"the window slides", "Q13", "", rated().at(23_200).gets(gpu3).enqueue(&boardpb.Item{Key: "claims/gpu-4"}).gets("claims/gpu-4")},
		{"a new leader forgets the grants", "Q13", check.RateOverElection, rated().lead(3).gets(gpu3)},
		{"nothing for one slot more", "", "", rated().at(23_299).getsNothing()},
		{"nothing for longer", "Q8", "", rated().at(23_300).getsNothing()},

		{"the item of another is passed over", "", check.HeldForAssignee, assigned().getsNothing()},
		{"the item of another is granted", "Q14", "", assigned().gets(gpu1)},
		{"the assignee gets it", "", "", assigned().claim("b", 0, gpu1, 1, 1000, 0)},
		{"the new assignee gets it", "", "", assigned().assigns(gpu1, "a").gets(gpu1)},
		{"the old assignee gets it", "Q14", "", assigned().assigns(gpu1, "a").claim("b", 0, gpu1, 1, 1000, 0)},

		{"a last step before its key has ended", "Q15", "", last(gpu1).holds(gpu1).holds(gpuReport)},
		{"a last step after a cancelled item", "", "", last(gpu1).cancels(gpu1, false, tallied(1, 0)).holds(gpuReport)},
		{"a last step after a parked item", "", "", last(gpu1).gets(gpu1).postpones(gpu1, 0).gets(gpu1).postpones(gpu1, 0).holds(gpuReport)},
		{"a last step after its pattern", "", "", ready().holds(gpuReport)},
		{"a last step stays blocked", "Q8", "", ready().mustWaitFor(gpuReport)},
		{"a last step before any match", "Q15", "", last("claims/cpu-*").holds(gpuReport)},
		{"a later item blocks it again", "", check.BlockedAgain, ready().enqueue(&boardpb.Item{Key: gpu2}).mustWaitFor(gpuReport)},
		{"it was never ready", "", "", last(gpuItems).enqueue(&boardpb.Item{Key: gpu2}).mustWaitFor(gpuReport)},
		{"a later item is overlooked", "Q15", "", ready().enqueue(&boardpb.Item{Key: gpu2}).holds(gpuReport)},
		{"an open queue blocks it", "", check.HeldByOpenQueue, ready().rule(&boardpb.QueueSet{Open: new(true)}).mustWaitFor(gpuReport)},
		{"an open queue is overlooked", "Q15", "", ready().rule(&boardpb.QueueSet{Open: new(true)}).holds(gpuReport)},
	} {
		t.Run(c.name, func(t *testing.T) {
			met, found := check.Claims(theBoard, c.trace.agreed(t))
			fires(t, c.want, found)
			for _, state := range []check.State{check.CancelWon, check.CompletionWon, check.HeldByLimit, check.HeldByPause, check.HeldByRate,
				check.RateOverElection, check.HeldForAssignee, check.BlockedAgain, check.HeldByOpenQueue, terms.HeldByBudget} {
				if (met[state] > 0) != (state == c.met) {
					t.Errorf("met %q %d times", state, met[state])
				}
			}
		})
	}
}

func TestAGrantOutOfTurnIsFound(t *testing.T) {
	const teams, red1, red2, blue = "claims/*/*", "claims/red/1", "claims/red/2", "claims/blue/1"
	for granted, want := range map[string]string{blue: "", red2: "Q19"} {
		for _, stillRuns := range []bool{true, false} {
			b := newTrace().lead(2).at(20_000)
			settings := &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: teams, Mode: boardpb.Mode_MODE_LEASED}}}
			b.raw(&boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: theBoard, Settings: settings}}}, ok(1, 0))
			b.do("", 0, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: &boardpb.QueueSet{Pattern: teams, Fair: new(true)}}}, tallied(1, 0))
			b.enqueue(&boardpb.Item{Key: red1}, &boardpb.Item{Key: red2}, &boardpb.Item{Key: blue})
			for _, key := range []string{red1, granted} {
				b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: teams}}},
					&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Generation: 1, DurationMs: 1000})
				if !stillRuns {
					b.finishes(key)
				}
			}
			_, found := check.Claims(theBoard, b.agreed(t))
			fires(t, want, found)
		}
	}
}

func TestAWorkRunWithoutSteeringProvesNothing(t *testing.T) {
	h := &history.History{Run: history.Run{Workload: "work", Board: theBoard}}
	found := check.Valid(h, queueTrace().agreed(t), check.Demanded(h.Run))
	for _, state := range []check.State{check.CancelWon, check.HeldByLimit, check.HeldByRate, check.HeldForAssignee, check.BlockedAgain} {
		if !slices.ContainsFunc(found, func(f check.Finding) bool { return strings.Contains(f.What, string(state)) }) {
			t.Errorf("no finding names %q: %v", state, found)
		}
	}
}

func TestAGrantToAWaitingClaimIsJudgedLikeAnyOther(t *testing.T) {
	waits := func(b *traceOf) *traceOf {
		op := &boardpb.ClaimNext{Pattern: gpuItems, DurationMs: new(int64(3000)), WaitMs: 1000, ConfirmMs: 1500}
		b.do("b", 1, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: op}}, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_PENDING, Rev: 1})
		return b
	}
	posted := func(item *boardpb.Item) *traceOf {
		b := waits(queueTrace())
		b.do("", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}}, ok(2, 1))
		return b
	}
	tick := func(b *traceOf, t int64) *traceOf {
		b.at(t).raw(&boardpb.Command{Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}}, ok(0, 0))
		return b
	}
	post := &boardpb.Event{Rev: 2, TMs: 20_000, Kind: boardpb.Kind_KIND_POST, Key: gpu1}
	grant := func(rev uint64, at int64) []*boardpb.Event {
		return []*boardpb.Event{post, {Rev: rev, Sub: 1, TMs: at, Kind: boardpb.Kind_KIND_CLAIM, Key: gpu1, Generation: 1, Author: "b", Loop: "l-b", Seq: 1}}
	}
	for _, c := range []struct {
		name, want string
		trace      *traceOf
		feed       []*boardpb.Event
	}{
		{"served by a post", "", posted(&boardpb.Item{Key: gpu1}).getsNothing(), grant(2, 20_000)},
		{"served when a delay ends", "", tick(posted(&boardpb.Item{Key: gpu1, DelayMs: 500}), 20_500).getsNothing(), grant(3, 20_500)},
		{"served during a delay", "Q9", tick(posted(&boardpb.Item{Key: gpu1, DelayMs: 500}), 20_499), grant(3, 20_499)},
		{"served with the item of another", "Q14", posted(&boardpb.Item{Key: gpu1, Assignee: "a"}), grant(2, 20_000)},
		{"the offer lasts until its confirmation is due", "", posted(&boardpb.Item{Key: gpu1}).at(21_499).getsNothing(), grant(2, 20_000)},
		{"and no longer", "Q8", posted(&boardpb.Item{Key: gpu1}).at(21_500).getsNothing(), grant(2, 20_000)},
		{"never served", "Q8", tick(posted(&boardpb.Item{Key: gpu1}), 21_000), nil},
		{"made to wait beside a claimable item", "Q8", waits(threeItems()), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &history.History{Run: history.Run{Board: theBoard}, Applied: c.trace.records}
			for _, e := range c.feed {
				h.Feed = append(h.Feed, history.Told{Board: theBoard, Event: e})
			}
			order, found := check.Agree(h)
			_, more := check.Claims(theBoard, order)
			fires(t, c.want, append(found, more...))
		})
	}
}

func TestAnAttemptEndsAtItsTimeLimitHoweverItIsRenewed(t *testing.T) {
	for at, want := range map[int64]string{20_499: "", 20_500: "Q2"} {
		b := queueTrace().open("a", 1)
		op := &boardpb.Claim{Key: gpu1, TimeLimitMs: 500}
		b.do("a", 1, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}},
			&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: gpu1, Generation: 1, DurationMs: 3000, Attempts: 1})
		_, found := check.Leases(b.at(20_400).keepalive("a", 2).at(at).finishes(gpu1).agreed(t))
		fires(t, want, found)
	}
}
