package attempts

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	suspectAfter   = 5 // different items that a worker has failed in a row
	firstPauseMs   = 1000
	longestPauseMs = 60_000
	// While nobody else has completed an item, the others may hang and the items may be bad.
	pauseBeforeSuccessMs = 4000

	// A failed item waits so long for a better worker. Its last attempt waits longer, because the others may be
	// busy with long jobs while a broken machine is always free.
	retryWaitMs       = 30_000
	lastAttemptWaitMs = 3_600_000
)

func isSuspect(s *boardpb.FailureStreak) bool { return len(s.GetKeys()) >= suspectAfter }

// Crew is the workers of a board. It lists them only when it has to, and holds for one decision or one read.
type Crew struct {
	Board   Board
	members []member
}

type member struct {
	loop    *boardpb.Loop
	pattern state.Pattern
	suspect bool
}

// find returns a worker that fits and may take an item, or nil.
func (c *Crew) find(key string, fits func(member) bool) *boardpb.Loop {
	if c.members == nil {
		c.Board.Workers(func(l *boardpb.Loop) {
			c.members = append(c.members, member{l, patternOf(l.Process.Pattern), isSuspect(c.Board.FailureStreak(l))})
		})
	}
	item := c.Board.Lease(key)
	for _, m := range c.members {
		if fits(m) && m.pattern.Match(key) && item.MayGoTo(m.loop.Principal) {
			return m.loop
		}
	}
	return nil
}

// Serves tells whether any worker takes an item.
func (c *Crew) Serves(key string) bool { return c.find(key, func(member) bool { return true }) != nil }

// BackOff tells whether a worker gets only one item at a time, and how long it must still pause.
func (c *Crew) BackOff(worker *boardpb.Loop) (backsOff bool, pauseMs int64) {
	s, now := c.Board.FailureStreak(worker), c.Board.T()
	if !isSuspect(s) {
		return false, 0
	}
	agentSucceeded := s.OthersTMs > 0 && now-s.OthersTMs < longestPauseMs
	if !worker.Process.BacksOffAlone && !agentSucceeded && c.find(s.Keys[len(s.Keys)-1], func(m member) bool { return !m.suspect }) == nil {
		return false, 0 // nobody does better, so the items are to blame
	}
	longest := int64(pauseBeforeSuccessMs)
	if s.OthersSucceeded || worker.Process.BacksOffAlone {
		longest = longestPauseMs
	}
	return true, max(0, s.TMs+min(int64(firstPauseMs)<<min(s.Probes, 16), longest)-now)
}

// Probing tells whether a worker still holds the one item that it got while it backed off.
func (c *Crew) Probing(worker *boardpb.Loop) bool {
	s := c.Board.FailureStreak(worker)
	l := c.Board.Lease(s.GetProbeKey())
	return l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == s.GetProbeGeneration()
}

// NoteProbe records the grant to a worker that backs off.
func NoteProbe(x *state.Txn, worker *boardpb.Loop, granted *boardpb.Result) {
	s := proto.CloneOf(x.FailureStreak(worker))
	s.Probes, s.ProbeKey, s.ProbeGeneration = s.Probes+1, granted.Key, granted.Generation
	x.PutFailureStreak(s)
}

// LeavesTo returns a better worker for which this one passes over an item, or nil, and for how much longer.
// The limits are those of the item's attempts, where 0 is none.
func (c *Crew) LeavesTo(worker *boardpb.Loop, key string, limits ...uint32) (better *boardpb.Loop, waitMs int64) {
	l := c.Board.Lease(key)
	failed := failuresOf(c.Board, l)
	if len(failed) == 0 {
		return nil, 0
	}
	streak, until := c.Board.FailureStreak(worker), failed[0].RetryTMs+retryWaitMs
	if l.EndedBy != boardpb.EndedBy_ENDED_BY_REOPENED && slices.ContainsFunc(limits, func(limit uint32) bool { return limit > 0 && used(l)+1 >= limit }) {
		until = failed[0].RetryTMs + lastAttemptWaitMs
		if isSuspect(streak) { // in a long queue all items have waited that long, and each probe would park one
			until = max(until, streak.TMs+lastAttemptWaitMs)
		}
	}
	mine := member{loop: worker, suspect: isSuspect(streak)}.risk(failed)
	if mine == 0 || c.Board.T() >= until {
		return nil, 0
	}
	return c.find(key, func(m member) bool { return !m.suspect && m.risk(failed) < mine }), until - c.Board.T()
}

// risk ranks how likely a worker is to fail an item again.
func (m member) risk(failed []*boardpb.AttemptLog) int {
	switch p := m.loop.Process; {
	case m.suspect:
		return 3
	case slices.ContainsFunc(failed, func(f *boardpb.AttemptLog) bool { return f.Process.WorkerId == p.WorkerId }):
		return 2
	case slices.ContainsFunc(failed, func(f *boardpb.AttemptLog) bool { return f.Process.Host == p.Host }):
		return 1
	}
	return 0
}

// WorksOn tells whether a worker takes any item of a pattern.
func WorksOn(worker *boardpb.Loop, items state.Pattern) bool {
	return patternOf(worker.Process.Pattern).Overlaps(items)
}
