package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// To steer is to cancel, retry or edit items. Such a command runs in rounds of one commit each. If one round does not finish
// it, the board stores the next round as a follow-up (a record of unfinished work), which package steer advances. A separate
// record, Steered, counts the items that the command has changed. It may outlast the command, so that the caller can still
// fetch the counts.

var steeredTable = new(plainTable[*boardpb.Steered]) // constant: the table, indexed by id

// maxSteered bounds the records of counts that callers have not fetched.
const maxSteered = 64

// callerWaitMs is how long the board, and so every claim, waits for a command's caller to send the next round. The board
// cannot run a round by itself if hooks (the operator's programs that check writes) must see that round.
const callerWaitMs = 5000

func (e *encoder) steered(board string, v *boardpb.Steered) Sum {
	e.start('t', board)
	e.message(v, nil)
	return e.sum()
}

// Steer makes this Txn leave the blocking and unblocking of other items to follow-ups. So each round of a command
// selects by the statuses that the items had before its first round.
func (x *Txn) Steer() { x.steering = true }

// Steering returns the next round of the command that is in progress on a board, or nil. Callers must not change it.
func (s *State) Steering(board string) *boardpb.Command {
	return s.steering(board).GetCommand()
}

// Steering is State.Steering for the Txn's board, as it was before the Txn.
func (x *Txn) Steering() *boardpb.Command { return x.s.Steering(x.b.name) }

// AwaitsCaller tells that only the caller of the command can send its next round, and that the caller's deadline has not passed.
// A deadline more than callerWaitMs ahead does not count, because it was restored from a cluster with another clock.
func (s *State) AwaitsCaller(board string) bool {
	until := s.steering(board).GetUntilTMs()
	return until > 0 && until <= s.T()+callerWaitMs && !s.Passed(until)
}

// AwaitsCaller is State.AwaitsCaller for the Txn's board.
func (x *Txn) AwaitsCaller() bool { return x.s.AwaitsCaller(x.b.name) }

func (s *State) steering(board string) *boardpb.FollowUp {
	if !s.Unsettled(board) {
		return nil
	}
	f, _ := followUpTable.on(s.boards[board]).get(followUpID(steeringLeft, ""))
	return f
}

// PutSteering stores the next round of a command. If next is nil, it ends the command.
func (x *Txn) PutSteering(next *boardpb.Command) {
	f := &boardpb.FollowUp{Kind: steeringLeft, Command: next}
	switch {
	case next == nil:
		x.endFollowUp(f)
	case next.Hooked != nil: // hooks must see the round, so the board cannot run it by itself
		x.AwaitSteering(next)
	default:
		x.putFollowUp(f)
	}
}

// AwaitSteering stores a round that only its caller can send.
func (x *Txn) AwaitSteering(next *boardpb.Command) {
	x.putFollowUp(&boardpb.FollowUp{Kind: steeringLeft, Command: next, UntilTMs: x.T() + callerWaitMs})
}

// Steered returns the counts of a command, or nil. Change only a copy of them.
func (x *Txn) Steered(id string) *boardpb.Steered {
	v, _ := lookup(x, steeredTable, id)
	return v
}

// PutSteered stores the counts of a command. If the board has too many such records, it drops the oldest, whose caller has
// presumably gone.
func (x *Txn) PutSteered(v *boardpb.Steered) {
	v.Rev = x.Head()
	if x.Steered(v.Id) == nil && steeredTable.on(x.b).len() >= maxSteered {
		var oldest *boardpb.Steered
		steeredTable.on(x.b).scan(func(_ string, r *Record[*boardpb.Steered]) bool {
			// v may be a copy of another record, stored under that record's id plus a suffix. That other record must not be
			// dropped.
			isOriginal := strings.HasPrefix(v.Id, r.newest().Id)
			isOlder := oldest == nil || r.newest().Rev < oldest.Rev
			if isOlder && !isOriginal {
				oldest = r.newest()
			}
			return true
		})
		x.DropSteered(oldest.GetId())
	}
	const drop = false
	steeredTable.put(x, v.Id, v, drop)
}

// DropSteered forgets the counts of a command.
func (x *Txn) DropSteered(id string) {
	const drop = true
	steeredTable.put(x, id, nil, drop)
}

// HashOf is State.BodyHash.
func (x *Txn) HashOf(c *boardpb.Command) [16]byte { return x.s.BodyHash(c) }
