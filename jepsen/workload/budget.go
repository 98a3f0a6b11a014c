package workload

import (
	"context"
	"fmt"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/paidwork"
)

// paidItems have a namespace of their own, because fair turns need a segment for the team.
const paidItems = "claims/paid/*/*"

func budgetOf(limit float64) *boardpb.QueueSet {
	return &boardpb.QueueSet{Pattern: paidItems, Fair: new(true), Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: &limit}}}
}

// pay lets three teams take turns under a budget, and raises it by a few jobs whenever it is spent.
func (s *script) pay() {
	fill := func() {
		if counts := s.counts(paidItems); counts != nil && counts.Ready < 3 {
			for _, team := range []string{"red", "red", "red", "blue", "blue", "green"} {
				s.post(&boardpb.Item{Key: fmt.Sprintf("claims/paid/%s/%d", team, len(s.posted))})
			}
		}
	}
	for round := 1.0; s.goesOn(round == 1); round++ {
		if s.setQueue(budgetOf(15*round)).GetCode() == boardpb.Code_CODE_NOT_ACTIVE {
			return
		}
		s.paying.Store(true)
		for s.goesOn(round == 1) && !s.readBudget(s.name, s.c) {
			fill()
			s.pauseBriefly(s.hard)
		}
		if s.goesOn(round == 1) {
			s.claimUntil(boardpb.FieldBudget, fill)
		}
	}
}

// readBudget records the sum of the budget, and tells whether it is spent.
func (s *staff) readBudget(name string, c *client.Client) (spent bool) {
	ctx, cancel := context.WithTimeout(s.hard, callPatience)
	defer cancel()
	rec := s.env.Log.Begin(history.Op{Client: name, Kind: paidwork.ReadBudget, Board: s.env.Board, Key: paidItems})
	got, _, err := c.Board(s.env.Board).Rules(ctx, paidItems, client.ReadOptions{})
	sum := 0.0
	for _, row := range got.GetRules() {
		for _, b := range row.GetRule().GetBudgets() {
			sum, spent = b.Sum(), b.IsSpent()
		}
	}
	s.env.Log.End(rec, func(op *history.Op) { look(op, &boardpb.Entry{Value: fmt.Append(nil, sum)}, 0, "", nil, err) })
	return spent
}

// reportCost sends the total of a paid attempt until the board has answered, as a living worker does.
func (p *process) reportCost(ctx context.Context, lease heldLease, total int) {
	attempt := &boardpb.AttemptReport{Key: lease.Key(), Generation: lease.Generation(), Counts: []*boardpb.Count{{Name: "usd", Value: float64(total)}}}
	cmd := &boardpb.Command{Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: []*boardpb.AttemptReport{attempt}}}}
	for p.lane != nil && p.lane.paid && !p.crashed && ctx.Err() == nil {
		if _, err := p.send(ctx, p.c, history.Op{Client: p.name, Kind: paidwork.Report, Key: lease.Key()}, cmd, shortly(p.dice)); err == nil {
			return
		}
		p.pauseBriefly(ctx)
	}
}
