package board

import (
	"bytes"
	"cmp"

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
	if x.Command().Stripped != nil { // a retry may be stripped of more, so the hash is stored as cleared
		hash = [16]byte{}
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
	case *boardpb.WorkBatch:
		for _, step := range o.GetSteps() {
			s = s.With(cmp.Or(step.GetComplete().GetKey(), step.GetStoreSteps().GetKey(), step.GetEmit().GetKey(),
				step.GetFail().GetKey(), step.GetRelease().GetKey()))
		}
		return s.With("") // results may go to other keys
	}
	if op.has(namesFile) { // an erasure knows a file by its id, and not by its path
		return s.With(op.key(message)).With("")
	}
	return s.With(op.key(message))
}

// hasSameBody tells whether the Txn's command, whose body has this hash, is the one that k answered. It also tries the
// SHA-256 of a long body, which an answer that was kept before a rise of the level may have.
func hasSameBody(x *state.Txn, k *boardpb.Kept, hash [16]byte) bool {
	c := x.Command()
	if hashesLackSubject(x) {
		if !bytes.Equal(k.BodyHash, hash[:]) && !hashesAllBodiesAlike(x) {
			hash = x.HashOf(c)
		}
		return bytes.Equal(k.BodyHash, hash[:])
	}
	switch _, subject := state.SplitKeptHash(k.BodyHash); {
	case !hasSubject(c, subject):
		return false
	case state.IsCleared(k.BodyHash):
		return true
	case c.Stripped != nil:
		return !c.Stripped.OtherBody
	}
	return hasHash(k, hash) || hasHash(k, x.HashOf(c))
}

// hasHash tells whether a result, whose hash is not cleared, answered a body with this hash.
func hasHash(k *boardpb.Kept, hash [16]byte) bool {
	body, subject := state.SplitKeptHash(k.BodyHash)
	return bytes.Equal(body, hash[:]) || subject != nil && bytes.HasPrefix(hash[:], body)
}

// hasSubject tells whether a command has the operation and the keys of a kept hash. An old hash has neither, and so fits all.
func hasSubject(c *boardpb.Command, kept []byte) bool {
	_, own := state.SplitKeptHash(appendHashOf(nil, c, [16]byte{}))
	return kept == nil || bytes.Equal(kept, own)
}
