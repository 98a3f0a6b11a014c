package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// scout is a client of the workload "triggers". It writes findings, for which the triggers post items.
// It uses no value twice and overwrites none, so the final board shows each write that happened.
type scout struct {
	env    Env
	name   string
	b      *client.Board
	dice   *rand.Rand
	writes int // numbers the values that it writes
	firsts int // numbers the contested keys
}

func (s *scout) writeBacklog(ctx context.Context, n int) {
	for ; n > 0; n -= backlogPerTxn {
		var parts []history.Part
		for range min(n, backlogPerTxn) {
			parts = append(parts, s.part(history.Append, "findings/list-backlog"))
		}
		s.write(ctx, parts...)
	}
}

// run writes at random intervals of at most pace, until load ends. hard ends later, and cuts off a write that is still under way.
func (s *scout) run(load, hard context.Context, pace time.Duration) {
	for rest(load, time.Duration(1+s.dice.Int64N(int64(pace)))) {
		ctx, cancel := context.WithTimeout(hard, min(patience(s.dice), shortly(s.dice)))
		switch n := s.dice.IntN(10); {
		case n < 4:
			s.write(ctx, s.finding())
		case n < 6:
			s.write(ctx, s.contested())
		case n < 8:
			// If the contested key conflicts, the whole txn is refused, and no item may be posted for the finding.
			s.write(ctx, s.finding(), s.contested())
		default:
			s.write(ctx, s.finding(), s.part(history.Append, "findings-old/list-0"), s.finding())
		}
		cancel()
	}
}

func (s *scout) finding() history.Part {
	return s.part(history.Append, fmt.Sprint("findings/list-", s.dice.IntN(2)))
}

// contested returns a write that creates a key. Every scout tries the same keys, so all but the first get a conflict.
func (s *scout) contested() history.Part {
	s.firsts++
	return s.part(history.Set, fmt.Sprint("findings/first-", s.firsts))
}

func (s *scout) part(do history.Kind, key string) history.Part {
	s.writes++
	return history.Part{Do: do, Key: key, Value: fmt.Sprintf(`"%s.%d"`, s.name, s.writes)}
}

// write sends one part by itself, and several as a txn.
func (s *scout) write(ctx context.Context, parts ...history.Part) {
	op := history.Op{Client: s.name, Kind: history.Txn, Args: history.Args{Parts: parts}}
	if len(parts) == 1 {
		op.Kind, op.Key, op.Args = parts[0].Do, parts[0].Key, history.Args{Value: parts[0].Value}
	}
	_, _ = s.env.call(ctx, op, func(ctx context.Context) (*boardpb.Result, error) { // the history has the outcome
		switch op.Kind {
		case history.Append:
			return s.b.Append(ctx, op.Key, []byte(op.Args.Value), client.AppendOptions{})
		case history.Set:
			return s.b.Set(ctx, op.Key, []byte(op.Args.Value), client.SetOptions{})
		}
		guards, ops := messages(parts)
		return s.b.Txn(ctx, guards, ops)
	})
}
