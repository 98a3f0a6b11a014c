package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// This file has the scripts of the lanes. A lane is a part of the queue with workers of its own. Its script plays the
// operator, and tests one feature there, such as a running limit or a rate. steer.go starts the scripts.
//
// A script has two contexts. s.load ends when the workers' load does, and s.hard ends later, when the run has to return.
// s.goesOn(owed) allows another round until s.load ends. A round that is still owed, such as the first, may run until s.hard ends.

// absentWorker is the assignee of items that no worker may take.
const absentWorker = "nobody"

// limit keeps more workers busy than a running limit allows. It changes the limit, pauses the lane,
// and cancels its newest items, of which some are held.
func (s *script) limit() {
	pattern := s.lane.pattern()
	for round := uint32(0); s.goesOn(round == 0); round++ {
		s.setQueue(&boardpb.QueueSet{Pattern: pattern, MaxRunning: new(2 + round%2)})
		s.claimUntil(boardpb.FieldRunningLimit, s.fill)
		for range 5 {
			s.fill()
			s.pauseBriefly(s.load)
		}
		s.setQueue(&boardpb.QueueSet{Pattern: pattern, Paused: new(true)})
		s.await(pattern, func(n *boardpb.NamespaceCounts) bool { return n.Held < 2 }) // so that only the pause is in the way
		s.claimUntil(boardpb.FieldPaused, s.fill)
		newest := slices.Sorted(slices.Values(s.posted[max(0, len(s.posted)-6):]))
		s.insist(history.Cancel, pattern, cancelOf(&boardpb.Selection{Keys: newest}, false))
		s.pauseBriefly(s.load)
		s.setQueue(&boardpb.QueueSet{Pattern: pattern, Paused: new(false)})
	}
}

// rate keeps a rate used up all the time, so that every election finds grants that still count.
func (s *script) rate() {
	s.setQueue(&boardpb.QueueSet{Pattern: s.lane.pattern(), Rate: &boardpb.Rate{Count: 4, PerMs: 3000}})
	s.claimUntil(boardpb.FieldRateLimit, s.fill)
	for s.goesOn(false) {
		s.fill()
		s.pauseBriefly(s.load)
	}
}

// fill posts items if few are ready.
func (s *script) fill() {
	const enough = 3
	if counts := s.counts(s.lane.pattern()); counts != nil {
		for n := counts.Ready; n < enough; n++ {
			s.post(&boardpb.Item{})
		}
	}
}

// claimUntil claims in the lane until the board gives this reason for granting nothing. It calls the function before at the start
// of each try, and hands back any item that it gets.
func (s *script) claimUntil(reason string, before func()) {
	for s.hard.Err() == nil {
		before()
		if s.openLoop(s.hard) {
			lease, res := s.claimNext(s.hard, s.lane.pattern(), 0)
			if res.GetField() == reason {
				return
			}
			if lease != nil {
				s.postpone(s.hard, lease)
				lease.LetGo()
			}
		}
		s.pauseBriefly(s.hard)
	}
}

// assign posts items for the workers of the lane, who mostly wait for them. It also hands items
// over with an edit, and retries items that are done.
func (s *script) assign() {
	worker := func() string { return fmt.Sprintf("%s-%d", s.lane.name, 1+s.dice.IntN(s.lane.workers)) }
	for round := 0; s.goesOn(round == 0); round++ {
		key := s.post(&boardpb.Item{Assignee: absentWorker})
		s.claimUntil(boardpb.FieldAssigned, func() {})
		edit := &boardpb.EditItems{Items: &boardpb.Selection{Keys: []string{key}}, Assignee: new(worker()), Priority: new(s.dice.Uint32N(10)), Value: []byte("1")}
		edited := s.insist(history.Edit, key, &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: edit}})
		for range 2 {
			rest(s.load, laneStep)
			s.post(&boardpb.Item{Assignee: worker()})
		}
		if edited.GetTally().GetChanged() > 0 && rest(s.load, laneStep) {
			s.insist(history.Retry, key, retryOf(key, boardpb.ItemStatus_ITEM_STATUS_DONE))
		}
	}
}

// crawl tests "after". It posts pages into an open queue, and three items that must wait: an index for the first page,
// and a summary and a report for all pages. The workers take the index and the summary as soon as they can. The report
// is outside the lane, so it is ready but unclaimed when a late page comes, which must block it again.
func (s *script) crawl() {
	for round := 0; s.goesOn(round == 0); round++ {
		prefix := fmt.Sprintf("claims/%s-%d-", s.lane.name, round)
		pages := prefix + "page-*"
		finishQueue := func() { s.setQueue(&boardpb.QueueSet{Pattern: pages, Open: new(false)}) }
		s.setQueue(&boardpb.QueueSet{Pattern: pages, Open: new(true)})
		first := s.post(&boardpb.Item{Key: prefix + "page-1"})
		s.post(&boardpb.Item{Key: prefix + "index", After: []string{first}})
		s.post(&boardpb.Item{Key: prefix + "summary", After: []string{pages}})
		report := s.post(&boardpb.Item{Key: fmt.Sprintf("claims/report-%d", round), After: []string{pages}})
		s.awaitEnd(pages)
		s.tryEarly(report)

		s.post(&boardpb.Item{Key: prefix + "page-2"})
		unwanted := s.post(&boardpb.Item{Key: prefix + "page" + dropped, Assignee: absentWorker})
		finishQueue()
		s.cancel(unwanted, false)
		s.awaitEnd(pages)

		late := s.post(&boardpb.Item{Key: prefix + "page-3", Assignee: s.as})
		s.tryEarly(report)
		s.finish(late, nil)
		// finishQueue is repeated meanwhile, because an earlier command whose answer was lost may arrive late and open the queue
		// again.
		s.finish(report, finishQueue)
		rest(s.load, time.Second)
	}
}

func (s *script) awaitEnd(pattern string) {
	s.await(pattern, func(n *boardpb.NamespaceCounts) bool { return n.Ready+n.Delayed+n.Blocked+n.Held == 0 })
}

func (s *script) await(pattern string, reached func(*boardpb.NamespaceCounts) bool) {
	for rest(s.hard, shortestRest) {
		if n := s.counts(pattern); n != nil && reached(n) {
			return
		}
	}
}

// tryEarly claims an item whose "after" should still block it, and repeats that until the board answers.
func (s *script) tryEarly(key string) {
	for s.hard.Err() == nil {
		lease, res := s.claim(key, client.ClaimOptions{})
		if lease != nil {
			s.workOn(s.hard, s.hard, lease)
		}
		if res != nil {
			return
		}
		s.pauseBriefly(s.hard)
	}
}

// drill plays, in a fixed order, the cases that the workers meet only by chance. Each case gets a held item, and tells whether all
// went as planned. After the load has ended, only the cases that have not yet gone as planned are repeated.
func (s *script) drill() {
	drills := []struct {
		play      func(heldLease) bool
		timeLimit time.Duration
		met       bool
	}{{play: s.cancelFirst}, {play: s.completeFirst}, {play: s.postponeAndEdit}, {play: s.overrun, timeLimit: moment}}
	for again := true; again; {
		again = false
		for i := range drills {
			d := &drills[i]
			if !s.goesOn(!d.met) {
				continue
			}
			from := len(s.posted)
			if lease, _ := s.claim(s.post(&boardpb.Item{}), client.ClaimOptions{TimeLimit: d.timeLimit}); lease != nil {
				d.met = d.play(lease) || d.met
				lease.LetGo()
			}
			for _, key := range s.posted[from:] {
				s.finish(key, nil)
			}
			rest(s.load, laneStep)
			again = true
		}
	}
}

func (s *script) cancelFirst(lease heldLease) bool {
	s.post(&boardpb.Item{Needs: []string{lease.Key()}})
	tally := s.cancel(lease.Key(), true).GetTally() // true cancels the dependent too
	s.complete(s.hard, lease, "")
	return tally.GetHeld() > 0 && tally.GetDependents() > 0
}

func (s *script) completeFirst(lease heldLease) bool {
	s.complete(s.hard, lease, "")
	return s.cancel(lease.Key(), false).GetCode() == boardpb.Code_CODE_WRONG_STATE
}

func (s *script) postponeAndEdit(lease heldLease) bool {
	postponed := s.postpone(s.hard, lease)
	edit := &boardpb.EditItems{Items: &boardpb.Selection{Keys: []string{lease.Key()}}, DelayMs: new(s.dice.Int64N(laneStep.Milliseconds()))}
	s.insist(history.Edit, lease.Key(), &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: edit}})
	return postponed
}

// overrun hangs until the board has ended the attempt, and then hands in a result.
func (s *script) overrun(lease heldLease) (timedOut bool) {
	for held := true; held && rest(s.hard, moment); {
		ctx, cancel := context.WithTimeout(s.hard, callPatience)
		got, _, err := s.c.Board(s.env.Board).Get(ctx, lease.Key(), client.ReadOptions{})
		cancel()
		held = err != nil || got.GetLease().GetState() == boardpb.LeaseState_LEASE_STATE_HELD
		timedOut = got.GetLease().GetEndedBy() == boardpb.EndedBy_ENDED_BY_TIME_LIMIT
	}
	s.complete(s.hard, lease, "")
	return timedOut
}
