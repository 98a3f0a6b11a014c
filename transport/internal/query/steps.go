package query

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

const stepsPerPage, stepBytesPerPage = 1000, 1 << 20

// readSteps lists the steps of an item: the parts of its job whose results are saved, so that a later attempt can skip them.
func readSteps(b *state.Board, q *wirepb.StepsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if refused := board.CheckStepsRead(b, q.GetKey(), q.GetGeneration(), q.GetNames()); refused != nil {
		return board.Explain(refused)
	}
	out := &wirepb.StepsAnswer{}
	limit := int(min(cmp.Or(q.Limit, stepsPerPage), stepsPerPage))
	size := 0
	// add puts a step on the page. It returns false instead if the step lacks the prefix, or if the page is full.
	add := func(v *boardpb.JobStep) bool {
		if !strings.HasPrefix(v.Name, q.Prefix) {
			return false
		}
		row := &wirepb.StepRow{Step: &boardpb.JobStep{Name: v.Name, Generation: v.Generation, Author: v.Author, WallMs: v.WallMs}, Bytes: uint64(len(v.Value))}
		if !q.WithoutValues {
			row.Step.Value = v.Value
		}
		size += len(v.Name) + len(row.Step.Value)
		if len(out.Steps) == limit || len(out.Steps) > 0 && size > stepBytesPerPage {
			out.Next = out.Steps[len(out.Steps)-1].Step.Name
			return false
		}
		out.Steps = append(out.Steps, row)
		return true
	}
	if len(q.Names) == 0 {
		first := max(q.Prefix, q.After+"\x00") // the zero byte makes the smallest name after q.After
		b.Steps(q.Key, first, add)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(q.Names))) {
		if name > q.After && out.Next == "" {
			b.Steps(q.Key, name, func(v *boardpb.JobStep) bool { return v.Name == name && add(v) })
		}
	}
	answer.Answer = &wirepb.ReadResponse_Steps{Steps: out}
	return nil
}

// whySteps returns one row for the query "why" if the item has stored steps, and otherwise none.
func whySteps(b *state.Board, key string) (rows []*wirepb.WhyRow) {
	b.Steps(key, "", func(*boardpb.JobStep) bool {
		list := hint.New("{steps $key}", key)
		rows = append(rows, &wirepb.WhyRow{What: "steps", About: "a later attempt can skip its stored steps", Command: hint.Shell(list), CommandWording: list})
		return false
	})
	return rows
}
