package check

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// A command that needs a lease names the lease's generation, and the board refuses an old one. That is the fence.
// This file checks that the fence lets the live holder pass (rule L7), and nobody else (L2).

// guarded returns the live lease that an accepted command names. If the caller does not hold that lease, it reports a violation,
// and returns nil. checker is the code of the violated rule, and what names the command in the message.
func (acc *account) guarded(c *boardpb.Command, key string, generation uint64, checker, what string) *Window {
	s, me := slot{c.Board, key}, c.Actor.GetPrincipal()
	w := acc.live[s]
	switch {
	case generation < acc.top[s]:
		acc.say(checker, "a %s of %s under generation %d was accepted after generation %d was granted", what, key, generation, acc.top[s])
	case w == nil:
		acc.say(checker, "a %s of %s under generation %d was accepted, and nobody holds it", what, key, generation)
	case w.Generation != generation || w.Owner != me || w.Loop != c.Loop:
		acc.say(checker, "a %s of %s by %s under generation %d was accepted, and %s holds generation %d", what, key, me, generation, w.Owner, w.Generation)
	default:
		return w
	}
	return nil
}

// written follows an accepted write to key. It notes the write as partial work of the lease partOf, if that is live.
// A write under a generation must come from the key's holder, and renews the lease.
func (acc *account) written(c *boardpb.Command, key string, generation uint64, partOf *boardpb.LeaseRef, r *boardpb.Result) {
	if partOf != nil {
		if w := acc.live[slot{c.Board, partOf.Key}]; w != nil && w.Generation == partOf.Generation {
			w.partial = append(w.partial, fmt.Sprintf("%s@%d", key, r.Version))
		}
	}
	if generation == 0 {
		return
	}
	if w := acc.guarded(c, key, generation, "L2", "write"); w != nil {
		acc.renew(w, nil)
	}
}

// fenced checks an accepted command that depends on the lease of another key: the caller must hold that lease.
// Unlike a write to the leased key, such a command does not renew the lease.
func (acc *account) fenced(c *boardpb.Command, on *boardpb.LeaseRef) {
	if on != nil {
		acc.guarded(c, on.Key, on.Generation, "L2", "write elsewhere")
	}
}

// refused checks a refused command. The board must never tell the live holder that it does not hold its lease.
func (acc *account) refused(c *boardpb.Command, r *boardpb.Result) {
	acc.saidParked(slot{c.Board, r.Key}, r)
	switch r.Code {
	case boardpb.Code_CODE_STALE_LEASE, boardpb.Code_CODE_LEASE_EXPIRED, boardpb.Code_CODE_NO_LEASE, boardpb.Code_CODE_NOT_HOLDER:
	default:
		return
	}
	w := acc.live[slot{c.Board, r.Key}]
	namesLiveLease := w != nil && w.Generation == r.YourGeneration
	isItsHolder := namesLiveLease && w.Owner == c.Actor.GetPrincipal() && w.Loop == c.Loop
	// The board is right to refuse anybody but the live holder.
	if !isItsHolder || w.mayBeCancelled {
		return
	}
	acc.say("L7", "%s holds generation %d of %s until %d (grace until %d) and was answered %s at %d",
		w.Owner, w.Generation, w.Key, acc.until(w), acc.graceUntil, name(r), acc.t)
}
