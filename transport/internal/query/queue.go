package query

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// mayReadKey checks a key that an answer would show although the query did not name it.
func mayReadKey(b *state.Board, actor *boardpb.Actor, key string) *boardpb.Result {
	return board.Admit(b.Cluster(), actor, board.Reach{Board: b.Name(), Keys: []string{key}})
}

func readQueue(ctx context.Context, b *state.Board, actor *boardpb.Actor, q *wirepb.QueueQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	out, refused := queueOf(ctx, b, actor, q)
	if refused != nil {
		return refused
	}
	// The protocol counts results that no longer stand as cancelled, and cancelled items as parked too. The Go client undoes both.
	withheld := out.Withdrawn.GetOutdated() + out.Withdrawn.GetInvalidated()
	out.Counts.Done -= withheld
	out.Counts.Cancelled += withheld
	out.Counts.Parked += out.Counts.Cancelled
	answer.Answer = &wirepb.ReadResponse_Queue{Queue: out}
	return nil
}

// queueOf counts each item under its own status.
func queueOf(ctx context.Context, b *state.Board, actor *boardpb.Actor, q *wirepb.QueueQuery) (*wirepb.QueueAnswer, *boardpb.Result) {
	counted, refused := tallyFor(ctx, b, q.Pattern)
	if refused != nil {
		return nil, refused
	}
	progress := counted.progress.For(state.Principal(actor))
	out := &wirepb.QueueAnswer{Counts: progress.Counts, Stuck: progress.Stuck, ForOthers: progress.ForOthers}
	if !KnowsAttachments(ctx) {
		out.ForOthers += board.BehindAttachments(b, q.Pattern, state.Principal(actor))
	}
	if n, example := board.Stranded(b, q.Pattern, state.Principal(actor)); n > 0 {
		out.Stranded = &wirepb.Stranded{Items: n, Needs: leaseinfo.NeededDisk(example)}
		if mayReadKey(b, actor, example.Key) == nil {
			out.Stranded.Key = example.Key
		}
	}
	pattern, _ := state.ParsePattern(q.Pattern)
	if w := counted.withdrawn; w != (board.Withdrawn{}) {
		out.Withdrawn = &wirepb.Withdrawn{Outdated: w.Outdated, Invalidated: w.Invalidated, Erased: w.Erased, MootDone: w.MootDone, MootCancelled: w.MootCancelled,
			OutdatedJobs: w.OutdatedJobs, WithoutInput: w.WithoutInput, Remedy: proto.CloneOf(w.Remedy)}
	}
	isOneItem := pattern.Literal() && out.Counts.Entries > 0 // no other item can come under its key
	out.Open = !isOneItem && b.OpenRule(pattern) != ""
	out.Rules = append(ruleRows(b, pattern), spentGroupRows(b, pattern)...)
	// Owed items are those that triggers have yet to post. Blocked includes them, so that whoever waits for the queue waits for them too.
	out.Owed = b.OwedItems(pattern)
	out.Counts.Blocked += out.Owed
	if q.Feeders != nil {
		out.Feeders = feedersOf(b, pattern, q.Feeders)
	}
	if q.Sums {
		out.Sums = insight.SumsOf(b, q.Pattern)
	}
	if out.Counts.Parked+out.Stuck == 0 { // the list then has only cancelled items that hold up nothing
		return out, nil
	}
	for _, l := range progress.Parked {
		if mayReadKey(b, actor, l.Key) == nil {
			shown := state.CloneLease(shownLease(b, l))
			shown.Needs, shown.After = nil, nil // these lists can be long, and those of ten parked items would not fit into an answer
			out.Parked = append(out.Parked, shown)
		}
	}
	return out, nil
}

// feedersOf counts the feeders of the pattern fed: the unfinished items whose completion will make a trigger post items into it.
// It returns nil if there is no such trigger.
func feedersOf(b *state.Board, fed state.Pattern, q *wirepb.FeedersQuery) *wirepb.Feeders {
	patterns := b.FeederPatterns(fed)
	if len(patterns) == 0 {
		return nil
	}
	postedBefore := cmp.Or(q.PostedBefore, b.Head().NextQueuePos)
	n := board.CountFeeders(b, postedBefore, q.UnderItem, fed)
	out := &wirepb.Feeders{Awaited: n.Awaited, Later: n.Later, Paused: n.Paused, Parked: n.Parked, Stuck: n.Stuck, PostedBefore: postedBefore}
	for _, p := range patterns {
		if b.Scope().Overlaps(p) {
			out.Patterns = append(out.Patterns, p.String())
		}
	}
	return out
}

// withoutOutdatedBy is for a row whose reason says better what is wrong. It returns nil if no gap is left.
func withoutOutdatedBy(gaps *boardpb.InputGaps) *boardpb.InputGaps {
	rest := cmp.Or(proto.CloneOf(gaps), &boardpb.InputGaps{})
	rest.OutdatedBy = ""
	if proto.Size(rest) == 0 {
		return nil
	}
	return rest
}

func readResults(b *state.Board, actor *boardpb.Actor, q *wirepb.ResultsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	items, next, refused := board.SelectResults(b, board.ResultsQuery{Pattern: q.Pattern, After: q.After, Limit: q.Limit, Unfinished: q.Unfinished,
		Outdated: q.Outdated, Keys: q.Keys})
	if refused != nil {
		return refused
	}
	out := &wirepb.ResultsAnswer{Next: next, Detailed: true, Removed: &wirepb.RemovedCount{}}
	out.Removed.AtLeast, out.Removed.AtMost, out.Removed.Incomplete = board.RemovedOf(b, q.Pattern)
	keys := make([]string, len(items))
	for i, item := range items {
		keys[i] = item.Lease.Key
	}
	runs := insight.NewRunSums(b, keys...)
	var room markRoom // ends the page early if the warnings about invalidated records (marks) and the sums grow too large
	for _, item := range items {
		l := board.WithinScope(b, item.Lease)
		if item.Withheld && !q.Unfinished {
			out.LeftOut = append(out.LeftOut, &wirepb.ItemResult{Key: l.Key, Generation: l.Generation, DoneWallMs: l.EndedWallMs})
			continue
		}
		row := &wirepb.ItemResult{
			Key: l.Key, Input: item.Input.GetValue(), InputGone: item.InputGone,
			Result: item.Result.GetValue(), ResultGone: item.ResultGone, Worker: l.Owner, Attempts: l.Attempts,
			PostedPos: l.PostedPos, Status: l.Status(), Reason: board.FailureOf(l), Generation: l.Generation, Landing: presentLanding(b, l),
			Attachments: item.Result.GetAttachments(), InputAttachments: item.Input.GetAttachments(), Gaps: lineage.Gaps(l),
			InputMark: markInItem(b, item.Input), ResultMark: markInItem(b, item.Result), Sums: insight.SumsOf(b, l.Key),
		}
		row.RunSums, row.RunPartial = runs.Of(l.Key)
		if item.InputGone {
			row.InputMark = markOfRef(b, versionRef(l.Key, l.PostedVersion)) // it says if the input was erased
		}
		if len(row.InputAttachments) > 0 {
			row.InputRef = versionRef(l.Key, item.Input.Version)
		}
		if item.Result != nil && item.Result.Key != l.Key && mayReadKey(b, actor, item.Result.Key) != nil {
			// The caller may not read the result. ResultGone tells a reader that looks no further that it has none.
			row.Result, row.Attachments = nil, nil
			row.ResultWithheld, row.ResultGone = true, true
		}
		if standing := marktext.Standing(l); standing != "" && !board.HandsOn(b, l) {
			row.Standing, row.Reason, row.Remedy = standing, marktext.Cause(l), board.RemedyOf(b, l)
			row.NeedsNewInput = board.NeedsNewInput(b, l)
			row.Gaps = withoutOutdatedBy(row.Gaps)
		} else if marktext.LacksInput(l) || lineage.IsForgotten(l) && l.Cancelled {
			row.Remedy = marktext.Remedy(l)
		}
		row.Moot = marktext.IsMoot(l)
		switch {
		case item.Withheld && row.Moot:
			row.Status, row.DoneWallMs = boardpb.ItemStatus_ITEM_STATUS_CANCELLED, l.EndedWallMs
		case item.Withheld:
			row.Status, row.DoneWallMs = boardpb.ItemStatus_ITEM_STATUS_PARKED, l.EndedWallMs
		case row.Status == boardpb.ItemStatus_ITEM_STATUS_DONE:
			row.ResultRef, row.DoneWallMs, row.WorkMs = l.ResultRef, l.EndedWallMs, l.EndedTMs-l.AcquiredTMs
			row.RepeatedStep, row.KeptWork, row.DoubtfulWait = l.RepeatedStep, l.KeptWork, l.DoubtfulWait
		default:
			row.BlockedBy = board.BlockedBy(b, l)
			if row.Worker == "" && len(l.Previous) > 0 {
				row.Worker = l.Previous[0].Owner
			}
		}
		out.Items = append(out.Items, row)
		room.bytes += 48 * (len(row.Sums) + len(row.RunSums)) // one of the sums takes at most 48 bytes in the answer
		if room.isFullAfter(row.InputMark, row.ResultMark) {
			out.Next = l.Key
			break
		}
	}
	answer.Answer = &wirepb.ReadResponse_Results{Results: out}
	return nil
}
