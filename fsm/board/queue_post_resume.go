package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A producer posts a long list of items in parts. The board records how far each list has got (boardpb.Backlog), so that
// a producer that starts again after a crash does not post a row twice, even if that row's item is done and removed.

// backlogID puts the caller's name before the id of a list, so that one producer cannot make the board skip the items of
// another.
func backlogID(x *state.Txn, b *boardpb.Backlog) string { return callerOf(x).principal + "!" + b.Id }

// isComplete tells that the producer has sent the whole list. The board may have skipped some of its rows.
func isComplete(b *boardpb.Backlog) bool { return max(b.Offset, b.Sent) >= b.Total }

// isForgotten tells whether the record of a complete list has expired. An expiry too far ahead counts too, because a
// restore has brought it from the clock of another cluster.
func isForgotten(now int64, b *boardpb.Backlog) bool {
	return isComplete(b) && (b.UntilTMs <= now || b.UntilTMs > now+state.BacklogKeptMs)
}

// listProgress is which rows of a list the board has taken, while one Enqueue brings a part of it.
type listProgress struct {
	part     *boardpb.Backlog // of the Enqueue; nil: its items are of no list
	sent     uint64           // how far earlier parts got
	skipped  rowRanges        // rows that were sent and not posted, because their keys were in use
	replaces bool             // see replacesList
}

func progressOf(x *state.Txn, part *boardpb.Backlog) *listProgress {
	p := &listProgress{part: part}
	if part == nil {
		return p
	}
	id := backlogID(x, part)
	for _, known := range x.Backlogs() {
		// A list of another length is another list, whatever its producer calls it.
		sameLength := known.Total == part.Total || !x.AtLevel(state.Level3)
		if known.Id == id && sameLength && !isForgotten(x.T(), known) {
			p.sent, p.skipped = max(known.Offset, known.Sent), slices.Clone(known.Skipped)
		}
	}
	return p
}

// took tells whether an earlier part has put a row on the board. Whoever deleted its item by hand and sends
// it again wants it back.
func (p *listProgress) took(x *state.Txn, row uint64, key string) bool {
	return row < p.sent && !p.skipped.has(row) && !x.Key(key).Deleted()
}

func (p *listProgress) mark(row uint64, onBoard bool) {
	if p.part != nil && p.skipped.has(row) == onBoard {
		p.skipped = p.skipped.toggle(row)
	}
}

// expectedDependents is how many later rows that need this one are still to come. If the row was skipped before and is
// posted late, they may all be there.
func (p *listProgress) expectedDependents(x *state.Txn, item *boardpb.Item, row uint64) uint32 {
	wholeListWasSent := p.part != nil && p.sent >= p.part.Total
	if x.AtLevel(state.Level3) && wholeListWasSent && !p.skipped.hasAbove(row) {
		return 0
	}
	return item.ExpectedDependents
}

// save records a part of n rows, unless it leaves a gap behind the earlier ones.
func (p *listProgress) save(x *state.Txn, n int) {
	if p.part == nil || p.part.Offset > p.sent {
		return
	}
	record := &boardpb.Backlog{Id: backlogID(x, p.part), Offset: max(p.sent, p.part.Offset+uint64(n)), Total: p.part.Total}
	if len(p.skipped) > 0 {
		record.Offset, record.Sent, record.Skipped = p.skipped[0], record.Offset, p.skipped.atMost(maxSkippedRanges)
	}
	unchanged := func(known *boardpb.Backlog) bool {
		return known.Id == record.Id && slices.Equal(known.Skipped, record.Skipped)
	}
	if p.sent < p.part.Total || !slices.ContainsFunc(x.Backlogs(), unchanged) {
		saveBacklog(x, record)
	}
}

// maxSkippedRanges bounds a list's record. Beyond it, some rows that were posted count as skipped, and a
// second run posts them again if they have been removed.
const maxSkippedRanges = 64

// rowRanges is a set of rows, as the ascending bounds of half-open ranges: start, end, start, end and so on.
type rowRanges []uint64

func (r rowRanges) has(row uint64) bool {
	i, found := slices.BinarySearch(r, row)
	return found == (i%2 == 0)
}

func (r rowRanges) hasAbove(row uint64) bool { return len(r) > 0 && r[len(r)-1] > row+1 }

// toggle adds a row or takes it out, in place.
func (r rowRanges) toggle(row uint64) rowRanges {
	for _, edge := range []uint64{row, row + 1} {
		if i, found := slices.BinarySearch(r, edge); found {
			r = slices.Delete(r, i, i+1)
		} else {
			r = slices.Insert(r, i, edge)
		}
	}
	return r
}

// atMost joins the ranges with the fewest rows between them until n are left.
func (r rowRanges) atMost(n int) rowRanges {
	for len(r) > 2*n {
		closest := 1
		for i := 3; i+1 < len(r); i += 2 {
			if r[i+1]-r[i] < r[closest+1]-r[closest] {
				closest = i
			}
		}
		r = slices.Delete(r, closest, closest+2)
	}
	return r
}

// saveBacklog keeps a complete list only where done items go by themselves. Its producer may die
// before it hears the last answer, and the keys would then not show a second run what was posted.
func saveBacklog(x *state.Txn, record *boardpb.Backlog) {
	if !isComplete(record) {
		record.UntilTMs = x.T() + state.BacklogIdleMs
	} else if x.Schema().Retains() {
		record.UntilTMs = x.T() + state.BacklogKeptMs
	}
	list := slices.DeleteFunc(append(slices.Clone(x.Backlogs()), record), func(known *boardpb.Backlog) bool {
		return known != record && known.Id == record.Id || isForgotten(x.T(), known)
	})
	if len(list) > state.MaxBacklogs {
		oldest := max(0, slices.IndexFunc(list, isComplete))
		list = slices.Delete(list, oldest, oldest+1)
	}
	x.PutBacklogs(list)
}

// backlogUnderWay tells whether a producer may still come back to post the rest of its list.
func backlogUnderWay(x *state.Txn) bool {
	return slices.ContainsFunc(x.Backlogs(), func(b *boardpb.Backlog) bool {
		return b.Offset < b.Total && x.T() < b.UntilTMs && b.UntilTMs <= x.T()+state.BacklogIdleMs
	})
}

// BacklogsOf lists how far the lists of one producer have got: up to the first row that is not posted.
func BacklogsOf(b *state.Board, principal string) (own []*boardpb.Backlog) {
	for _, known := range b.Backlogs() {
		if id, found := strings.CutPrefix(known.Id, principal+"!"); found && !isForgotten(b.T(), known) {
			own = append(own, &boardpb.Backlog{Id: id, Offset: known.Offset, Total: known.Total})
		}
	}
	return own
}
