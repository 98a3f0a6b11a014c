package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// patternWaits finds the claims of a pattern that wait for an item. It files each pattern under the text
// before its first star and after its last one, so an item is compared only with patterns that it may match.
type patternWaits struct {
	byEnds  map[[2]string][]*patternLine
	lengths map[[2]int]int // of those two texts, and how many patterns have them
}

// patternLine is the waits for one pattern.
type patternLine struct {
	pattern Pattern
	numbers []uint64 // rising
}

// follow adds a wait to the line of its pattern, or takes it out.
func (ws *patternWaits) follow(w *boardpb.Wait, there bool) {
	if ws.byEnds == nil {
		ws.byEnds, ws.lengths = map[[2]string][]*patternLine{}, map[[2]int]int{}
	}
	p, _ := ParsePattern(w.Next.Pattern) // checked when it was claimed
	ends := [2]string{p.Prefix(), p.text[strings.LastIndexByte(p.text, '*')+1:]}
	lengths := [2]int{len(ends[0]), len(ends[1])}
	i := slices.IndexFunc(ws.byEnds[ends], func(l *patternLine) bool { return l.pattern.text == p.text })
	if i < 0 {
		i, ws.byEnds[ends] = len(ws.byEnds[ends]), append(ws.byEnds[ends], &patternLine{pattern: p})
		ws.lengths[lengths]++
	}
	line := ws.byEnds[ends][i]
	at, _ := slices.BinarySearch(line.numbers, w.Number)
	if there {
		line.numbers = slices.Insert(line.numbers, at, w.Number)
		return
	}
	if line.numbers = slices.Delete(line.numbers, at, at+1); len(line.numbers) > 0 {
		return
	}
	if ws.byEnds[ends] = slices.Delete(ws.byEnds[ends], i, i+1); len(ws.byEnds[ends]) == 0 {
		delete(ws.byEnds, ends)
	}
	if ws.lengths[lengths]--; ws.lengths[lengths] == 0 {
		delete(ws.lengths, lengths)
	}
}

// FirstWaitMatching is the oldest waiting claim of a pattern that matches the key, or nil. A wait that
// this Txn began does not show.
func (x *Txn) FirstWaitMatching(key string) (first *boardpb.Wait) {
	ws := &x.b.wanted.byPattern
	for n := range ws.lengths {
		if max(n[0], n[1]) > len(key) {
			continue
		}
		for _, line := range ws.byEnds[[2]string{key[:n[0]], key[len(key)-n[1]:]}] {
			if x.s.meter.spend(1); !line.pattern.Match(key) {
				continue
			}
			if w := x.firstOf(line); w != nil && (first == nil || w.Number < first.Number) {
				first = w
			}
		}
	}
	return first
}

// firstOf skips the waits that this Txn has ended.
func (x *Txn) firstOf(line *patternLine) *boardpb.Wait {
	for _, number := range line.numbers {
		if w := x.Wait(number); w != nil {
			return w
		}
	}
	return nil
}
