package limits

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

// MaxAnswerBytes bounds one Result or one answer to a query. It leaves room in a message for the ids, the leader's address, and
// the envelope of a forwarded answer. A message above MaxMessageBytes would end its whole stream, with every other call on it
// (TRIALS T-57).
const MaxAnswerBytes = MaxMessageBytes - 64<<10

// FitResultOf is like FitResult, but does not measure the answer to a successful set or append. That answer is always small,
// unless it lists ended leases. Measuring a Result costs as much as encoding it.
func FitResultOf(c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	isPlainWrite := c.GetSet() != nil || c.GetAppend() != nil
	if isPlainWrite && r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && len(r.Ended) == 0 {
		return r
	}
	return FitResult(r)
}

// FitResult returns r, or a shorter Result or a refusal if r is too large to send. That does not undo the command, so the
// refusal keeps the outcome, the rev and the times.
func FitResult(r *boardpb.Result) *boardpb.Result {
	size := proto.Size(r)
	if size <= MaxAnswerBytes {
		return r
	}
	if slices.ContainsFunc(r.Results, func(step *boardpb.Result) bool { return len(step.Ended) > 0 }) {
		// This is the answer to a work batch, which has one Result for each of its commands. Drop their lists of ended leases
		// first. The items matter more, and the holders also learn of those leases from their keepalives.
		r = proto.CloneOf(r)
		for _, step := range r.Results {
			step.Ended = nil
		}
		return FitResult(r)
	}
	if shorter := cutEnded(r, size); shorter != nil {
		return shorter
	}
	out := refusal.New(boardpb.Code_CODE_TOO_LARGE, "", "")
	out.Outcome, out.Rev, out.Replayed, out.TMs, out.WallMs = r.Outcome, r.Rev, r.Replayed, r.TMs, r.WallMs
	out.Key, out.Version, out.Generation, out.Field = r.Key, r.Version, r.Generation, "answer"
	out.Got, out.Limit = uint64(size), MaxAnswerBytes
	tail := fmt.Sprintf("but its answer has %d bytes and at most %d can be sent", size, MaxAnswerBytes)
	switch {
	case r.Outcome == boardpb.Outcome_OUTCOME_OK:
		out.Message = fmt.Sprintf("the command was applied, at rev %d, %s", r.Rev, tail)
		out.Hint = "do not send it anew: read back what it did, and name fewer keys in one command"
	case r.Outcome != boardpb.Outcome_OUTCOME_UNSPECIFIED:
		out.Message = fmt.Sprintf("the command was not applied but came to %s, %s", outcomeName(r.Outcome), tail)
		out.Hint = "read what is there, and name fewer keys in one command"
	default: // a refusal keeps its code and text, and loses only its data
		out.Code, out.Message, out.Hint, out.HintWording, out.Field = r.Code, r.Message, r.Hint, r.HintWording, r.Field
		out.Got, out.Limit, out.Proposed, out.RetryAfterMs = r.Got, r.Limit, r.Proposed, r.RetryAfterMs
	}
	return out
}

func outcomeName(o boardpb.Outcome) string {
	return strings.ToLower(strings.TrimPrefix(o.String(), "OUTCOME_"))
}

// cutEnded shortens the list of ended leases until the Result fits, or returns nil if that is not enough. It drops from the
// front. The leases there belong to other loops (client sessions) than the caller's, and the board reports them again until
// their own loop has been told.
func cutEnded(r *boardpb.Result, size int) *boardpb.Result {
	// Expired leases are dropped first, because a holder notices an expiry by its own clock. It learns of any other end only from
	// this list.
	var expired, others []*boardpb.Ended
	for _, e := range r.Ended {
		if e.Cause == boardpb.EndedBy_ENDED_BY_EXPIRED {
			expired = append(expired, e)
		} else {
			others = append(others, e)
		}
	}
	ended, drop := append(expired, others...), 0
	for drop < len(ended) && size > MaxAnswerBytes {
		size -= proto.Size(ended[drop]) // its tag and length go too, which leaves a margin
		drop++
	}
	if size > MaxAnswerBytes {
		return nil
	}
	out := proto.CloneOf(r)
	out.Ended = ended[drop:]
	return out
}
