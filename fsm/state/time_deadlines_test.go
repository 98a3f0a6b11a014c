package state

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTheScheduleOrdersDeadlinesAsOneTreeWould(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	s, model, paused := newSchedule(), newDeadlines(), map[string]bool{}
	for range 3000 {
		d := Deadline{T: dice.Int64N(8) - 2, Board: []string{"", "a", "b"}[dice.IntN(3)], Kind: DeadlineKind(1 + dice.IntN(2))}
		switch n := dice.IntN(20); {
		case n == 0:
			paused[d.Board] = !paused[d.Board]
			s.pause(d.Board, paused[d.Board])
		case n < 10:
			s.Set(d)
			model.Set(d)
		default:
			s.Delete(d)
			model.Delete(d)
		}
		var got []Deadline
		s.Ascend(d, func(next Deadline) bool { got = append(got, next); return true })
		want := slices.DeleteFunc(model.Items(), func(next Deadline) bool { return paused[next.Board] || next.Before(d) })
		if !slices.Equal(got, want) {
			t.Fatalf("from %v: %v, want %v", d, got, want)
		}
	}
}
