package watch

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

func TestOnlyWatchersOfTheBoardThatMovedAreWoken(t *testing.T) {
	machine, index := fsm.New(fsm.Options{}), uint64(0)
	operator := &boardpb.Actor{Principal: "op", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_WORKER}}
	apply := func(c *boardpb.Command) {
		t.Helper()
		index++
		c.Actor = operator
		data, err := proto.Marshal(&boardpb.Batch{Format: fsm.Format, Stamp: &boardpb.Stamp{Term: 1}, Commands: []*boardpb.Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		done := machine.Apply(&raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data}).(*fsm.Applied)
		if r := done.Results[0]; r.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(r)
		}
	}
	for _, name := range []string{"a", "b"} {
		apply(&boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: name}}})
	}
	var b bells
	bells := map[string]*bell{}
	for _, name := range []string{"a", "a", "b", "none"} {
		bells[name] = b.enter(name, machine.View())
	}
	look := func() {
		for _, bell := range b.collectMoved(machine.View()) {
			bell.ring()
		}
	}
	a, other, none := bells["a"].changed(), bells["b"].changed(), bells["none"].changed()
	woken := func(c <-chan struct{}) bool {
		select {
		case <-c:
			return true
		default:
			return false
		}
	}
	look()
	if woken(a) || woken(other) || woken(none) {
		t.Error("somebody was woken, and nothing had changed")
	}
	apply(&boardpb.Command{Board: "a", Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/x", Value: []byte("1")}}})
	look()
	if !woken(a) || woken(other) || woken(none) || woken(bells["a"].changed()) {
		t.Error("a write to a wakes who watched a until then, and nobody else")
	}
	apply(&boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "b"}}})
	look()
	if !woken(other) {
		t.Error("who watches a board hears of its end")
	}
	for _, name := range []string{"a", "a", "b", "none"} {
		b.leave(name, bells[name])
	}
	if len(b.boards) != 0 {
		t.Errorf("%d boards are remembered that nobody watches", len(b.boards))
	}
}
