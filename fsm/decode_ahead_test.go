package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
)

// mixedLog is a log whose outcome depends on each command's check and hash: it has malformed commands, repeats, and other
// bodies under an identity that was used. The rig has applied it one entry at a time.
func mixedLog(t *testing.T) (*rig, []*raft.Log) {
	r := &rig{t: t, fsm: New(Options{})}
	var logs []*raft.Log
	apply := func(cs ...*boardpb.Command) []*boardpb.Result {
		logs = append(logs, r.entry(cs...))
		return r.fsm.Apply(logs[len(logs)-1]).(*Applied).Results
	}
	apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
	apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: MaxLevel}}})
	loop := apply(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}}))[0].Loop
	for i := range uint64(60) {
		value, key := fmt.Sprintf(`"%d%s"`, i, strings.Repeat("x", 1500)), fmt.Sprintf("claims/k%d", i)
		keyed := on("w1", "", 0, setOf(key, value, 0))
		keyed.IdempotencyKey = key
		got := apply(on("w1", loop, 3*i+1, appendOf("facts/a", value)), on("w1", loop, 3*i+1, appendOf("facts/a", value)),
			on("w1", loop, 3*i+1, appendOf("facts/a", "2")), on("w1", loop, 3*i+2, appendOf("facts/a", "{no JSON")),
			keyed, on("w1", loop, 3*i+3, claimOf(key, 60_000)), on("w1", "", 0, appendOf("facts/b", value)),
			&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
		if !got[1].Replayed || got[2].Code == 0 || got[3].Code == 0 || got[5].Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatalf("the log does not do what it is for: %v", got)
		}
		if i%7 == 0 {
			r.index++
			logs = append(logs, &raft.Log{Index: r.index, Term: 1, Type: raft.LogConfiguration, Data: []byte("members")})
			r.fsm.Apply(logs[len(logs)-1])
		}
	}
	return r, logs
}

func TestAReplayThatPreparesAheadReachesTheSameState(t *testing.T) {
	r, logs := mixedLog(t)
	f := New(Options{Unheard: func() bool { return true }})
	for batch := range slices.Chunk(logs, 8) {
		f.ApplyBatch(batch)
	}
	if len(f.ahead.entries) == 0 {
		t.Fatal("nothing was prepared ahead")
	}
	if got, want := f.View().Digest(), r.fsm.View().Digest(); got != want || f.Applied() != r.index {
		t.Errorf("digest %x at entry %d, want %x at %d", got, f.Applied(), want, r.index)
	}
}

func TestAReplayThatPreparesAheadStopsAtAnEntryThatItCannotRead(t *testing.T) {
	_, logs := mixedLog(t)
	logs[13].Data = logs[13].Data[:len(logs[13].Data)/2]
	var fatal []error
	f := New(Options{Unheard: func() bool { return true }, Fatal: func(err error) { fatal = append(fatal, err) }})
	for batch := range slices.Chunk(logs, 8) {
		f.ApplyBatch(batch)
	}
	if len(fatal) != 1 || !strings.Contains(fatal[0].Error(), "entry 14 (term 1) is no batch") || f.Applied() != 8 {
		t.Errorf("stopped with %v, and shows entry %d", fatal, f.Applied())
	}
}
