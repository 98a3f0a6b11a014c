package board

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file makes and compares the hashes by which a remembered result tells a retry from another command with the same
// identity. fsm/state/erase_hashes.go has their layout.

// appendHash appends the Kept.BodyHash of the Txn's command, whose body has this hash.
func appendHash(b []byte, x *state.Txn, hash [16]byte) []byte {
	if hashesLackSubject(x) {
		return append(b, hash[:]...)
	}
	return appendHashOf(b, x.Command(), hash)
}

func appendHashOf(b []byte, c *boardpb.Command, hash [16]byte) []byte {
	op, o := operationOf(c.Op)
	var subject state.Subject
	if Says(c) {
		subject = withKeys(subject, op, o)
	}
	return state.AppendKeptHash(b, hash, byte(op.arm.Number()), subject)
}

// withKeys adds the keys of an operation to a subject. It runs for every write, so it builds no list.
func withKeys(s state.Subject, op *descriptor, message any) state.Subject {
	withOther := func(key, other string) state.Subject {
		if other == "" {
			return s.With(key)
		}
		return s.With(key).With(other)
	}
	switch o := message.(type) {
	case *boardpb.Set:
		return withOther(o.GetKey(), o.GetForClaim().GetKey())
	case *boardpb.Append:
		return withOther(o.GetKey(), o.GetForClaim().GetKey())
	case *boardpb.Complete:
		return withOther(o.GetKey(), o.GetResultsKey())
	case *boardpb.Enqueue:
		for _, item := range o.GetItems() {
			s = s.With(item.GetKey())
		}
		return s
	case *boardpb.Txn:
		for _, member := range o.GetOps() {
			op, o := operationOf(member.GetOp())
			s = withKeys(s, op, o)
		}
		return s
	}
	if op.has(namesFile) { // an erasure knows a file by its id, and not by its path
		return s.With(op.key(message)).With("")
	}
	return s.With(op.key(message))
}

// hasSameBody tells whether the Txn's command, whose body has this hash, is the one that k answered.
func hasSameBody(x *state.Txn, k *boardpb.Kept, hash [16]byte) bool {
	body, subject := k.BodyHash, []byte(nil)
	if !hashesLackSubject(x) {
		if body, subject = state.SplitKeptHash(k.BodyHash); !hasSubject(x.Command(), subject) {
			return false
		}
		if state.IsCleared(k.BodyHash) {
			return true
		}
	}
	matches := func(hash [16]byte) bool {
		return bytes.Equal(body, hash[:]) || subject != nil && bytes.HasPrefix(hash[:], body)
	}
	// An answer that was kept before a rise of the level may have the SHA-256 of a long body.
	return matches(hash) || !hashesAllBodiesAlike(x) && matches(x.HashOf(x.Command()))
}

// hasSubject tells whether a command has the operation and the keys of a kept hash. An old hash has neither, and so fits all.
func hasSubject(c *boardpb.Command, kept []byte) bool {
	_, own := state.SplitKeptHash(appendHashOf(nil, c, [16]byte{}))
	return kept == nil || bytes.Equal(kept, own)
}
