package view

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// A view normally shows the newest entries. A view "about" a topic is ranked: it shows those that match best.

// A Ranker picks the most relevant entries, the best first, and counts all that are relevant. It may walk the entries several
// times. It must not keep a pointer to an entry, because the walk reuses the same Entry.
type Ranker func(entries func(each func(*boardpb.Entry) bool), most int) (best []state.Ref, matches int)

// rank replaces c.rest, the newest items that are not pinned, with the most relevant ones.
func (p *plan) rank(b *state.Board, c *found) {
	walks := 0
	best, matches := p.ranker(func(each func(*boardpb.Entry) bool) {
		var e boardpb.Entry
		walks++
		p.walk(b, func(cur *state.Current, pin int) bool {
			switch {
			case pin >= 0: // a pinned entry is not ranked
				return true
			// Pass the entry with its value on the first walk, and on every walk unless p.headers is set.
			case walks == 1 || !p.headers:
				return each(cur.Peek(&e))
			}
			cur.PeekHeader(&e) // the entry without its value
			return each(&e)
		})
	}, p.mostLines()+1)
	c.rest.items, c.rest.count = nil, matches
	for _, ref := range best {
		c.rest.items = append(c.rest.items, &item{board: b, entry: b.HeaderAt(ref.Key, ref.Number)})
	}
}

// rankedAdvice is a constant: it names the command that finds the matches which a view leaves out.
var rankedAdvice = hint.Shell(hint.New("see {search}"))

// footer returns the last line of a view, which says what is left out, and the advice within that line. oldest and newest are the
// times of the entries that are left out. A ranked view does not show them, because it leaves out weak matches, not old entries.
func (p *plan) footer(notShown, missingPins int, oldest, newest int64) (text, advice string) {
	switch {
	case p.ranker == nil:
		return footer(notShown, missingPins, oldest, newest), footerAdvice
	case missingPins > 0:
		return fmt.Sprintf("(%d not shown, %d of them pinned, the others weaker matches: %s)", notShown, missingPins, rankedAdvice), rankedAdvice
	}
	return fmt.Sprintf("(%d weaker matches not shown: %s)", notShown, rankedAdvice), rankedAdvice
}

// passageOf is the part of a value that matched, in at most so many characters. It is empty if there is none.
func (p *plan) passageOf(e *boardpb.Entry, chars int) rendered {
	const ellipses = 2
	// Escaping can make a passage too long, so try again with half the size until it fits.
	for size := chars - ellipses; p.passage != nil && size >= stubChars-ellipses; size /= 2 {
		if passage := harmlessText(p.passage(e, size)); passage.chars <= chars {
			return passage
		}
	}
	return rendered{}
}
