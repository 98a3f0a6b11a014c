package service

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// A work batch is one command that carries several others, its steps. A hook gets each step as if it were a command of its own. So
// a hook's rule about completions holds for batches too, even if its author has never heard of them.

// batchHookTime is the time after which a hook is asked about no further step.
const batchHookTime = 2 * time.Second

// askHookAboutSteps rejects a batch if the hook rejects one of its steps, or cannot see them all in time.
func (s *Service) askHookAboutSteps(ctx context.Context, c *boardpb.Command) *boardpb.Hooked {
	var said []*boardpb.Command
	for _, step := range c.GetWorkBatch().Steps {
		// The hook is asked only about the valid steps that store or delete an agent's text, which is what Says tests.
		if one := board.StepAlone(c, step); board.Says(one) && board.CheckStep(one) == nil {
			said = append(said, one)
		}
	}
	verdicts := make([]string, len(said))
	var metBusyHook atomic.Bool
	left := s.eachInTime(len(said), func(i int) bool {
		verdict, busy := s.askHook(ctx, said[i], nil)
		if busy != nil {
			metBusyHook.Store(true)
			return false
		}
		verdicts[i] = verdict.Rejected
		return verdicts[i] == ""
	})
	if i := slices.IndexFunc(verdicts, func(why string) bool { return why != "" }); i >= 0 {
		return &boardpb.Hooked{Rejected: verdicts[i]}
	}
	if left > 0 || metBusyHook.Load() {
		return &boardpb.Hooked{Rejected: "the rules of this node took too long for so many steps, so nothing was written: send fewer in one batch"}
	}
	return &boardpb.Hooked{}
}

// readSteps records what the result of each step of a work batch shows to the caller, and tells the AfterRead hook of it.
func (s *Service) readSteps(ctx context.Context, c *boardpb.Command, r *boardpb.Result) {
	steps := c.GetWorkBatch().Steps[:min(len(c.GetWorkBatch().Steps), len(r.Results))]
	var told []*Exchange
	var all []shown // what one step's result shows; the steps share this memory
	for i, step := range steps {
		all = showingResult(r.Results[i], all[:0])
		if len(all) == 0 {
			continue
		}
		if s.Hooks.AfterRead != nil {
			one := board.StepAlone(c, step)
			told = append(told, &Exchange{Board: c.Board, Actor: c.Actor, Loop: one.Loop, CallID: c.CallId, Operation: operationOf(one), Message: r.Results[i]})
		}
		if n := s.member.Node.Load(); n != nil {
			s.wasRead(n.View().Board(c.Board), c.Actor, cmp.Or(step.Loop, c.Loop), all...)
		}
	}
	if len(told) == 0 {
		return
	}
	left := s.eachInTime(len(told), func(i int) bool {
		s.tellHook(ctx, told[i])
		return true
	})
	if left > 0 {
		s.logger.Error("a hook took too long to see all that a work batch read", "board", c.Board, "by", c.Actor.Principal, "steps", left)
	}
}

// eachInTime calls ask concurrently for the numbers below n, until it returns false or batchHookTime is over. It returns how
// many it left out.
func (s *Service) eachInTime(n int, ask func(i int) bool) (left int) {
	var next atomic.Int64
	var stopped atomic.Bool
	var panicked atomic.Pointer[any]
	var askers sync.WaitGroup
	until := time.Now().Add(batchHookTime)
	atOnce := n
	if s.Hooks.StepsAtOnce > 0 {
		atOnce = min(n, s.Hooks.StepsAtOnce)
	}
	for range atOnce {
		askers.Go(func() {
			defer func() {
				if p := recover(); p != nil {
					stopped.Store(true)
					panicked.Store(&p)
				}
			}()
			for !stopped.Load() && time.Now().Before(until) {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				if !ask(i) {
					stopped.Store(true)
				}
			}
		})
	}
	askers.Wait()
	if p := panicked.Load(); p != nil {
		panic(*p) // panic again in the call's own goroutine, which recovers and answers the caller
	}
	return max(0, n-int(next.Load()))
}
