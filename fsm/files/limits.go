package files

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// refusedMost is how many refused writes a member may have within a window, in windows full of
// applied ones; then it waits, and nothing of it is looked at (SPEC SM-26).
const refusedMost = 10

// mayWrite refuses a member that wrote as often as it may within the window of board time.
func mayWrite(x *state.Txn) *boardpb.Result {
	limits, name := state.FileLimitsOf(x.Settings()), board.Caller(x)
	m := x.MemberFor(name)
	switch {
	case m == nil:
		return noRoom()
	case x.Member(name) == nil:
		x.PutMember(m) // its place is taken
	}
	if limits.Writes == 0 {
		return nil
	}
	late := func(since int64) *boardpb.Result {
		return &boardpb.Result{Code: boardpb.Code_CODE_RATE_LIMITED, Limit: limits.Writes, RetryAfterMs: since + limits.WindowMs - x.T()}
	}
	if uint64(m.Refused) >= refusedMost*limits.Writes && x.T()-m.RefusedTMs < limits.WindowMs {
		return late(m.RefusedTMs)
	}
	if n := len(m.WritesTMs) - int(limits.Writes); n >= 0 && x.T()-m.WritesTMs[n] < limits.WindowMs {
		return late(m.WritesTMs[n])
	}
	return nil
}

// Count keeps what a member did with files: for the rate of its writes, and for the table of members
// (SPEC SM-26, SM-48). It does nothing for another command, and a closed board stays as it is.
func Count(x *state.Txn, c *boardpb.Command, r *boardpb.Result) {
	if !board.AboutFiles(c) || x.ClosedRev() > 0 {
		return
	}
	m := x.MemberFor(board.Caller(x))
	if m == nil {
		return
	}
	if one := board.Answered(c, r); board.FileOp(one) != nil { // of a txn that was applied, each was counted
		tally(x, m, one, r)
	}
	turn(x, m)
	if !presenceIgnoresFileWork(x) {
		m.SeenWallMs = x.Wall()
	}
	x.PutMember(m)
}

// tally counts one operation on files.
func tally(x *state.Txn, m *boardpb.Member, c *boardpb.Command, r *boardpb.Result) {
	applied, write := r.Outcome == ok, c.GetFileView() == nil
	switch {
	case !applied:
		m.Refusals = refusedOnce(m.Refusals, r)
	case write:
		m.Delivered++
	default:
		m.Read++
	}
	if write {
		m.Sent++
		countWrite(x, m, applied)
	}
}

// countWrite keeps when a member wrote within the window, and how often it was refused.
func countWrite(x *state.Txn, m *boardpb.Member, applied bool) {
	window := state.FileLimitsOf(x.Settings()).WindowMs
	switch {
	case applied:
		recent := m.WritesTMs
		for len(recent) > 0 && (x.T()-recent[0] >= window || uint64(len(recent)) >= state.MaxFileWrites) {
			recent = recent[1:]
		}
		m.WritesTMs = append(recent[:len(recent):len(recent)], x.T())
	case x.T()-m.RefusedTMs >= window:
		m.RefusedTMs, m.Refused = x.T(), 1
	default:
		m.Refused++
	}
}

// refusedOnce counts a refusal by its reason; there are as many reasons as codes.
func refusedOnce(old []*boardpb.MemberRefusals, r *boardpb.Result) []*boardpb.MemberRefusals {
	reason := board.CodeName(r.Code)
	if r.Code == boardpb.Code_CODE_UNSPECIFIED {
		reason = board.OutcomeName(r.Outcome)
	}
	next := slices.Clone(old)
	at, found := slices.BinarySearchFunc(next, reason, func(m *boardpb.MemberRefusals, reason string) int { return strings.Compare(m.Reason, reason) })
	if !found {
		return slices.Insert(next, at, &boardpb.MemberRefusals{Reason: reason, Count: 1})
	}
	next[at] = &boardpb.MemberRefusals{Reason: reason, Count: next[at].Count + 1}
	return next
}

// fits refuses a text that a file may not have (SPEC SM-25, SM-29). What does not grow is never
// refused for its size.
func fits(x *state.Txn, f *boardpb.File, text string) *boardpb.Result {
	if holdsTag(text) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FENCE_TAG}
	}
	limits, old := state.FileLimitsOf(x.Settings()), f.GetText()
	count, bytes := x.FileTotals()
	if f == nil && count >= limits.Files {
		return over("max_files", count+1, limits.Files)
	}
	if n := uint64(len(text)); len(text) > len(old) {
		if n > limits.FileBytes {
			return over("max_file_bytes", n, limits.FileBytes)
		}
		if total := bytes + n - uint64(len(old)); total > limits.Bytes {
			return over("max_files_bytes", total, limits.Bytes)
		}
	}
	if n := countLines(text); n > countLines(old) && uint64(n) > limits.FileLines {
		return over("max_file_lines", uint64(n), limits.FileLines)
	}
	if need := state.FileBytes(&boardpb.File{Text: text}); need > state.FileBytes(f) {
		return board.RoomFor(x, "", need-state.FileBytes(f))
	}
	return nil
}

func over(name string, got, limit uint64) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_FILES, Field: name, Got: got, Limit: limit}
}

// holdsTag tells whether a text has a tag of the fences that members' words are shown between, in
// whatever case, opening or closing.
func holdsTag(text string) bool {
	for {
		at := strings.IndexByte(text, '<')
		if at < 0 {
			return false
		}
		text = text[at+1:]
		rest := strings.TrimPrefix(text, "/")
		for _, tag := range []string{"peer_file", "peer_listing", "peer_message"} {
			if len(rest) >= len(tag) && strings.EqualFold(rest[:len(tag)], tag) {
				return true
			}
		}
	}
}
