package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"golang.org/x/sync/errgroup"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// This file makes the queue of the workload "work" harder to search: it adds a backlog that claims must pass over,
// and gives items priorities, prerequisites and delays.

// postBacklog puts items that no worker asks for at the head of the queue. It sends them all at
// once, so that the workers are busy well before the first fault.
func (s *staff) postBacklog() error {
	const perTxn = 64
	b := s.poster.Board(s.env.Board)
	var group errgroup.Group
	for first := 0; first < s.work.Backlog; first += perTxn {
		var ops []*boardpb.TxnOp
		for i := first; i < min(first+perTxn, s.work.Backlog); i++ {
			set := &boardpb.Set{Key: fmt.Sprintf("claims/backlog-%d", i), Value: []byte("0")}
			ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: set}})
		}
		op := history.Op{Client: history.Setup, Kind: history.Txn}
		group.Go(func() error {
			_, err := s.env.call(s.hard, op, func(ctx context.Context) (*boardpb.Result, error) { return b.Txn(ctx, nil, ops) })
			return err
		})
	}
	return group.Wait()
}

func itemKey(i int) string { return fmt.Sprintf("claims/i-%d-job", i) }

// claimPattern matches every itemKey and nothing in the backlog or the lanes (see lane). It is usually a prefix,
// which the board can look up, and sometimes a suffix, which the board has to search for.
func (w Work) claimPattern(dice *rand.Rand) string {
	switch {
	case w.Backlog == 0 && !w.Steered:
		return items
	case dice.IntN(8) == 0:
		return "claims/*-job"
	}
	return "claims/i-*"
}

// orderedItem gives an item a priority, and up to two prerequisites among the items posted last,
// which are likely to be unfinished still. Some items also get a delay.
func orderedItem(key, value string, posted []string, dice *rand.Rand) *boardpb.Item {
	item := &boardpb.Item{Key: key, Value: []byte(value), Priority: new(dice.Uint32N(10))}
	for _, earlier := range posted[max(0, len(posted)-2):] {
		if dice.IntN(2) == 0 {
			item.Needs = append(item.Needs, earlier)
		}
	}
	if dice.IntN(4) == 0 {
		item.DelayMs = dice.Int64N(1000)
	}
	return item
}
