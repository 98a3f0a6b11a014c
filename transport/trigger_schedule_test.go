package transport_test

import (
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

func TestEachLeaderPostsTheNextDueTimeAndNoClientCan(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 3})
		send := func(cmd *boardpb.Command) *boardpb.Result {
			cmd.Board = "default"
			return openSession(t, as(t, c, "lead", c.Leader())).apply(1, cmd)
		}
		add := &boardpb.TriggerAdd{Name: "poll", Post: "claims/poll-", Schedule: &boardpb.Schedule{Cron: "* * * * *"}}
		if r := send(&boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: add}}); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(r)
		}
		if r := send(&boardpb.Command{Op: &boardpb.Command_ScheduleDue{ScheduleDue: &boardpb.ScheduleDue{Name: "poll"}}}); r.GetCode() == 0 {
			t.Errorf("a client brought a due time: %v", r)
		}
		for range 3 {
			due := time.Now().Truncate(time.Minute).Add(time.Minute)
			old := c.Leader()
			c.Kill(old)
			c.Leader(old)
			c.Restart(old)
			time.Sleep(time.Until(due) + time.Second)
			cancel := &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: "claims/poll-" + due.UTC().Format("2006-01-02T15-04-05Z")}}
			if r := send(&boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: cancel}}); r.GetTally().GetChanged() != 1 {
				t.Fatalf("%s was not waiting: %v", cancel.Items.Pattern, r)
			}
		}
	})
}
