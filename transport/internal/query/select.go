package query

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/jsonmatch"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A selection is a search that filters JSON values by their members, and sorts them by others. It always scans, and uses no
// index.

const maxSelectedBytes, maxOrderPaths, maxOrderParts = 1 << 20, 16, 128 // of one answer; paths of an order; values that they lead to in a record

// A candidate is a value that has passed the filter.
type candidate struct {
	id      int // in the ranking
	ref     string
	order   excerpt
	repeats bool // it sorts equal to the one before it
}

// selectValues answers a search with a selection. The search's words filter nothing here: they only move the values that have
// them to the front.
func selectValues(all *records, s *scan, q *wirepb.FindQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	matches, err := jsonmatch.Compile(q.Select.Where)
	if err != nil {
		return refusal.BadField("where", fmt.Sprintf("%.200v", err), `send an object such as {"user.level":{"$gte":3}}`)
	}
	if n := len(q.Select.Order); n > maxOrderPaths {
		return refusal.BadField("order", fmt.Sprintf("order has %d paths, and the limit is %d", n, maxOrderPaths), "sort by fewer paths")
	}
	// A selection that turns out to be large must wait for its turn among the large ones. That bounds the node's memory.
	var turn largeTurn
	defer turn.release()
	var rows []*candidate
	order := sorter{scan: s, board: all.b, paths: q.Select.Order}
	filterBytes := len(strings.Join(q.Select.Where, "")) // the filter adds this to the work on each value
	looksInside := len(q.Select.Where)+len(q.Select.Order) > 0
	for r, length := range all.currentValues() {
		// The scan counts each value as a document, so s.Documents is the number of values before this one.
		isLarge := s.Documents == manyValues || length > largeValueBytes
		if isLarge && !turn.take(s.ctx) {
			return SearchTooSlow()
		}
		var value any
		if looksInside {
			value = jsonmatch.Decode(r.whole().Value)
		}
		if matches(value) {
			members := order.members(value)
			if partsOf(members) > maxOrderParts {
				return refusal.BadField("order", fmt.Sprintf("in %s, the paths of order lead to over %d values", refOf(r.entry), maxOrderParts),
					"sort by texts, numbers or short lists")
			}
			rows = append(rows, &candidate{id: s.Documents, ref: refOf(r.entry), order: order.excerpt(members)})
		}
		if !s.spend(filterBytes+length) || q.Text != "" && !s.read(r) {
			return SearchTooSlow()
		}
		ranksLast := s.Matched() && all.isDemoted(r)
		s.End(ranksLast)
	}
	order.sort(rows)
	if s.stopped {
		return SearchTooSlow()
	}
	if q.Select.Distinct {
		rows = slices.DeleteFunc(rows, func(row *candidate) bool { return row.repeats })
	}
	// leads and scores are indexed by a candidate's id. Its lead is higher the better it matches the search's words, and 0
	// if it has none of them.
	leads, scores := make([]int, s.Documents), make([]float64, s.Documents)
	for place, hit := range s.Best(s.Matches + 1) { // all matches; Best needs a positive number
		leads[hit.ID], scores[hit.ID] = s.Matches-place, hit.Score
	}
	slices.SortStableFunc(rows, func(a, b *candidate) int { return leads[b.id] - leads[a.id] })
	out := &wirepb.FindAnswer{Total: uint64(len(rows)), Searched: uint64(s.Documents)}
	limit := int(cmp.Or(q.Limit, defaultHits))
	size := 0
	for i := uint64(q.Offset); i < out.Total && len(out.Hits) < limit && size < maxSelectedBytes; i++ {
		e := all.b.EntryByRef(rows[i].ref)
		hit := describeHit(all, record{entry: e})
		hit.Entry, hit.Score = e, scores[rows[i].id]
		out.Hits = append(out.Hits, hit)
		size += proto.Size(hit)
	}
	answer.Answer = &wirepb.ReadResponse_Find{Find: out}
	return nil
}

// currentValues visits what the keys of the pattern hold, each with the length of its value.
func (s *records) currentValues() iter.Seq2[record, int] {
	return func(yield func(record, int) bool) {
		prefix, e := s.pattern.Prefix(), new(boardpb.Entry)
		s.b.Keys(prefix, func(key string, k *state.Key) bool {
			if !s.pattern.Match(key) {
				return strings.HasPrefix(key, prefix)
			}
			items := k.Items(s.b.Schema().Find(key))
			for i := range items.Len() {
				if length := items.ReadHeader(i, e); !yield(record{entry: e, among: items, place: i}, length) {
					return false
				}
			}
			return true
		})
	}
}

// partsOf counts the values within a decoded one, at any depth.
func partsOf(value any) (n int) {
	switch v := value.(type) {
	case []any:
		for _, part := range v {
			n += 1 + partsOf(part)
		}
	case map[string]any:
		for _, part := range v {
			n += 1 + partsOf(part)
		}
	}
	return n
}
