package check

import (
	"encoding/json"
	"fmt"
	"slices"

	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// judgeAnswers checks what jobs read from their waits. The first answer of a wait must be one that the model allows
// (rule X4), and every later answer must equal the first (X5).
func (c *waitCheck) judgeAnswers(ops []history.Op) {
	firstRows := map[*jobWait][]terms.WaitRow{}
	for i := range ops {
		op := &ops[i]
		if op.Kind != terms.ReadWait || op.Outcome != history.OK {
			continue
		}
		say := func(checker, what string) {
			c.say(violation(checker, "in generation %d of %s, the wait %s %s", op.Args.Generation, op.Key, op.Args.Place, what).of(op.ID))
		}
		var got terms.WaitAnswer
		if err := json.Unmarshal([]byte(op.Result.Value), &got); err != nil {
			c.say(invalid("the record of a wait's answer cannot be read: %v", err).of(op.ID))
			continue
		}
		w := c.waits[waitName{op.Key, op.Args.Place}] // Place is the name of the wait
		first, repeated := firstRows[w]
		isGot := func(rows []terms.WaitRow) bool { return slices.Equal(rows, got.Rows) }
		lacking := slices.ContainsFunc(got.Rows, func(row terms.WaitRow) bool { return row.Status != terms.Done })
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
		// An item changed between the end of the wait and this attempt's grant, and the board has still kept the answer.
		case w.outdatedAt != 0 && w.outdatedAt < c.grantedAt[attemptName{op.Key, op.Args.Generation}]:
			c.met[terms.KeptAnswer]++
		}
	}
}

func (c *waitCheck) countStatuses(rows []terms.WaitRow) {
	states := map[string]State{terms.Parked: terms.SawParked, terms.Cancelled: terms.SawCancelled, terms.TimedOut: terms.SawTimeout}
	for status, state := range states {
		if slices.ContainsFunc(rows, func(row terms.WaitRow) bool { return row.Status == status }) {
			c.met[state]++
		}
	}
}

// firstOtherRow says where two lists that are not equal begin to differ.
func firstOtherRow(got, want []terms.WaitRow) string {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Sprintf("%+v instead of %+v", got[i], want[i])
		}
	}
	return fmt.Sprintf("%d items instead of %d", len(got), len(want))
}
