package query

import (
	"cmp"
	"context"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/files"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// BoardOf finds a board in a View. If the caller names an incarnation, it refuses a board that was created anew since.
func BoardOf(view *state.View, name, incarnation string) (*state.Board, *boardpb.Result) {
	b := view.Board(name)
	if b == nil {
		return nil, hint.Set(refusal.NoBoard(name, "does not exist", ""),
			hint.New("{board-list} shows those that do"))
	}
	if incarnation != "" && b.Incarnation() != incarnation {
		return nil, ResetTo(b)
	}
	return b, nil
}

// ResetTo is the refusal that tells a caller of a board's new incarnation.
func ResetTo(b *state.Board) *boardpb.Result {
	r := refusal.New(boardpb.Code_CODE_RESET, "", "")
	r.Incarnation, r.Rev = b.Incarnation(), b.Rev()
	return board.Explain(r)
}

// Answer fills in the answer to one query of one board.
func Answer(ctx context.Context, b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest, answer *wirepb.ReadResponse) *boardpb.Result {
	if refused := board.Has(b.Settings(), surfaceOf(request)); refused != nil {
		return board.Explain(refused)
	}
	switch q := request.Query.(type) {
	case *wirepb.ReadRequest_Get:
		return get(b, q.Get, answer)
	case *wirepb.ReadRequest_History:
		if ref, found := fileOrPhaseOf(q.History); found {
			return historyOfFileOrPhase(b, actor, ref, q.History, answer)
		}
		return history(b, q.History, answer)
	case *wirepb.ReadRequest_List:
		return list(b, q.List, answer)
	case *wirepb.ReadRequest_Dump:
		return dump(b, q.Dump, answer)
	case *wirepb.ReadRequest_Leases:
		return leases(b, actor, q.Leases, answer)
	case *wirepb.ReadRequest_Attachments:
		return readAttachments(b, q.Attachments, answer)
	case *wirepb.ReadRequest_Review:
		return readReview(b, actor, q.Review, answer)
	case *wirepb.ReadRequest_Steps:
		return readSteps(b, q.Steps, answer)
	case *wirepb.ReadRequest_Follow:
		return readFollow(b, actor, request, answer)
	case *wirepb.ReadRequest_Waits:
		return readWaits(b, q.Waits, answer)
	case *wirepb.ReadRequest_Logs:
		return readLogs(b, actor, q.Logs, answer)
	case *wirepb.ReadRequest_Search:
		return search(b, actor, q.Search, answer)
	case *wirepb.ReadRequest_Find:
		return find(ctx, b, actor, q.Find, answer)
	case *wirepb.ReadRequest_Triggers:
		answer.Answer = &wirepb.ReadResponse_Triggers{Triggers: listTriggers(b)}
	case *wirepb.ReadRequest_Desks:
		answer.Answer = &wirepb.ReadResponse_Desks{Desks: listDesks(b, q.Desks)}
	case *wirepb.ReadRequest_Queue:
		return readQueue(ctx, b, actor, q.Queue, answer)
	case *wirepb.ReadRequest_Advice:
		return readAdvice(ctx, b, actor, q.Advice, answer)
	case *wirepb.ReadRequest_Rules:
		return readRules(b, actor, q.Rules, answer)
	case *wirepb.ReadRequest_Endings:
		return readEndings(b, actor, q.Endings, answer)
	case *wirepb.ReadRequest_Results:
		return readResults(b, actor, q.Results, answer)
	case *wirepb.ReadRequest_Failures:
		return readFailures(b, q.Failures, answer)
	case *wirepb.ReadRequest_Graph:
		return readGraph(b, actor, q.Graph, answer)
	case *wirepb.ReadRequest_Runs:
		return readRuns(b, q.Runs, answer)
	case *wirepb.ReadRequest_Tree:
		return readTree(b, q.Tree, answer)
	case *wirepb.ReadRequest_Workers:
		return readWorkers(b, q.Workers, answer)
	case *wirepb.ReadRequest_Activity:
		return readActivity(b, q.Activity, answer)
	case *wirepb.ReadRequest_Forecast:
		return readForecast(b, q.Forecast, answer)
	case *wirepb.ReadRequest_Who:
		answer.Answer = &wirepb.ReadResponse_Who{Who: readWho(b, actor, q.Who)}
	case *wirepb.ReadRequest_Locks:
		return readLocks(b, q.Locks, answer)
	case *wirepb.ReadRequest_Inbox:
		return readInbox(b, actor, q.Inbox, answer)
	case *wirepb.ReadRequest_News:
		if refused := checkReadAhead(q.News.GetReadAhead()); refused != nil {
			return refused
		}
		answer.Answer = &wirepb.ReadResponse_News{News: newsFor(b, actor, q.News).answer()}
	case *wirepb.ReadRequest_Events:
		return events(b, q.Events, answer)
	case *wirepb.ReadRequest_Describe:
		answer.Answer = &wirepb.ReadResponse_Describe{Describe: describe(b, actor)}
	case *wirepb.ReadRequest_Stats:
		answer.Answer = &wirepb.ReadResponse_Stats{Stats: stats(b, q.Stats)}
	case *wirepb.ReadRequest_Members:
		members(b, answer)
	case *wirepb.ReadRequest_Content:
		return content(b, q.Content, answer)
	case *wirepb.ReadRequest_Trace:
		return trace(b, q.Trace, answer)
	case *wirepb.ReadRequest_Phase:
		return readPhase(b, actor, q.Phase, answer)
	case *wirepb.ReadRequest_Conflicts:
		return phaseConflicts(b, actor, q.Conflicts, answer)
	case *wirepb.ReadRequest_Detect:
		return detect(b, actor, q.Detect, answer)
	case *wirepb.ReadRequest_Phases:
		listPhases(b, actor, q.Phases, answer)
	case *wirepb.ReadRequest_Audit:
		audit(b, q.Audit, answer)
	case *wirepb.ReadRequest_Executions:
		executions(b, answer)
	case *wirepb.ReadRequest_Why:
		return why(b, actor, q.Why, answer)
	case *wirepb.ReadRequest_WhoRead:
		return whoRead(b, q.WhoRead, answer)
	case *wirepb.ReadRequest_LoopStatus:
		return loopStatus(b, actor, q.LoopStatus, answer)
	case *wirepb.ReadRequest_View:
		return viewFor(ctx, b, actor, request.Loop, q.View, answer)
	case *wirepb.ReadRequest_Erasure:
		return readErasure(b, actor, q.Erasure, answer)
	case *wirepb.ReadRequest_Diff:
		return diff(b, q.Diff, answer)
	default:
		return queryTranscript(b, actor, request, answer)
	}
	return nil
}

// get answers with the value of a key. If the key has none, get returns a refusal, but still fills in the key's lease and mode.
func get(b *state.Board, q *wirepb.GetQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	entry, count, lease, mode, refused := board.Get(b, q.Key)
	answer.Answer = &wirepb.ReadResponse_Get{Get: &wirepb.GetAnswer{Entry: entry, Count: count, Lease: shownLease(b, lease), Mode: mode, Mark: b.ValueMark(entry)}}
	// A held item gets the notes on its input, unless the read is of an earlier rev (Past) or of a single execution (Within).
	if lease.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && !b.Past() && b.Within() == "" {
		answer.GetGet().InputNotes = InputNotes(b, lease)
	}
	return refused
}

func history(b *state.Board, q *wirepb.HistoryQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	entries, more, oldest, refused := board.History(b, q.Key, q.Limit, q.BeforeVersion)
	answer.Answer = historyAnswer(b, q, &board.VersionPage{Entries: entries, More: more, Oldest: oldest})
	return refused
}

func dump(b *state.Board, q *wirepb.DumpQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	entries, leases, next, refused := board.Dump(b, q.Namespace, q.Limit, q.After)
	for i, l := range leases {
		leases[i] = shownLease(b, l)
	}
	answer.Answer = &wirepb.ReadResponse_Dump{Dump: &wirepb.DumpAnswer{Entries: entries, Leases: leases, Next: next,
		Marks: board.Marks(b, entries...)}}
	return refused
}

func diff(b *state.Board, q *wirepb.DiffQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, to, next, refused := board.Diff(b, board.DiffFilter{Pattern: q.Pattern, From: q.FromRev, To: q.ToRev, Limit: q.Limit, After: q.After})
	if refused != nil {
		return refused
	}
	out := make([]*wirepb.DiffItem, len(found))
	// The page ends early if its marks (warnings of invalidation) would make it too large to send.
	var room markRoom
	for i, d := range found {
		change := wirepb.Change_CHANGE_CHANGED
		switch {
		case d.Before == nil:
			change = wirepb.Change_CHANGE_CAME
		case d.After.Deleted:
			change = wirepb.Change_CHANGE_WENT
		}
		out[i] = &wirepb.DiffItem{Key: d.Key, Change: change, Before: d.Before, After: d.After,
			CountBefore: d.CountBefore, CountAfter: d.CountAfter, BeforeMark: MarkOf(b, d.Before), AfterMark: MarkOf(b, d.After)}
		if room.isFullAfter(out[i].BeforeMark, out[i].AfterMark) {
			out, next = out[:i+1], d.Key
			break
		}
	}
	answer.Rev = to
	answer.Answer = &wirepb.ReadResponse_Diff{Diff: &wirepb.DiffAnswer{Items: out, FromRev: q.FromRev, ToRev: to, Next: next}}
	return nil
}

func stats(b *state.Board, q *wirepb.StatsQuery) *wirepb.StatsAnswer {
	n := board.Stats(b)
	var spaces []*wirepb.SpaceStats
	for _, s := range n.Spaces {
		spaces = append(spaces, &wirepb.SpaceStats{Usage: s.Usage, Samples: s.Samples, P95Ms: s.P95Ms, LeaseMs: s.LeaseMs})
	}
	return &wirepb.StatsAnswer{Counters: n.Counters, Namespaces: n.Namespaces, Keys: n.Keys, LoopsActive: n.LoopsActive,
		LiveBytes: n.LiveBytes, OldestRev: n.OldestRev, PersistentConflicts: n.PersistentConflicts, Advice: n.Advice, Spaces: spaces,
		ReadPairs: n.ReadPairs, RoomUses: roomUses(b, q), MemoryBytes: b.Memory(), AdviceWordings: n.AdviceWordings, AttachmentBytes: b.StoredBytes()}
}

func loopStatus(b *state.Board, actor *boardpb.Actor, q *wirepb.LoopQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if job := actor.GetJob(); job != nil {
		answer.Answer = &wirepb.ReadResponse_LoopStatus{LoopStatus: loopOfJob(b, job)}
		return nil
	}
	loop, leases, next, refused := board.LoopByID(b, q.Loop, q.Limit, q.After)
	answer.Answer = &wirepb.ReadResponse_LoopStatus{LoopStatus: &wirepb.LoopAnswer{Loop: loop, Leases: leases, Next: next}}
	return refused
}

func trace(b *state.Board, q *wirepb.TraceQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	entry, rows, next, truncated, refused := board.TraceOf(b, q.Ref, q.Limit, q.After)
	if refused != nil {
		return refused
	}
	out := &wirepb.TraceAnswer{Entry: entry, Mark: b.ValueMark(entry), Next: next, Truncated: truncated}
	for _, row := range rows {
		out.Rows = append(out.Rows, &wirepb.TraceRow{Ref: row.Ref, CitesIt: row.CitesIt, Distance: row.Distance,
			Entry: row.Entry, Invalidation: row.Invalidation})
	}
	_, readers, _, _ := board.WhoRead(b, state.EntryRef(entry))
	out.Readers = readerRows(readers)
	answer.Answer = &wirepb.ReadResponse_Trace{Trace: out}
	return nil
}

func why(b *state.Board, actor *boardpb.Actor, q *wirepb.WhyQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	explain := board.Why
	what, isPhase := state.PhaseOf(q.Key)
	if isPhase {
		explain = phase.Why
	} else {
		what = q.Key
	}
	rows, refused := explain(b, what)
	if refused != nil {
		return board.Explain(refused)
	}
	out := &wirepb.WhyAnswer{Running: runningRow(b, actor, b.Lease(q.Key)), Sums: insight.SumsOf(b, q.Key), Landings: landingsOf(b, q.Key)}
	if b.Lease(q.Key) != nil {
		out.RunSums, out.RunPartial = insight.NewRunSums(b).Of(q.Key)
	}
	for _, r := range rows {
		out.Rows = append(out.Rows, &wirepb.WhyRow{What: r.What, Who: r.Who, About: r.About, SinceWallMs: r.Since, EndsInMs: r.EndsIn,
			Command: r.Command, CommandWording: r.Wording})
	}
	out.Rows = append(out.Rows, lastReport(b, actor, b.Lease(q.Key))...)
	out.Rows = append(out.Rows, whySteps(b, q.Key)...)
	answer.Answer = &wirepb.ReadResponse_Why{Why: out}
	return nil
}

func whoRead(b *state.Board, q *wirepb.WhoReadQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	ref, readers, forgotten, refused := board.WhoRead(b, q.Ref)
	answer.Answer = &wirepb.ReadResponse_WhoRead{WhoRead: &wirepb.WhoReadAnswer{Ref: ref, Readers: readerRows(readers),
		Forgotten: forgotten, Dropped: b.Head().GetCounters().GetReadsDropped()}}
	return refused
}

func readerRows(rows []board.ReaderRow) (out []*wirepb.ReaderRow) {
	for _, row := range rows {
		out = append(out, &wirepb.ReaderRow{Reader: row.Reader, Perhaps: row.Perhaps})
	}
	return out
}

func leases(b *state.Board, actor *boardpb.Actor, q *wirepb.LeasesQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	rows, next, refused := board.Leases(b, board.LeaseFilter{
		Pattern: q.Pattern, Holder: q.Holder, Reclaimable: q.Reclaimable, Outdated: q.Outdated, States: q.States,
		ExpiringWithinMs: q.ExpiringWithinMs, Limit: q.Limit, After: q.After,
	})
	if refused != nil {
		return refused
	}
	out := make([]*wirepb.LeaseRow, len(rows))
	for i, row := range rows {
		out[i] = leaseRow(b, actor, row)
	}
	answer.Answer = &wirepb.ReadResponse_Leases{Leases: &wirepb.LeasesAnswer{Leases: out, Next: next}}
	return nil
}

func leaseRow(b *state.Board, actor *boardpb.Actor, row board.LeaseRow) *wirepb.LeaseRow {
	out := &wirepb.LeaseRow{Lease: shownLease(b, row.Lease), ExpiresInMs: row.ExpiresIn, ExpiresTMs: row.ExpiresT,
		MissedKeepalives: row.Missed, Status: row.Lease.Status(), FreeInMs: board.FreeIn(b, row.Lease), BlockedBy: board.BlockedBy(b, row.Lease),
		Running: runningRow(b, actor, row.Lease), Landing: presentLanding(b, row.Lease), WaitsForRoom: board.WaitsForRoom(b, row.Lease)}
	if out.Status == boardpb.ItemStatus_ITEM_STATUS_READY {
		hold := b.HoldOn(row.Lease.Key)
		out.HeldBack, out.Rule = hold.Why, hold.Rule.GetPattern()
	}
	// The wall time of the expiry is only an estimate, because leases expire by the board's own clock.
	if row.ExpiresT != 0 {
		out.ExpiresWallMs = b.Wall() + row.ExpiresIn
	}
	return out
}

func events(b *state.Board, q *wirepb.EventsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	filter := board.EventFilter{Kinds: q.Kinds, Patterns: q.Patterns, ExcludeAuthor: q.ExcludeAuthor, To: q.To, Limit: q.Limit,
		Execution: b.Within()}
	query, refused := board.NewEventQuery(b, filter)
	if refused != nil {
		return refused
	}
	found, more, last, refused := board.Since(b, board.Cursor{Rev: q.AfterRev, Sub: q.AfterSub, Whole: q.AfterWholeRev}, filter)
	if refused != nil {
		return refused
	}
	answer.Answer = &wirepb.ReadResponse_Events{Events: &wirepb.EventsAnswer{
		Events: found, HasMore: more, LastRev: last, OldestRev: query.OldestRev(b),
	}}
	return nil
}

func BoardsAnswer(view *state.View, actor *boardpb.Actor) *wirepb.BoardsAnswer {
	return &wirepb.BoardsAnswer{Boards: BoardRows(view, actor), Cluster: ShownCluster(view, actor)}
}

// BoardRows lists the boards; "default" is always among them.
func BoardRows(view *state.View, actor *boardpb.Actor) []*wirepb.BoardRow {
	names := view.BoardNames()
	if b := view.Board(state.DefaultBoard); b != nil && b.Implicit() {
		names = append([]string{state.DefaultBoard}, names...)
	}
	var rows []*wirepb.BoardRow
	for _, name := range names {
		if board.Admit(view.Cluster(), actor, board.Reach{Board: name}) != nil {
			continue
		}
		b := view.Board(name)
		head := b.Head()
		row := &wirepb.BoardRow{Name: name, Rev: b.Rev(), Incarnation: b.Incarnation(), Keys: head.Keys, ClosedRev: head.ClosedRev,
			LiveBytes: head.LiveBytes, Implicit: b.Implicit(), OldestRev: b.OldestRev(), OldestWhy: board.OldestWhy(b),
			MaxBytes: cmp.Or(head.Settings.GetMaxBoardBytes(), state.DefaultBoardBytes), MemoryBytes: b.Memory()}
		if state.ScopeOf(view.Cluster(), actor) != nil { // it would count keys that the caller may not see
			row.Keys = 0
		}
		rows = append(rows, row)
	}
	return rows
}

func members(b *state.Board, answer *wirepb.ReadResponse) {
	out := &wirepb.MembersAnswer{}
	for _, row := range files.Participants(b) {
		one := &wirepb.MemberRow{Member: row.Member, NotifyUnwired: row.NotifyUnwired, ToolsUnwired: row.ToolsUnwired,
			LastSeenWallMs: row.LastSeenWallMs, OpenLoops: row.OpenLoops}
		if e := row.LastChange; e != nil {
			one.LastAction, one.LastKey = strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_")), e.Key
		}
		out.Members = append(out.Members, one)
	}
	answer.Answer = &wirepb.ReadResponse_Members{Members: out}
}

// digestOf is the digest that describe shows. It is nil before the board's first write.
func digestOf(b *state.Board) []byte {
	if b.Implicit() {
		return nil
	}
	sum := b.Digest()
	return sum[:]
}
