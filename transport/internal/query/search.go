package query

import (
	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

const desksPerPage = 1000

func search(b *state.Board, actor *boardpb.Actor, q *wirepb.SearchQuery, answer *wirepb.ReadResponse) (refused *boardpb.Result) {
	filter := board.SearchFilter{Pattern: q.Pattern, Text: q.Text, Status: q.Status, Holder: q.Holder,
		Count: q.Count, OldestFirst: q.OldestFirst, Limit: q.Limit, After: q.After, Headers: true}
	var failure func(*boardpb.Lease) bool
	if q.Failure != "" {
		if failure, refused = insight.InGroup(q.Failure); refused != nil {
			return refused
		}
	}
	var review func(*boardpb.ItemReview) bool
	if stages := landingStatuses[q.Status]; stages != nil {
		review = inStages(b, stages)
	}
	found, refused := board.SearchReviewed(b, filter, failure, review)
	if refused != nil {
		return refused
	}
	out := &wirepb.SearchAnswer{Total: found.Total, Next: found.Next}
	for _, m := range found.Rows {
		row := &wirepb.SearchRow{Key: m.Key, Version: m.Entry.GetVersion(), Author: m.Entry.GetAuthor(), WallMs: m.Entry.GetWallMs(),
			Summary: m.Entry.GetSummary(), Stalled: m.Stalled}
		if m.Lease != nil {
			row.Lease = leaseRow(b, actor, m.LeaseRow)
		}
		if q.Previews {
			addPreviews(b, actor, m, row)
		}
		out.Rows = append(out.Rows, row)
	}
	answer.Answer = &wirepb.ReadResponse_Search{Search: out}
	return nil
}

func listDesks(b *state.Board, q *wirepb.DesksQuery) *wirepb.DesksAnswer {
	out := &wirepb.DesksAnswer{}
	b.Desks(q.After, func(desk string) bool {
		if len(out.Desks) == desksPerPage {
			out.Next = out.Desks[desksPerPage-1]
			return false
		}
		out.Desks = append(out.Desks, desk)
		return true
	})
	return out
}
