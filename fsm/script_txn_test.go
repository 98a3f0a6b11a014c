package fsm

import boardpb "raftboard/fsm/pb"

// txn reads "? version KEY N", "? lease KEY:GEN", "? exists KEY", "? absent KEY" as
// guards, and operations, all separated by ";".
func (s *script) txn(c *call) *boardpb.Txn {
	out := &boardpb.Txn{}
	for _, toks := range c.parts {
		part := newCall(toks)
		if len(part.words) == 0 {
			continue // "txn" alone: no operations
		}
		if part.flag("?") {
			out.Guards = append(out.Guards, guard(part))
		} else {
			out.Ops = append(out.Ops, s.txnOperation(part))
		}
		if err := part.done(); err != nil {
			c.fail("%v", err)
		}
	}
	return out
}

// txnOperation reads one operation of a txn as it would be read by itself.
func (s *script) txnOperation(c *call) *boardpb.TxnOp {
	one, member := &boardpb.Command{}, &boardpb.TxnOp{}
	if s.operation(one, c); one.Op != nil {
		if arm := member.ProtoReflect().Descriptor().Fields().ByName(armOf(one).Name()); arm != nil {
			member.ProtoReflect().Set(arm, one.ProtoReflect().Get(armOf(one)))
		}
	}
	return member
}

func guard(c *call) *boardpb.Guard {
	switch c.word("guard") {
	case "version":
		return &boardpb.Guard{Test: &boardpb.Guard_Version{Version: &boardpb.VersionIs{Key: c.word("key"), Version: c.uint(c.word("version"))}}}
	case "lease":
		return &boardpb.Guard{Test: &boardpb.Guard_Lease{Lease: c.ref(c.word("lease"))}}
	case "exists":
		return &boardpb.Guard{Test: &boardpb.Guard_Exists{Exists: c.word("key")}}
	case "absent":
		return &boardpb.Guard{Test: &boardpb.Guard_Absent{Absent: c.word("key")}}
	}
	c.fail("no such guard")
	return &boardpb.Guard{}
}
