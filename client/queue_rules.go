package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// SetQueue changes the rule of a pattern: it pauses or resumes its items, limits how many run at once or start
// within a time, gives them budgets or fair turns, or says that more of them are coming. What op leaves out stays as it is.
// Result.Tally.Changed is 0 if the rule was like that already. op.ResetBudgets sets sums to 0. To change a rule only if nobody else has,
// set op.IfVersion to the Version of its row from [Board.Rules].
//
//	_, err := board.SetQueue(ctx, &boardpb.QueueSet{Pattern: "claims/*", MaxRunning: new(uint32(4))})
//
// With op.Each, the limits and budgets apply to each group apart, where a group is the keys that share the segment at the pattern's
// first star. op.Group then changes them for one group, and op.Inherit gives that group the default again. See [Board.Group].
//
// The caller must be an orchestrator or an operator. Only an operator changes a budget that an operator has set, or its estimate.
func (w writes) SetQueue(ctx context.Context, op *boardpb.QueueSet) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}})
}

// Rules lists the rules whose patterns overlap a pattern, with the counts of their items. "" lists all.
// If the pattern lies within one group that has limits of its own, the last rows are those of [Board.Group].
func (b *Board) Rules(ctx context.Context, pattern string, opts ReadOptions) (*wirepb.RulesAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Rules{Rules: &wirepb.RulesQuery{Pattern: pattern}}})
	return resp.GetRules(), at, err
}
