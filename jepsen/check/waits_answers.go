package check

import (
	"encoding/json"
	"fmt"
	"slices"

	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/jobwaits"
)

// judgeAnswers holds the first answer of each wait to the model (X4), and every later one to the first (X5).
func (c *waitCheck) judgeAnswers(ops []history.Op) {
	firstRows := map[*jobWait][]jobwaits.Row{}
	for i := range ops {
		op := &ops[i]
		if op.Kind != jobwaits.Read || op.Outcome != history.OK {
			continue
		}
		say := func(checker, what string) {
			c.say(violation(checker, "in generation %d of %s, the wait %s %s", op.Args.Generation, op.Key, op.Args.Place, what).of(op.ID))
		}
		var got jobwaits.Answer
		if err := json.Unmarshal([]byte(op.Result.Value), &got); err != nil {
			c.say(invalid("the record of a wait's answer cannot be read: %v", err).of(op.ID))
			continue
		}
		w := c.waits[waitName{op.Key, op.Args.Place}]
		first, repeated := firstRows[w]
		isGot := func(rows []jobwaits.Row) bool { return slices.Equal(rows, got.Rows) }
		lacking := slices.ContainsFunc(got.Rows, func(row jobwaits.Row) bool { return row.Status != jobwaits.Done })
		switch {
		case w == nil || len(w.possible) == 0:
			say("X4", "gave an answer, although it was never over")
		case repeated && !isGot(first):
			say("X5", "changed its answer, and gave "+firstOtherRow(got.Rows, first))
		case !slices.ContainsFunc(w.possible, isGot):
			say("X4", "gave "+firstOtherRow(got.Rows, w.possible[0]))
		case lacking && !got.Failed:
			say("X4", "lacks results, and did not say so")
		case !lacking && got.Failed:
			say("X4", "failed, although it has every result")
		case !repeated:
			firstRows[w] = got.Rows
			c.countStatuses(got.Rows)
		case w.outdatedAt != 0 && w.outdatedAt < c.grantedAt[attemptName{op.Key, op.Args.Generation}]:
			c.met[jobwaits.KeptAnswer]++
		}
	}
}

func (c *waitCheck) countStatuses(rows []jobwaits.Row) {
	states := map[string]State{jobwaits.Parked: jobwaits.SawParked, jobwaits.Cancelled: jobwaits.SawCancelled, jobwaits.TimedOut: jobwaits.SawTimeout}
	for status, state := range states {
		if slices.ContainsFunc(rows, func(row jobwaits.Row) bool { return row.Status == status }) {
			c.met[state]++
		}
	}
}

// firstOtherRow says where two lists that are not equal begin to differ.
func firstOtherRow(got, want []jobwaits.Row) string {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Sprintf("%+v instead of %+v", got[i], want[i])
		}
	}
	return fmt.Sprintf("%d items instead of %d", len(got), len(want))
}
