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
			t.Errorf("%s: add its descriptor to the list in operations.go", arm.Name())
		case op.arm != arm:
			t.Errorf("%s: give it a message of its own", arm.Name())
		case op.role.allows == nil:
			t.Errorf("%s: set role in its descriptor", arm.Name())
		}
	}
}
