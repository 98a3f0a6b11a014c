package service

import (
	"crypto/sha256"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker repeats a whole request until every operation in it has an answer. If a busy hook had to judge those again that the
// board has answered already, the request might never get to its end. So the node keeps the verdicts on them for a while.

const (
	// verdictTime is far shorter than the time for which the board remembers an answer.
	verdictTime = state.IdemKeptMs * time.Millisecond / 6
	// verdictsPerHalf bounds each of the two maps of keptVerdicts.
	verdictsPerHalf = 8192
)

// commandSum covers all of a command, with its actor, its idempotency key and its report.
type commandSum [sha256.Size]byte

type keptVerdict struct {
	hooked *boardpb.Hooked // nil if the hook was asked only about the command's report
	until  time.Time
}

// keptVerdicts forgets the older half of its verdicts when the newer half is full.
type keptVerdicts struct {
	mu           sync.Mutex
	newer, older map[commandSum]keptVerdict
}

// sumOfWork returns the sum of a worker's command that a repeat of its request would send again, or else nil.
func sumOfWork(c *boardpb.Command) *commandSum {
	switch c.Op.(type) {
	case *boardpb.Command_WorkBatch, *boardpb.Command_Complete, *boardpb.Command_Fail, *boardpb.Command_Release, *boardpb.Command_StoreSteps,
		*boardpb.Command_Emit:
	default:
		return nil
	}
	if c.IdempotencyKey == "" {
		return nil
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(c)
	if err != nil {
		return nil
	}
	return new(commandSum(sha256.Sum256(encoded)))
}

// asRepeat returns a command that needs no hook, if the board has answered c lately. Otherwise it returns nil.
func (k *keptVerdicts) asRepeat(sum *commandSum, c *boardpb.Command) *boardpb.Command {
	if sum == nil {
		return nil
	}
	k.mu.Lock()
	verdict, found := k.newer[*sum]
	if !found {
		verdict = k.older[*sum]
	}
	k.mu.Unlock()
	if !time.Now().Before(verdict.until) {
		return nil
	}
	repeat := proto.CloneOf(c)
	repeat.Hooked = verdict.hooked
	repeat.WithReport = nil // the board has stored what the hook allowed of it
	return repeat
}

// keep notes the verdict in c, if r is an answer that the board will give again.
func (k *keptVerdicts) keep(sum *commandSum, c *boardpb.Command, r *boardpb.Result) {
	isFromBoard := r.Rev > 0 && r.Code != boardpb.Code_CODE_UNAVAILABLE
	if sum == nil || !isFromBoard || !board.Keeps(c, r) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.newer == nil || len(k.newer) == verdictsPerHalf {
		k.newer, k.older = map[commandSum]keptVerdict{}, k.newer
	}
	k.newer[*sum] = keptVerdict{hooked: c.Hooked, until: time.Now().Add(verdictTime)}
}
