package watch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestACommitWakesOnlyTheReadersOfItsRun(t *testing.T) {
	machine, loop := fsm.New(fsm.Options{}), ""
	apply := func(text string) *boardpb.Result {
		c := new(boardpb.Command)
		err := prototext.Unmarshal([]byte(text), c)
		data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: 1}, Commands: []*boardpb.Command{c}})
		got := machine.Apply(&raft.Log{Index: machine.View().Applied() + 1, Term: 1, Data: data}).(*fsm.Applied).Results[0]
		if err != nil || got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatalf("%s: %v, %v", text, got, err)
		}
		return got
	}
	write := func(op string) *boardpb.Result {
		return apply(fmt.Sprintf(`board: "default" actor {principal: "w" roles: ROLE_OPERATOR} loop: %q %s`, loop, op))
	}
	apply(`actor {principal: "system" roles: ROLE_OPERATOR} level {level: 7}`)
	loop = write(`loop_open {}`).Loop
	write(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/b" value: "1"}}`)
	write(`claim {key: "claims/a"}`)
	write(`emit {key: "claims/a" generation: 1 pieces {value: "1"}}`)

	hub, readers := new(Hub), map[string]<-chan struct{}{}
	for _, key := range []string{"a", "b", "child"} {
		for name, children := range map[string]bool{key: false, key + "+": true} {
			moved, leave := hub.ListenToRun("default", "claims/"+key, children, machine.View())
			readers[name] = moved
			defer leave()
		}
	}
	for _, step := range []struct{ op, want string }{
		{`append {key: "facts/x" value: "1"}`, "[]"},
		{`emit {key: "claims/a" generation: 1 pieces {value: "2"}}`, "[a a+]"},
		{`claim {key: "claims/b"}`, "[b b+]"},
		{`enqueue {items {key: "claims/child" value: "1"} children: true fence {key: "claims/a" generation: 1}}`, "[a+ child child+]"},
		{`claim {key: "claims/child"}`, "[a+ child child+]"},
		{`enqueue {items {key: "claims/deep" value: "1"} children: true fence {key: "claims/child" generation: 1}}`, "[a+ child+]"},
		{`claim {key: "claims/deep"}`, "[a+ child+]"},
		{`report {attempts {key: "claims/deep" generation: 1 progress: "half"}}`, "[a+ child+]"},
	} {
		write(step.op)
		hub.followers.ringMoved(machine.View())
		var woken []string
		for name, moved := range readers {
			select {
			case <-moved:
				woken = append(woken, name)
			default:
			}
		}
		if slices.Sort(woken); fmt.Sprint(woken) != step.want {
			t.Errorf("%s wakes %v, want %s", step.op, woken, step.want)
		}
	}
}
