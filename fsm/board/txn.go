package board

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation txn. Its members decide its level, roles, surfaces and audit.
var txnOp = newOp(operation[*boardpb.Txn]{role: writers, flags: says, checkWith: checkTxn, recall: recallTxn,
	keys: func(o *boardpb.Txn) []string {
		keys := guardKeys(o)
		for _, member := range o.Ops {
			op, o := operationOf(member.GetOp())
			keys = append(keys, op.keys(o)...)
		}
		return keys
	},
	reach: func(o *boardpb.Txn) Reach {
		want := Reach{Keys: guardKeys(o)}
		for _, member := range o.Ops {
			op, o := operationOf(member.GetOp())
			one := op.reach(o)
			want.Keys, want.Whole = append(want.Keys, one.Keys...), want.Whole || one.Whole
		}
		return want
	}})

// Txn runs several operations on one board, all or nothing, at one rev (SPEC KV-9). Each
// operation is checked against what the ones before it left. Those that are not of keys and
// leases are more's, which answers nil for what is not its own.
func Txn(x *state.Txn, o *boardpb.Txn, more func(x *state.Txn, op *boardpb.TxnOp) *boardpb.Result) *boardpb.Result {
	for i, g := range o.Guards {
		if r := holdsGuard(x, g); r != nil {
			n := uint32(i)
			r.FailedGuard = &n
			return r
		}
	}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	values := 0
	var doubtful *boardpb.Result // the first refusal that the lease of a later operation may have to replace
	for i, op := range o.Ops {
		r := more(x, op)
		if r == nil {
			member, o := operationOf(op.GetOp())
			r = member.apply(x, o)
		}
		if r.Outcome != boardpb.Outcome_OUTCOME_OK {
			n := uint32(i)
			r.FailedOp = &n
			if mayBeForPlaceholder(x.Command(), op, r) {
				doubtful = cmp.Or(doubtful, r)
				continue
			}
			return r
		}
		// Up to 64 claims with their values would not fit into one answer.
		r.Previous = nil
		values = spare(r, values)
		out.Results = append(out.Results, r)
	}
	return cmp.Or(doubtful, out)
}

// isLongAppend tells whether a txn exceeds state.MaxTxn in the one way that level 5 allows: with appends to a single key.
// Their versions follow each other, so the kept answer need not grow.
func isLongAppend(o *boardpb.Txn) bool {
	const most = 256
	return len(o.GetOps()) > state.MaxTxn && len(o.Ops) <= most && len(o.Guards) <= state.MaxTxn && o.Ops[0].GetAppend().GetKey() != "" &&
		!slices.ContainsFunc(o.Ops, func(op *boardpb.TxnOp) bool { return op.GetAppend().GetKey() != o.Ops[0].GetAppend().Key })
}

// Alone is an operation of a txn on the transcript or on files as a command of its own, of the same
// caller; nil for any other operation.
func Alone(c *boardpb.Command, op *boardpb.TxnOp) *boardpb.Command {
	member, o := operationOf(op.GetOp())
	if !member.has(runsAlone) {
		return nil
	}
	one := &boardpb.Command{Board: c.Board, Actor: c.Actor, Loop: c.Loop, Seq: c.Seq, Floor: c.Floor, IdempotencyKey: c.IdempotencyKey, CallId: c.CallId}
	one.ProtoReflect().Set(member.arm, protoreflect.ValueOfMessage(o.(proto.Message).ProtoReflect()))
	return one
}

// Answered is the command that an answer speaks of: where a txn was refused for an operation that
// can be alone, that one.
func Answered(c *boardpb.Command, r *boardpb.Result) *boardpb.Command {
	if r.FailedOp != nil && c.GetTxn() != nil {
		if one := Alone(c, c.GetTxn().GetOps()[*r.FailedOp]); one != nil {
			return one
		}
	}
	return c
}

// Apply runs one operation that may also stand in a txn.
func Apply(x *state.Txn, op any) *boardpb.Result { return descriptorOf(op).apply(x, op) }

// holdsGuard answers nil if the guard holds, else what is there.
func holdsGuard(x *state.Txn, g *boardpb.Guard) *boardpb.Result {
	key, _ := guardKey(g)
	if _, r := spaceOf(x, key); r != nil {
		return r
	}
	cur := x.Entry(key)
	var wanted uint64
	var field string
	switch t := g.Test.(type) {
	case *boardpb.Guard_Lease:
		if _, r := leasedSpace(x, key); r != nil {
			return r
		}
		_, r := fence(x, key, t.Lease.Generation)
		return r
	case *boardpb.Guard_Version:
		if cur.GetVersion() == t.Version.Version {
			return nil
		}
		wanted = t.Version.Version
	case *boardpb.Guard_Exists:
		if live(cur) {
			return nil
		}
		field = fieldExists
	case *boardpb.Guard_Absent:
		if !live(cur) {
			return nil
		}
		field = fieldAbsent
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: key, YourVersion: wanted}
	describe(x, r, cur)
	if field != "" {
		r.Field = field
	}
	return r
}

func guardKeys(o *boardpb.Txn) (keys []string) {
	for _, g := range o.Guards {
		key, _ := guardKey(g)
		keys = append(keys, key)
	}
	return keys
}

func claimsInTxn(c *boardpb.Command) bool {
	return slices.ContainsFunc(c.GetTxn().GetOps(), func(op *boardpb.TxnOp) bool { return op.GetClaim() != nil })
}
