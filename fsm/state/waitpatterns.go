package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// patternLine is the claims that wait for an item of one pattern.
type patternLine struct {
	numbers []string // keys of the table of waits, rising
}

// followPatternWait adds a wait to the line of its pattern, or takes it out.
func (b *board) followPatternWait(w *boardpb.Wait, there bool) {
	lines := &b.wanted.byPattern
	p, _ := ParsePattern(w.Next.Pattern) // checked when it was claimed
	line := lines.get(p)
	if line == nil {
		line, lines.meter = &patternLine{}, b.meter
		lines.add(p, line)
	}
	number := numberKey(w.Number)
	at, _ := slices.BinarySearch(line.numbers, number)
	if there {
		line.numbers = slices.Insert(line.numbers, at, number)
	} else if line.numbers = slices.Delete(line.numbers, at, at+1); len(line.numbers) == 0 {
		lines.remove(p)
	}
}

// FirstWaitMatching is the oldest waiting claim of a pattern that matches the key, or nil. A wait that
// this Txn began does not show.
func (x *Txn) FirstWaitMatching(key string) *boardpb.Wait {
	first, ended := "", waitTable.staged(x)
	x.b.wanted.byPattern.matching(key, func(line *patternLine) {
		i := slices.IndexFunc(line.numbers, func(number string) bool { return ended.lookup(number) == nil })
		if i >= 0 && (first == "" || line.numbers[i] < first) {
			first = line.numbers[i]
		}
	})
	if first == "" {
		return nil
	}
	w, _ := waitTable.on(x.b).get(first)
	return w
}
