package toolset

import (
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/queuetext"
	"raftboard/fsm/landnote"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// A landing puts the changes of an attempt on the target branch in Git. An agent offers its
// changes when it completes its item, and its worker lands them. This file words landings for a
// model.

// landingLines returns the lines that go below an item or an attempt, or "" for nil. The caller
// marks them as quoted text. The argument room is a number of bytes, and decides how many files the lines name.
func landingLines(l *wirepb.Landing, room int) string {
	if l == nil {
		return ""
	}
	const bytesPerFile = 50
	text := startWithin(queuetext.Landing(l, room/bytesPerFile), max(room, attemptBytes))
	if command := queuetext.ShowSaved(l, hint.POSIX); command != "" {
		text += "\nto see the work: " + command
	}
	return "\n" + indent(text)
}

// describeLandings lists what became of the changes of each attempt, as far as that fits beside a log.
func describeLandings(why *wirepb.WhyAnswer) (out lines) {
	var rows lines
	for i, l := range why.GetLandings() {
		if len(rows.String()) > logBytes/2 {
			rows.add("and %s", counted(uint64(len(why.Landings)-i), "earlier attempt"))
			break
		}
		rows.add("- %s%s", queuetext.AttemptOf(l, why), landingLines(l, previewBytes))
	}
	if len(rows) > 0 {
		out.add("Their changes:\n%s", modeltext.Fence(rows.String()))
	}
	return out
}

// heldUpRemark returns a remark on items whose changes cannot land now, to go after the counts.
// Such items only look delayed, so a lead agent would wait for them for ever. The remark is "" if
// the search fails.
func heldUpRemark(ctx context.Context, b *client.Board, pattern string) string {
	found, _, _ := b.Search(ctx, &wirepb.SearchQuery{Pattern: pattern, Status: landnote.HeldUp, Count: true, Limit: 1}, client.ReadOptions{})
	if len(found.GetRows()) == 0 {
		return ""
	}
	return fmt.Sprintf("\n%s cannot land now. To see why, call bb_claims with keys [%q].", counted(found.Total, "item"), found.Rows[0].Key)
}

func offeredText(key string) string { return "offered " + key + "; " + queuetext.AfterOffer + "." }

// hasOffered tells whether a held item has offered its changes, and only waits for its agent to
// stop. It asks the board only if the row has a landing.
func (a *Agent) hasOffered(ctx context.Context, row *wirepb.LeaseRow) (bool, error) {
	if row.Landing == nil {
		return false, nil
	}
	answer, _, err := a.board().Review(ctx, &wirepb.ReviewQuery{Key: row.Lease.Key}, client.ReadOptions{})
	return answer.GetReview().GetOffer() != nil && answer.Review.Generation == row.Lease.Generation, err
}
