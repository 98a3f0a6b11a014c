package transport_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestAFollowerMarksTheGrantsThatItPassesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		c.WaitReady()
		follower, loop := wirepb.NewBoardClient(c.Conn("ann", c.Follower())), ""
		do := func(text string) *boardpb.Result {
			cmd := &boardpb.Command{}
			if err := prototext.Unmarshal(fmt.Appendf(nil, `board: "default" loop: %q %s`, loop, text), cmd); err != nil {
				t.Error(err)
			}
			answer, err := follower.Apply(clustertest.As(t.Context(), "ann"), &wirepb.ApplyRequest{Command: cmd})
			if answer.GetResult().GetOutcome() != boardpb.Outcome_OUTCOME_OK {
				t.Errorf("%s: %v, %v", text, answer, err)
			}
			return answer.GetResult()
		}
		loop = do(`loop_open {}`).Loop
		do(`append {key: "findings/a" value: "1"}`)
		do(`enqueue {items {key: "claims/a" value: "1" cites: "findings/a@1"}}`)
		do(`trigger_add {name: "verify" on: "findings/*" post: "claims/v-"}`)
		do(`invalidate {ref: "findings/a@1"}`)
		do(`edit_items {items {pattern: "claims/a"} accept: true}`)
		const claim = `idempotency_key: "first" claim_next {pattern: "claims/*"}`
		grants, waited := map[string]*boardpb.Result{"at once": do(claim), "repeated": do(claim)}, make(chan *boardpb.Result)
		go func() { waited <- do(`idempotency_key: "second" claim_next {pattern: "claims/*" wait_ms: 30000}`) }()
		time.Sleep(time.Second)
		do(`append {key: "findings/b" value: "2" cites: "findings/a@1"}`)
		grants["after a wait"] = <-waited
		for how, r := range grants {
			if marks := r.GetInputNotes().GetMarks(); len(marks) != 1 || fmt.Sprint(marks[0].RestsOn) != "[kv:findings/a@1]" || r.NeedsMarks {
				t.Errorf("%s: %v", how, r)
			}
		}
	})
}
