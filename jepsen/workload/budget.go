package workload

import (
	"context"
	"fmt"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// This file is the lane "paid" of the workload "work" (see lane). Its jobs report what they cost, and its queue has a
// budget and gives teams fair turns.

// paidItems have a pattern unlike those of the other lanes, because fair turns need a key segment for the team.
const paidItems = "claims/paid/*/*"

func budgetOf(limit float64) *boardpb.QueueSet {
	return &boardpb.QueueSet{Pattern: paidItems, Fair: new(true), Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: &limit}}}
}

// pay lets three teams take turns under a budget, and raises the budget by the cost of a few jobs whenever it is spent.
func (s *script) pay() {
	fill := func() {
		if counts := s.counts(paidItems); counts != nil && counts.Ready < 3 {
			for _, team := range []string{"red", "red", "red", "blue", "blue", "green"} {
				s.post(&boardpb.Item{Key: fmt.Sprintf("claims/paid/%s/%d", team, len(s.posted))})
			}
		}
	}
	// The first round is played to its end even if the load has ended, so that every run has a spent budget. The argument of
	// goesOn asks for that.
	for round := 1.0; s.goesOn(round == 1); round++ {
		s.setQueue(budgetOf(15 * round))
		s.paying.Store(true)
		for s.goesOn(round == 1) && !s.readBudget(s.name, s.c, paidItems) {
			fill()
			s.pauseBriefly(s.hard)
		}
		if s.goesOn(round == 1) {
			s.claimUntil(boardpb.FieldBudget, fill)
		}
	}
}

// readBudget records the sum of the budget on a pattern, and tells whether it is spent.
func (s *staff) readBudget(name string, c *client.Client, pattern string) (spent bool) {
	ctx, cancel := context.WithTimeout(s.hard, callPatience)
	defer cancel()
	rec := s.env.Log.Begin(history.Op{Client: name, Kind: terms.ReadBudget, Board: s.env.Board, Key: pattern})
	got, _, err := c.Board(s.env.Board).Rules(ctx, pattern, client.ReadOptions{})
	sum := 0.0
	for _, row := range got.GetRules() {
		for _, b := range row.GetRule().GetBudgets() {
			sum, spent = b.Sum(), b.IsSpent()
		}
	}
	s.env.Log.End(rec, func(op *history.Op) {
		// The history records the sum as if it were the value of a key.
		const noRev, noNode = 0, ""
		look(op, &boardpb.Entry{Value: fmt.Append(nil, sum)}, noRev, noNode, nil, err)
	})
	return spent
}

func (p *process) isPaid() bool { return p.lane != nil && p.lane.paid }

// spend is the part of a job that costs money. It returns a total that the caller reports after the attempt has ended, to
// test late reports. Jobs over HTTP report a total. So do the green team's jobs, unless they crash or resume. The others pay in steps.
func (p *process) spend(ctx context.Context, lease heldLease) (lateTotal int) {
	crashesOrResumes := p.crashes || len(lease.Previous()) > 0
	wantsSteps := crashesOrResumes || !strings.Contains(lease.Key(), "/green/")
	if held, hasSteps := lease.(grpcLease); hasSteps && p.isPaid() && wantsSteps {
		return p.payInSteps(ctx, held.Lease)
	}
	const firstTotal = 2
	p.reportCost(ctx, lease, firstTotal)
	return 1 + p.count%4 // lower than firstTotal, the same, or higher
}

// payInSteps pays a dollar in each step. Every attempt has one step more than the last, so a resumed attempt both skips
// steps and pays for a new one. A worker that is due to crash does so right after this call, when the board knows the
// costs only from the stored steps.
func (p *process) payInSteps(ctx context.Context, lease *client.Lease) (paid int) {
	ctx, cancel := context.WithTimeout(ctx, shortly(p.dice))
	defer cancel()
	for i := range 2 + len(lease.Previous()) {
		if _, err := p.env.step(ctx, p.name, lease, stepName(i), func(string) (string, error) {
			paid++
			return terms.Receipt(lease.Generation(), paid), lease.Add("usd", 1)
		}); err != nil {
			break
		}
	}
	return paid
}

// reportCost sends the total of a paid attempt until the board has answered, as a living worker does.
func (p *process) reportCost(ctx context.Context, lease heldLease, total int) {
	attempt := &boardpb.AttemptReport{Key: lease.Key(), Generation: lease.Generation(), Counts: []*boardpb.Count{{Name: "usd", Value: float64(total)}}}
	cmd := &boardpb.Command{Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: []*boardpb.AttemptReport{attempt}}}}
	op := history.Op{Client: p.name, Kind: terms.Report, Key: lease.Key(), Args: history.Args{Value: terms.Receipt(lease.Generation(), total)}}
	for p.isPaid() && !p.crashed && ctx.Err() == nil {
		if _, err := p.send(ctx, p.c, op, cmd, shortly(p.dice)); err == nil {
			return
		}
		p.pauseBriefly(ctx)
	}
}
