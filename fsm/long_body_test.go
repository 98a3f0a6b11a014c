package fsm

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestALongCommandRunsOnceBeforeAcrossAndAfterTheRiseToLevel6(t *testing.T) {
	t.Parallel()
	for _, levels := range [][2]uint32{{state.Level5, state.Level5}, {state.Level5, state.Level6}, {state.Level6, state.Level6}} {
		r := &rig{t: t, fsm: New(Options{})}
		apply := func(c *boardpb.Command) *boardpb.Result { return r.fsm.Apply(r.entry(c)).(*Applied).Results[0] }
		rise := func(level uint32) {
			apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: level}}})
		}
		send := func(middle string) *boardpb.Result {
			half := strings.Repeat("x", 4000)
			c := on("w1", "", 0, appendOf("facts/a", `"`+half+middle+half+`"`))
			c.IdempotencyKey = "once"
			return apply(c)
		}
		apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
		rise(levels[0])
		send("ab")
		rise(levels[1])
		if again := send("ab"); !again.Replayed || again.Version != 1 {
			t.Errorf("levels %v: the repeat got %v", levels, again)
		}
		for _, middle := range []string{"ba", "ac", "abx"} {
			if other := send(middle); other.Code != boardpb.Code_CODE_REQUEST_ID_REUSED {
				t.Errorf("levels %v: a body with %q got %v", levels, middle, other)
			}
		}
	}
}
