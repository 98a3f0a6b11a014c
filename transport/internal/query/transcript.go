package query

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/fsm/view"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// queryTranscript answers the queries about the board's messages, and refuses any query that this server does not know.
func queryTranscript(b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest, answer *wirepb.ReadResponse) *boardpb.Result {
	switch q := request.Query.(type) {
	case *wirepb.ReadRequest_Project:
		return project(b, actor, q.Project, answer)
	case *wirepb.ReadRequest_Threads:
		return threads(b, q.Threads, answer)
	case *wirepb.ReadRequest_Delta:
		return delta(b, actor, q.Delta, answer)
	case *wirepb.ReadRequest_Watermarks:
		answer.Answer = &wirepb.ReadResponse_Watermarks{Watermarks: &wirepb.WatermarksAnswer{Watermarks: b.Watermarks(state.Principal(actor))}}
		return nil
	case *wirepb.ReadRequest_Citation:
		return citation(b, q.Citation, answer)
	case *wirepb.ReadRequest_Plan:
		return digestPlan(b, q.Plan, answer)
	case *wirepb.ReadRequest_Archive:
		return archivePlan(b, actor, q.Archive, answer)
	case *wirepb.ReadRequest_Standings:
		return standings(b, q.Standings, answer)
	case *wirepb.ReadRequest_Directory:
		return directory(b, q.Directory, answer)
	case *wirepb.ReadRequest_Bids:
		return bids(b, q.Bids, answer)
	}
	return refusal.BadField("query", "this server does not know the query", "upgrade the servers first")
}

func project(b *state.Board, actor *boardpb.Actor, q *wirepb.ProjectQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	page, refused := transcript.Project(b, transcript.Query{Desk: q.Desk, Thread: q.Thread, Before: q.Before, Window: q.Window, Raw: q.Raw})
	if refused != nil {
		return refused
	}
	out := &wirepb.ProjectAnswer{Truncation: truncation(page.Truncated)}
	for _, row := range page.Rows {
		one := projected(row)
		if q.Sidecar {
			one.Sidecar = row.Posted.Sidecar
		}
		out.Rows = append(out.Rows, one)
	}
	if !b.Past() {
		out.Token = transcript.BeginToken(b, transcript.DeltaQuery{Participant: state.Principal(actor), Desk: q.Desk, Thread: q.Thread, Before: q.Before})
	}
	out.OldestIncluded = page.Oldest
	if q.Text {
		before := page.Oldest
		if page.Truncated == transcript.Whole {
			before = 0
		}
		if out.Text, refused = view.SaidBefore(b, sayings(page.Rows), before, q.Nonce); refused != nil {
			return board.Explain(refused)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Project{Project: out}
	return nil
}

// archivePlan lists the messages that the caller's next ArchiveMessages command would archive. The caller writes them to a file
// before it sends that command. So archivePlan makes the command's checks too, and nobody writes such a file in vain.
func archivePlan(b *state.Board, actor *boardpb.Actor, q *wirepb.ArchiveQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	command := &boardpb.Command{Actor: actor, Op: &boardpb.Command_ArchiveMessages{}}
	if refused := board.Permit(command); refused != nil {
		return board.Explain(refused)
	}
	rows, step, refused := transcript.PlanArchive(b, transcript.ArchiveQuery{Desk: q.Desk, Through: q.Through, After: q.After})
	if refused != nil {
		return refused
	}
	out := &wirepb.ArchiveAnswer{Step: step}
	for _, row := range rows {
		one := projected(row)
		one.Sidecar = row.Posted.Sidecar
		out.Rows = append(out.Rows, one)
	}
	answer.Answer = &wirepb.ReadResponse_Archive{Archive: out}
	return nil
}

func projected(row transcript.Row) *wirepb.ProjectRow {
	return &wirepb.ProjectRow{Message: row.Posted.Message, Replies: row.Replies, SupersededBy: row.SupersededBy, Mark: row.Mark, Digest: row.Posted.Digest,
		ArchivedBy: row.Posted.Archived.GetDigest()}
}

func sayings(rows []transcript.Row) (all []view.Saying) {
	for _, row := range rows {
		all = append(all, view.Saying{Message: row.Posted.Message, SupersededBy: row.SupersededBy, Mark: row.Mark})
	}
	return all
}

// delta returns the messages that the caller has not been shown yet. It never skips one. If it cannot continue where the caller
// stopped, it returns no messages, and says why the caller must start over.
func delta(b *state.Board, actor *boardpb.Actor, q *wirepb.DeltaQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	d, refused := transcript.DeltaOf(b, transcript.DeltaQuery{Participant: state.Principal(actor), Desk: q.Desk, Thread: q.Thread, Before: q.Before, CatchUp: q.CatchUp})
	if refused != nil {
		return refused
	}
	out := &wirepb.DeltaAnswer{Token: d.Token, More: d.More, Reinitialize: reinitialize(d.Why)}
	for _, row := range d.Rows {
		out.Rows = append(out.Rows, projected(row))
	}
	if q.Text {
		if out.Text, refused = view.Said(b, sayings(d.Rows), false, q.Nonce); refused != nil {
			return board.Explain(refused)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Delta{Delta: out}
	return nil
}

func reinitialize(why transcript.Why) wirepb.Reinitialize {
	switch why {
	case transcript.ConversationChanged:
		return wirepb.Reinitialize_REINITIALIZE_CONVERSATION_CHANGED
	case transcript.GapTooLarge:
		return wirepb.Reinitialize_REINITIALIZE_GAP_TOO_LARGE
	case transcript.WatermarkUnavailable:
		return wirepb.Reinitialize_REINITIALIZE_WATERMARK_UNAVAILABLE
	}
	return wirepb.Reinitialize_REINITIALIZE_UNSPECIFIED
}

func truncation(t transcript.Truncation) wirepb.Truncation {
	switch t {
	case transcript.WindowFull:
		return wirepb.Truncation_TRUNCATION_WINDOW
	case transcript.ScanLimit:
		return wirepb.Truncation_TRUNCATION_SCAN_LIMIT
	}
	return wirepb.Truncation_TRUNCATION_NONE
}

func threads(b *state.Board, q *wirepb.ThreadsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	all, next, refused := transcript.ThreadsBefore(b, q.Desk, q.Limit, q.Before)
	if refused != nil {
		return refused
	}
	out := &wirepb.ThreadsAnswer{Next: next}
	for _, t := range all {
		out.Threads = append(out.Threads, &wirepb.ThreadRow{Root: t.Root.Sequence, Author: t.Root.Author.Id, Opening: t.Opening, Replies: t.Replies,
			Mark:   markOfRef(b, state.MessageKey(t.Root.Sequence)),
			Latest: t.Latest.Sequence, LatestAuthor: t.Latest.Author.Id, LatestWallMs: t.Latest.WallMs})
	}
	answer.Answer = &wirepb.ReadResponse_Threads{Threads: out}
	return nil
}
