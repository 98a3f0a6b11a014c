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

// AwaitedByPattern tells whether the pattern of a waiting claim matches the key. What this Txn staged does not show.
func (x *Txn) AwaitedByPattern(key string) (found bool) {
	x.b.wanted.byPattern.matching(key, func(*patternLine) { found = true })
	return found
}

// PatternWaits goes through the waiting claims of patterns while one Txn ends them.
type PatternWaits struct {
	x     *Txn
	ended map[*patternLine]int // how many at the head of a line are known to have ended
}

// PatternWaits holds until the Txn commits or discards. A wait that the Txn began does not show.
func (x *Txn) PatternWaits() PatternWaits { return PatternWaits{x: x} }

// First is the oldest wait whose pattern matches the key, or nil.
func (ws *PatternWaits) First(key string) *boardpb.Wait {
	first, staged := "", waitTable.staged(ws.x)
	ws.x.b.wanted.byPattern.matching(key, func(line *patternLine) {
		i := ws.ended[line]
		for ; i < len(line.numbers) && staged.lookup(line.numbers[i]) != nil; i++ {
			if ws.ended == nil {
				ws.ended = map[*patternLine]int{}
			}
			ws.ended[line] = i + 1
		}
		if i < len(line.numbers) && (first == "" || line.numbers[i] < first) {
			first = line.numbers[i]
		}
	})
	if first == "" {
		return nil
	}
	w, _ := waitTable.on(ws.x.b).get(first)
	return w
}
