package refusal

import (
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestARefusalNamesTheLargestBoardOnlyToThoseWhoMaySeeIt(t *testing.T) {
	s := state.New()
	settings, schema, _ := s.Compile(state.DefaultSettings())
	s.CreateBoard("mine", "1", settings, schema)
	s.CreateBoard("secret", "2", settings, schema)
	x := s.BeginTxn("secret", &boardpb.Command{Actor: board.SystemActor()})
	x.PutEntry(&boardpb.Entry{Key: "plan", Value: make([]byte, 500_000)}, false)
	x.Commit()
	s.SetCluster(func(c *boardpb.ClusterRecord) {
		c.Credentials = []*boardpb.Credential{{Id: "all"}, {Id: "scoped", Boards: []string{"mine"}}}
	})
	view := s.Publish(nil)
	for _, field := range []string{boardpb.FieldMemoryBudget, boardpb.FieldDiskBudget} {
		answer := func(credential string, budget uint64) *boardpb.Result {
			step := board.Explain(&boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Field: field, Limit: budget})
			batch := &boardpb.Result{Results: []*boardpb.Result{{}, step}}
			return WithLargestBoard(batch, view, &boardpb.Actor{Credential: credential}, "mine").Results[1]
		}
		if got := answer("all", 1<<20); got.LargestBoard != "secret" || !strings.Contains(got.Hint, "stats -b secret --room") {
			t.Errorf("a token for all boards gets %v", got)
		}
		for _, got := range []*boardpb.Result{answer("scoped", 1<<20), answer("all", 1<<30)} {
			misleads := strings.Contains(got.Hint, "purge") || !strings.Contains(got.Hint, field+"=")
			if misleads || strings.Contains(got.String(), "secret") {
				t.Errorf("a hidden or small board gives %v", got)
			}
		}
	}
}
