package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/node/nodetest"
)

// proposeText proposes a command in protobuf's text format.
func proposeText(t *testing.T, n *node.Node, format string, args ...any) *boardpb.Result {
	t.Helper()
	c := new(boardpb.Command)
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), c); err != nil {
		t.Fatal(err)
	}
	c.Actor = &boardpb.Actor{Principal: "op", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_WORKER}}
	return mustPropose(t, n, c)
}

func TestAnIdleClusterTicksOnlyWhenARecordExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		first := scrubbable(c)
		proposeText(t, first.Node, `board_create {name: "b" settings {namespaces {pattern: "notes/*" mode: MODE_APPEND keep_ms: 120000}}}`)
		proposeText(t, first.Node, `board: "b" append {key: "notes/a" value: "1"}`)
		c.Crash(first.Index)
		time.Sleep(30 * time.Second)
		leader := c.WaitLeader().Node
		before := leader.View().Applied()
		time.Sleep(89 * time.Second)
		if v := leader.View(); v.Board("b").Key("notes/a") == nil || v.Applied() > before {
			t.Fatalf("before its age, the record is gone, or there were %d entries", v.Applied()-before)
		}
		time.Sleep(3 * time.Second)
		if leader.View().Board("b").Key("notes/a") != nil {
			t.Error("the record has outlived its age")
		}
		time.Sleep(time.Minute)
		if entries := leader.View().Applied() - before; entries != 1 {
			t.Errorf("expiry took %d entries", entries)
		}
	})
}
