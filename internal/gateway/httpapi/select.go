package httpapi

import (
	"cmp"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/internal/format/jsonform"
	"raftboard/internal/format/jsonmatch"
	wirepb "raftboard/transport/pb"
)

const maxSelectedBytes, maxOrderPaths = 1 << 20, 16

type selectInput struct {
	Pattern  string   `query:"pattern" required:"true" doc:"The keys to look at. All their values count as read."`
	Where    []string `query:"where" doc:"A JSON object of dotted paths, each with a value, another such object, or one of the operators $eq, $ne, $gt, $gte, $lt and $lte. All must match."`
	Order    []string `query:"order" doc:"Sort by these paths, and then by key."`
	Distinct bool     `query:"distinct" doc:"Keep only the first of the values that agree in all paths of order."`
	Text     string   `query:"text" doc:"Put the values with these words first, as GET /find ranks them."`
	Member   string   `query:"member" doc:"Look for the words only in this member."`
	Limit    uint32   `query:"limit" doc:"The default is 200, and a page holds at most 1,000 rows or about 1 MiB."`
	Offset   uint32   `query:"offset" doc:"Skip so many rows."`
}

// A candidate leaves its value on the board, so that a selection holds no copy of all that matches.
type candidate struct {
	ref   string
	order []any
	score float64
}

func selectValues(q *request, in *selectInput) (jsonform.Object, error) {
	if len(in.Order) > maxOrderPaths {
		return nil, badRequest("order", "sort by fewer paths", "order has %d paths, and the limit is %d", len(in.Order), maxOrderPaths)
	}
	rows, rev, err := in.filter(q)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(rows, func(a, b candidate) int { return jsonmatch.Compare(a.order, b.order) })
	if in.Distinct {
		rows = slices.CompactFunc(rows, func(a, b candidate) bool { return jsonmatch.Compare(a.order, b.order) == 0 })
	}
	start := int(min(uint64(in.Offset), uint64(len(rows))))
	end := min(start+int(min(cmp.Or(in.Limit, defaultPageSize), maxPageSize)), len(rows))
	if rows, err = in.rank(q, rows, end); err != nil {
		return nil, err
	}
	page := []jsonform.Object{}
	for i, size := start, 0; i < end && size < maxSelectedBytes; i++ {
		got, _, err := jsonform.GetRef(q.ctx, q.board, rows[i].ref, client.ReadOptions{Consistency: client.AtLeast, AtLeast: rev})
		if err != nil {
			return nil, err
		}
		row := jsonform.Entry(got.Entry, true)
		jsonform.AddMark(&row, got.Mark)
		if rows[i].score > 0 {
			row.Add("score", rows[i].score)
		}
		page, size = append(page, row), size+len(got.Entry.Value)
	}
	return jsonform.Obj("rev", rev, "keys", page, "total", len(rows)), nil
}

func (in *selectInput) filter(q *request) (rows []candidate, rev uint64, err error) {
	matches, err := jsonmatch.Compile(in.Where)
	if err != nil {
		return nil, 0, badRequest("where", `send an object such as {"user.level":{"$gte":3}}`, "%.200v", err)
	}
	for after := ""; ; {
		page, read, err := q.board.Dump(q.ctx, in.Pattern, maxPageSize, after, client.ReadOptions{AtRev: rev})
		for _, e := range page.GetEntries() {
			if value := jsonmatch.Decode(e.Value); matches(value) {
				row := candidate{ref: fmt.Sprintf("%s@%d", e.Key, e.Version)}
				for _, path := range in.Order {
					row.order = append(row.order, jsonmatch.At(value, path))
				}
				rows = append(rows, row)
			}
		}
		if after, rev = page.GetNext(), read.Rev; after == "" {
			return rows, rev, err
		}
	}
}

// rank moves hits to the front until it has the needed number. The filter may have removed any of them.
func (in *selectInput) rank(q *request, rows []candidate, needed int) (best []candidate, err error) {
	unranked := make(map[string]bool, len(rows))
	for _, row := range rows {
		unranked[row.ref] = true
	}
	for offset, more := uint32(0), in.Text != ""; more && len(best) < needed; offset += maxPageSize {
		query := &wirepb.FindQuery{Text: in.Text, Pattern: in.Pattern, Member: in.Member, Limit: maxPageSize, Offset: offset}
		found, _, err := q.board.Find(q.ctx, query, client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		for _, hit := range found.Hits {
			if unranked[hit.Ref] {
				best, unranked[hit.Ref] = append(best, candidate{ref: hit.Ref, score: hit.Score}), false
			}
		}
		more = uint64(offset)+maxPageSize < found.Total
	}
	return append(best, slices.DeleteFunc(rows, func(row candidate) bool { return !unranked[row.ref] })...), nil
}
