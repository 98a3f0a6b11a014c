package toolset_test

import (
	"fmt"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAYesOrNoToAQuestionIsStoredAsTrueOrFalse(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		board := ann.Client.Board("")
		ann.post("claims/parent", `"x"`)
		loop := must(board.OpenLoop(t.Context(), client.LoopOptions{}))
		parent, _, err := loop.Claim(t.Context(), "claims/parent", client.ClaimOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for i, c := range []struct{ assignee, content, want string }{
			{"bob", "No.", "false"}, {"bob", "yes", "true"}, {"bob", "only half", `"only half"`}, {"", "no", `"no"`},
		} {
			key := fmt.Sprint("claims/q", i)
			item := &boardpb.Item{Key: key, Value: []byte(`"Pay?"`), Assignee: c.assignee, Question: c.assignee != ""}
			must(board.Enqueue(parent.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{item}, Children: true}))
			held := bob.call("ok", aLease, `bb_claim {"key":%q}`, key)
			bob.call("ok", `completed`, `bb_finish {"lease":%q,"action":"complete","content":%q}`, held, c.content)
			if got, _, err := board.Get(t.Context(), key, client.ReadOptions{}); string(got.GetEntry().GetValue()) != c.want {
				t.Errorf("%q became %s, %v", c.content, got.GetEntry().GetValue(), err)
			}
		}
	})
}
