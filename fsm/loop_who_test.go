package fsm

import (
	"fmt"
	"testing"
	"time"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

// shortLoops opens and closes n loops under ten names, as single commands do.
func (r *queueRig) shortLoops(n int) {
	for ; n > 0; n -= 500 {
		var opens, closes []*boardpb.Command
		for i := range min(n, 500) {
			opens = append(opens, on(fmt.Sprint("script", i%10), "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}))
		}
		for i, opened := range r.fsm.Apply(r.entry(opens...)).(*Applied).Results {
			closes = append(closes, on(opens[i].Actor.Principal, "", 0, &boardpb.Command{Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{Loop: opened.Loop}}}))
		}
		r.fsm.Apply(r.entry(closes...))
	}
}

func TestWhoFoldsShortLoopsAndForgetsThemAfterAnHour(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(300, &boardpb.Item{Key: "claims/p%d"})
	for range 300 {
		r.finishNext("claims/*")
	}
	r.shortLoops(5000)
	r.now += 1000
	r.shortLoops(10)
	b, visited := r.board(), 0
	if b.LatestLoops(func(*boardpb.Loop) { visited++ }); visited != 11 {
		t.Errorf("it looks at %d loops for 11 names", visited)
	}
	if rows, total := insight.Who(b, 0, 0); total != 11 || rows[0].Status() != insight.Gone || rows[0].LastSeenWallMs != b.Wall() ||
		rows[10].Status() != insight.Idle {
		t.Errorf("got %d names, the first %+v", total, rows[0])
	}
	if n := testing.AllocsPerRun(1, func() { insight.Who(b, 0, 0) }); n > 100 {
		t.Errorf("it allocates %v times", n)
	}
	if rows, total := insight.Who(b, 0, b.Wall()+time.Hour.Milliseconds()); total != 1 || rows[0].Name != "w1" {
		t.Errorf("an hour later, got %d names", total)
	}
}
