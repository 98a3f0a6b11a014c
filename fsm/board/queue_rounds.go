package board

import (
	"fmt"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// A reviewing job can send an item's result back, so that the item runs again and is reviewed again. Each such round uses
// no attempt of either item, so no limit on attempts ends the cycle. The board therefore counts the rounds,
// and parks the item beyond the setting max_rounds.

const (
	// A result that has stood for settledMs starts a new count of rounds when it is sent back. So a job that runs an item again
	// each night does not count as an endless review.
	settledMs = 12 * 3_600_000

	fieldRounds = "max_rounds" // wrong_state: a job may not retry an item that this setting has parked
)

// nextRounds returns the count of rounds that an item will have once the command has put it back into the queue.
func nextRounds(x *state.Txn, l *boardpb.Lease) *boardpb.Rounds {
	if countsNoRounds(x) || !l.Posted || l.State == free {
		return l.Rounds
	}
	reviewer := OriginOfWork(x).Item
	if reviewer == "" && l.State == done {
		reviewer = reviewerOfCaller(x, l)
	}
	switch {
	case reviewer == "": // no job sent the command, so a person has decided that the item goes on, and the count is reset
		return nil
	case l.State != done:
		return l.Rounds
	case l.Rounds == nil || x.Wall()-l.EndedWallMs >= settledMs:
		return &boardpb.Rounds{Count: 1, SinceWallMs: x.Wall(), Reviewer: strings.Clone(reviewer)}
	}
	return &boardpb.Rounds{Count: l.Rounds.Count + 1, SinceWallMs: l.Rounds.SinceWallMs, Reviewer: strings.Clone(reviewer)}
}

// reviewerOfCaller guesses which item's job is sending back the result of l. It returns an item that uses this result, and that
// the caller holds or, as an agent, has completed. It returns "" if it finds none. The guess is needed for commands that do not
// say for which item they are sent, such as those of older clients and of batches.
func reviewerOfCaller(x *state.Txn, l *boardpb.Lease) string {
	left := originSample
	for _, walk := range x.WaitersOf(l) {
		for key := walk.Next(); key != "" && left > 0; key = walk.Next() {
			left--
			user := x.Lease(key)
			holdsIt := user.GetState() == held && user.Owner == Caller(x)
			if holdsIt || user != nil && wasFinishedByCaller(x, user) {
				return key
			}
		}
	}
	return ""
}

// withSettings is a Txn or a Board.
type withSettings interface {
	AtLevel(level uint32) bool
	Settings() *boardpb.BoardSettings
}

// maxRounds is how often jobs may send one result back. 0 is no limit.
func maxRounds(b withSettings) uint32 {
	if set := b.Settings(); set != nil && set.MaxRounds != nil || reviewsHaveNoDefaultLimit(b) {
		return set.GetMaxRounds()
	}
	return boardpb.DefaultRounds
}

func exceedsRounds(x *state.Txn, rounds *boardpb.Rounds) bool {
	limit := maxRounds(x)
	return limit > 0 && rounds.GetCount() > limit
}

// parkForRounds parks an item that has just been sent back once too often. The board does not refuse to send it back, because
// the item would then stay done, and its rejected result would pass for a good one.
func parkForRounds(x *state.Txn, key string) {
	l := x.CloneLease(x.Lease(key))
	l.State, l.EndedTMs, l.EndedWallMs = parked, x.T(), x.Wall()
	l.Reason = fmt.Sprintf("its result was sent back %d times, and max_rounds is %d", l.Rounds.Count, maxRounds(x))
	x.PutLease(l)
	x.Counters().Parks++
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_PARK, Surface: leaseSurface, Key: key, Generation: l.Generation, Reason: l.Reason, To: orchestratorRole})
}

// refuseRound refuses a job's retry of an item that parkForRounds has parked, or returns nil.
func refuseRound(x *state.Txn, l *boardpb.Lease) *boardpb.Result {
	if leaseinfo.IsParkedForRounds(l) && exceedsRounds(x, nextRounds(x, l)) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: fieldRounds}
	}
	return nil
}

// isLooping tells whether an item has had many rounds, and its review still goes on.
func isLooping(b *state.Board, l *boardpb.Lease) bool {
	if !leaseinfo.HasManyRounds(l) || l.State == parked {
		return false
	}
	reviewer := b.Lease(l.Rounds.Reviewer)
	return reviewer.Pending() || l.Pending() && !reviewer.GetCancelled()
}

// whyRounds says how often an item was sent back, and names the prerequisites that its own job keeps sending back.
func whyRounds(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	add := func(item *boardpb.Lease, about string) {
		row := WhyRow{What: "rounds", Since: item.Rounds.SinceWallMs, About: about}
		if limit := maxRounds(b); limit > 0 {
			row.About += fmt.Sprintf("; max_rounds is %d", limit)
		} else if isLooping(b, item) {
			row.About, row.Wording = about+"; nothing limits that", hint.New("{max-rounds}")
		}
		rows = append(rows, row)
	}
	if r := l.Rounds; r.GetCount() > 1 {
		add(l, fmt.Sprintf("its result was sent back %d times, last by the job of %s", r.Count, r.Reviewer))
	}
	for _, key := range l.Needs {
		need := b.Lease(key)
		if r := need.GetRounds(); r.GetCount() > 1 && r.Reviewer == l.Key && len(rows) < whyWaiting {
			add(need, fmt.Sprintf("the result of %s was sent back %d times, last by this item's job", key, r.Count))
		}
	}
	return rows
}
