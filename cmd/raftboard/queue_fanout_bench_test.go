package main

import (
	"fmt"
	"slices"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func numberedItems(n int, format string, needs []string, after ...string) (items []*boardpb.Item) {
	for i := range n {
		items = append(items, &boardpb.Item{Key: fmt.Sprintf(format, i), Value: []byte("1"), Needs: needs, After: after})
	}
	return items
}

// fanOutCase is a board, and one command that affects many of its items: it posts some, or else completes the first ones.
type fanOutCase struct {
	name      string
	before    []*boardpb.Item
	posts     []*boardpb.Item
	completes int
	ready     int // afterwards
}

func fanOutCases(items int) []fanOutCase {
	few := min(items, 256)
	parts, sums := numberedItems(few, "claims/part-%d", nil), numberedItems(few, "claims/sum-%d-all", nil)
	var partKeys []string
	for i, part := range parts {
		partKeys, sums[i].After = append(partKeys, part.Key), []string{fmt.Sprintf("claims/*%03d", i)}
	}
	return []fanOutCase{
		{name: "followers", before: slices.Concat(parts[:1], numberedItems(items/5, "claims/eval-%d", nil, "claims/train-*")),
			posts: numberedItems(few, "claims/train-%d", nil, partKeys[0]), ready: 1},
		{name: "batch", before: slices.Concat(parts, numberedItems(1+items/50, "claims/job-%d", partKeys)), completes: few, ready: 1 + items/50},
		{name: "patterns", before: numberedItems(items/2, "claims/page-%d", nil), posts: sums, ready: items / 2},
		{name: "dependents", before: slices.Concat(parts[:1], numberedItems(items, "claims/job-%d", partKeys[:1])), completes: 1, ready: items},
	}
}

// fanOut measures small writes to another board, from each such command until the next claim is answered.
func (s *steeringBench) fanOut(items int) {
	ctx, write := s.b.Context(), s.smallWriter()
	figures, writes := roundFigures{}, map[string][]time.Duration{}
	for _, c := range slices.Repeat(fanOutCases(items), s.rounds) {
		board, loop := s.roomyBoard(fmt.Sprint(c.name, len(figures[c.name+"-ms"])))
		do := func(command *boardpb.Command) *boardpb.Result {
			res, err := loop.Do(ctx, command)
			if s.check(err); res.Outcome != boardpb.Outcome_OUTCOME_OK {
				s.b.Fatalf("%s: %v", c.name, res)
			}
			return res
		}
		claim := func() *boardpb.Result {
			return do(&boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}})
		}
		_, err := board.PostAll(ctx, c.before, client.PostAllOptions{})
		s.check(err)
		command, batch := &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: c.posts}}}, &boardpb.WorkBatch{}
		for range c.completes {
			got := claim()
			batch.Steps = append(batch.Steps, &boardpb.WorkStep{Op: &boardpb.WorkStep_Complete{Complete: &boardpb.Complete{Key: got.Key, Generation: got.Generation}}})
			command.Op = &boardpb.Command_WorkBatch{WorkBatch: batch}
		}
		writes[c.name] = append(writes[c.name], latenciesDuring(func() {
			began := time.Now()
			do(command)
			claim()
			figures.add(c.name+"-ms", 1000*time.Since(began).Seconds())
		}, write)...)
		s.expectCounts(board, "claims/*", &boardpb.NamespaceCounts{Held: 1, Ready: uint64(c.ready - 1), Done: uint64(c.completes),
			Blocked: uint64(len(c.before) + len(c.posts) - c.ready - c.completes)})
		s.check(loop.Close(ctx))
		_, err = s.Client.DeleteBoard(ctx, board.Name())
		s.check(err)
	}
	s.reportMedians(figures)
	s.reportWrites(writes)
}
