package state

import (
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// patternLine is the queue of the claims that wait for an item of one pattern, the oldest first.
type patternLine struct {
	numbers []string // the numbers of the waits, as keys of waitTable, in ascending order; a line goes with its last
}

// followPatternWait adds a wait to the line of its pattern if add is true. Otherwise it takes the wait out.
func (b *board) followPatternWait(w *boardpb.Wait, add bool) {
	lines := &b.wanted.byPattern
	p, _ := ParsePattern(w.Next.Pattern) // checked when it was claimed
	line := lines.get(p)
	if line == nil {
		line = &patternLine{}
		lines.meter = b.meter
		lines.add(p, line)
	}
	number := numberKey(w.Number)
	at, _ := slices.BinarySearch(line.numbers, number)
	if add {
		line.numbers = slices.Insert(line.numbers, at, number)
		return
	}
	line.numbers = slices.Delete(line.numbers, at, at+1)
	if len(line.numbers) == 0 {
		lines.remove(p)
	}
}

// AwaitedByPattern tells whether the pattern of a waiting claim matches the key. What this Txn staged does not show.
func (x *Txn) AwaitedByPattern(key string) (found bool) {
	x.b.wanted.byPattern.matching(key, func(*patternLine) { found = true })
	return found
}

// PatternWaits finds the claims that wait for an item of a pattern. A Txn uses it to serve several such claims in a row.
type PatternWaits struct {
	x      *Txn
	passed map[lineFor]int // how many waits at the head of a line First has ruled out; it only rises, and is nil at first
}

// lineFor is a line as the items of one assignee see it.
type lineFor struct {
	line     *patternLine
	assignee string // "" for the items that anybody may claim
}

// PatternWaits returns a finder that is valid until the Txn commits or discards. It does not see the waits that the Txn began.
func (x *Txn) PatternWaits() PatternWaits { return PatternWaits{x: x} }

// First is the oldest wait whose pattern matches the key, or nil. If the item has an assignee, only that assignee's waits count.
func (ws *PatternWaits) First(key, assignee string) *boardpb.Wait {
	staged := waitTable.staged(ws.x)
	table := waitTable.on(ws.x.b)
	first := "" // the lowest number of a wait found so far
	// skips tells whether to skip a wait: either this Txn has ended it, or its claimant may not have the item.
	skips := func(number string) bool {
		if staged.lookup(number) != nil {
			return true
		}
		if assignee == "" {
			return false
		}
		w, _ := table.get(number)
		return !leaseinfo.InAudience(assignee, leaseinfo.OnDiskOf(ws.x, w.Loop, ws.x.Claimant(Waiter(w), w.TakesAttachments)))
	}
	ws.x.b.wanted.byPattern.matching(key, func(line *patternLine) {
		i := ws.passed[lineFor{line, assignee}]
		for ; i < len(line.numbers) && skips(line.numbers[i]); i++ {
			if ws.passed == nil {
				ws.passed = map[lineFor]int{}
			}
			ws.passed[lineFor{line, assignee}] = i + 1
		}
		if i < len(line.numbers) && (first == "" || line.numbers[i] < first) {
			first = line.numbers[i]
		}
	})
	if first == "" {
		return nil
	}
	w, _ := table.get(first)
	return w
}

// NextWait returns the first wait whose number is greater than behind, or nil. What this Txn staged does not show.
func (x *Txn) NextWait(behind uint64) (w *boardpb.Wait) {
	waitTable.on(x.b).index.Ascend(numberKey(behind+1), func(_ string, r *Record[*boardpb.Wait]) bool {
		w = r.newest()
		return false
	})
	return w
}
