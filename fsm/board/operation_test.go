package board

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestEveryOperationHasADescriptorWithARole(t *testing.T) {
	c := new(boardpb.Command).ProtoReflect()
	arms := c.Descriptor().Oneofs().ByName("op").Fields()
	for i := range arms.Len() {
		arm := arms.Get(i)
		switch op := descriptorOf(c.NewField(arm).Message().Interface()); {
		case op == nil:
			t.Errorf("%s: add its descriptor to the list in operation_list.go", arm.Name())
		case op.arm != arm:
			t.Errorf("%s: give it a message of its own", arm.Name())
		case op.role.allows == nil:
			t.Errorf("%s: set role in its descriptor", arm.Name())
		}
	}
}

// The server cannot ask a descriptor whether a call may have to wait for a job.
func TestTheOperationsThatMayRunAsAJobAreThoseThatNameOne(t *testing.T) {
	for _, op := range operations {
		c := new(boardpb.Command)
		o := c.ProtoReflect().Mutable(op.arm).Message().Interface()
		if named := op.jobName(o) != ""; c.MayRunAsJob() != named {
			t.Errorf("%s: its descriptor and Command.MayRunAsJob disagree", op.arm.Name())
		}
	}
}

// No operation that a txn takes today needs a role of its own, so the test gives one a role.
func TestATxnNeedsTheRoleOfEachMember(t *testing.T) {
	defer func(was role) { deleteOp.role = was }(deleteOp.role)
	deleteOp.role = operators
	c := &boardpb.Command{Actor: &boardpb.Actor{Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}},
		Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Set{}}, {Op: &boardpb.TxnOp_Delete{}}}}}}
	if r := Permit(c); r.GetCode() != boardpb.Code_CODE_FORBIDDEN || r.Field != "operator" {
		t.Errorf("a worker gets %v", r)
	}
	c.Actor.Roles[0] = boardpb.Role_ROLE_OPERATOR
	if r := Permit(c); r != nil {
		t.Errorf("an operator gets %v", r)
	}
}
