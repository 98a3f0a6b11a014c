package watch

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

func TestAnEventLosesItsValueWhenThatIsErased(t *testing.T) {
	machine := fsm.New(fsm.Options{})
	apply := func(c *boardpb.Command) {
		t.Helper()
		data, err := proto.Marshal(&boardpb.Batch{Format: fsm.Format, Stamp: &boardpb.Stamp{Term: 1}, Commands: []*boardpb.Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		if r := machine.Apply(&raft.Log{Index: machine.Applied() + 1, Term: 1, Data: data}).(*fsm.Applied).Results[0]; r.Code != 0 {
			t.Fatal(r)
		}
	}
	operate := func(op string) {
		t.Helper()
		c := new(boardpb.Command)
		if err := prototext.Unmarshal([]byte(`board: "default" actor {principal: "op" roles: ROLE_OPERATOR} `+op), c); err != nil {
			t.Fatal(err)
		}
		apply(c)
	}
	apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: fsm.MaxLevel}}})
	operate(`append {key: "facts/a" value: '"secret"'}`)
	cache, event := new(eventCache), &boardpb.Event{Kind: boardpb.Kind_KIND_APPEND, Key: "facts/a", Version: 1, Rev: 1}
	const withValues = true
	send := func() *encodedEvent {
		return cache.of(event, machine.View().Board("default").Key("facts/a"), withValues, nil)
	}
	before := send()
	operate(`erase {targets: "facts/a@1"}`)
	if after := send().event(); before.event().Entry == nil || after.Entry != nil || !after.ValueGone {
		t.Errorf("a watcher got %v, and now gets %v", before.event(), after)
	}
}
