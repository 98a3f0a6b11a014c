//go:build long

package fsm

import (
	"bytes"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
)

// It measures the heap, so it must not run in parallel.
func TestALoadedSnapshotTakesNoMoreMemoryThanTheStateThatWroteIt(t *testing.T) {
	for _, shape := range stateShapes() {
		if built, loaded := heapsAroundLoading(t, shape, 40); loaded > built*12/10 {
			t.Errorf("%s: the state took %d bytes, and takes %d after loading", shape.name, built, loaded)
		}
	}
}

func TestASnapshotWithOneBitChangedIsRefused(t *testing.T) {
	t.Parallel()
	var image bytes.Buffer
	s := seedScripts(t, "s2.9_37_results_key")[0]
	if err := writeView(&image, s.main.View()); err != nil {
		t.Fatal(err)
	}
	whole := image.Bytes()
	if _, err := readState(bytes.NewReader(whole)); err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		broken := bytes.Clone(whole)
		broken[i] ^= 1 << (i % 8)
		if _, err := readState(bytes.NewReader(broken)); err == nil {
			t.Fatalf("a changed bit in byte %d of %d went unnoticed", i, len(whole))
		}
		if _, err := readState(bytes.NewReader(whole[:i])); err == nil {
			t.Fatalf("cut after %d of %d bytes, and unnoticed", i, len(whole))
		}
	}
	if _, err := readState(bytes.NewReader(append(bytes.Clone(whole), 0))); err != nil {
		t.Logf("bytes behind the checksum: %v", err)
	}
}

func TestOneCompletionUnblocksAsManyDependentsAsAnItemMayHave(t *testing.T) {
	t.Parallel()
	n := state.MaxDependents
	if RaceEnabled {
		n = 1000
	}
	r := newQueueRig(t)
	r.must("enqueue claims/setup 1")
	r.postMany(n, &boardpb.Item{Key: "claims/job-%d", Needs: []string{"claims/setup"}})
	if got := r.run("enqueue claims/more 1 needs=claims/setup"); (got.Code == boardpb.Code_CODE_TOO_LARGE) != (n == state.MaxDependents) {
		t.Errorf("one more than %d dependents: %v", n, got)
	}
	r.run("claim_next claims/*99 wait=1m key=first")
	r.finishNext("claims/*")
	progress, _ := board.ProgressOf(r.board(), "claims/job-*")
	if progress.Counts.Ready != uint64(n-1) || r.board().Lease("claims/job-99").Owner != "w1" {
		t.Errorf("after the completion: %v, and the waiting claim's item is %v", progress.Counts, r.board().Lease("claims/job-99"))
	}
}

func TestEndedLoopsGiveWayFromLevel2On(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	open := func() *boardpb.Command {
		return on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{}}})
	}
	var last string
	for range state.MaxLoops / 1000 {
		batch := make([]*boardpb.Command, 1000)
		for i := range batch {
			batch[i] = open()
		}
		last = r.fsm.Apply(r.entry(batch...)).(*Applied).Results[0].Loop
	}
	r.do(on("w1", last, 1, appendOf("facts/x", "1")))
	r.do(on("w1", last, 2, &boardpb.Command{Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{}}}))
	for i, step := range []struct {
		command *boardpb.Command
		want    boardpb.Code
	}{
		{open(), boardpb.Code_CODE_LIMIT_LOOPS},
		{levelOf(state.Level2), boardpb.Code_CODE_UNSPECIFIED},
		{open(), boardpb.Code_CODE_UNSPECIFIED},
		{open(), boardpb.Code_CODE_LIMIT_LOOPS}, // all the others live
		{on("w1", last, 1, appendOf("facts/x", "1")), boardpb.Code_CODE_NOT_FOUND},
	} {
		if got := r.do(step.command); got.Code != step.want {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}

func TestServingClaimsCostsTheItemsPlusTheGrants(t *testing.T) {
	t.Parallel()
	const items, waits = 4000, 1000
	alone := workOf(t, fanOut{items: items}, 0, items)
	for pattern, granted := range map[string]int{"claims/*": waits, "claims/*-%d": waits, "claims/other-%d*": 0} {
		work := workOf(t, fanOut{items, waits, pattern}, granted, items-granted)
		if most := alone + 5*items + 120*uint64(granted); work > most {
			t.Errorf("with %d claims of %s, the completion took %d units of work, and %d without; want at most %d", waits, pattern, work, alone, most)
		}
	}
}

func TestAFullTableRefusesWithAdviceThatWorks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		add    string // takes a number
		limit  int
		advice string
		follow []string // each takes freed
		freed  int
	}{
		"members": {`member_start{name:"m%d"}`, state.MaxMembers, "member end", []string{`member_end{name:"m%d"}`}, 0},
		"nodes":   {`node_put{node{id:"i%d" name:"n%[1]d"}}`, state.MaxNodes, "node add", []string{`node_drop{id:"i%d"}`, `node_drop{id:"i%d"}`}, 0},
		"boards":  {`board_create{name:"b%d"}`, state.MaxBoards - 1, "board delete", []string{`board_delete{name:"b%d"}`}, 0},
		"conflicts": {`phase_resolve{phase:"p" local:'{"k":%d}' version_read:0 version_seen:1 strategy:PHASE_STRATEGY_ESCALATE}`,
			state.MaxPhaseConflicts, "phase conflicts", []string{`phase_settle{conflict:"c-%d" keep_current:true}`}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTextRig(t, 2)
			r.definePhases("p")
			r.must(`phase_write{phase:"p" patch:'{"k":"first"}' version_read:0}`)
			for i := range c.limit {
				r.must(c.add, i)
			}
			if got := r.try(c.add, c.limit); got.Code == 0 || !strings.Contains(got.Hint, c.advice) {
				t.Fatalf("one too many: %v", got)
			}
			for _, command := range c.follow {
				r.must(command, c.freed)
			}
			r.must(c.add, c.limit)
		})
	}
}

func TestAClaimNamesAsManyResultsAsAnItemMayNeed(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	keys := r.postMany(state.MaxNeeds+1, &boardpb.Item{Key: "claims/part-%d"})
	if got := r.run("enqueue claims/sum 1 needs=%s", strings.Join(keys, ",")); got.Code != boardpb.Code_CODE_BAD_REQUEST {
		t.Errorf("one need too many: %v", got)
	}
	r.must("enqueue claims/sum 1 priority=0 needs=%s", strings.Join(keys[1:], ","))
	for range keys {
		r.finishNext("claims/*")
	}
	if got := r.must("claim_next claims/*"); len(got.Needs) != state.MaxNeeds || got.Needs[0].ResultRef != "results/w1/claims/part-1@1" {
		t.Errorf("%s came with %d needs", got.Key, len(got.Needs))
	}
	several := make([]string, state.MaxTxn)
	for i := range several {
		several[i] = r.must("enqueue claims/sum-%d 1 needs=%s", i, strings.Join(keys[1:], ",")).Key
	}
	got := r.must("claim %s", strings.Join(several, ","))
	if last := got.Results[state.MaxTxn-1]; len(got.Results[0].Needs) != state.MaxNeeds || len(last.Needs) > 0 || !last.ValueGone {
		t.Error("a claim of many such items must leave out what does not fit, and say so")
	}
}

func TestTheFileThatWasDeletedFirstIsForgottenFirst(t *testing.T) {
	t.Parallel()
	for level, forgotten := range map[uint32]uint64{1: 1, 2: 2} {
		r := newTextRig(t, level)
		r.set(func(s *boardpb.BoardSettings) { s.Files = &boardpb.FileSettings{AnyRate: true} })
		loop := r.must(`loop_open{}`).Loop
		file := func(op, name string) { r.must(`loop:%q file_%s{path:"%s/%s"}`, loop, op, state.FilesRoot, name) }
		file("create", "old")
		for range state.MaxDeletedFiles - 1 {
			file("create", "scratch")
			file("delete", "scratch")
		}
		file("delete", "old")
		file("create", "new")
		if b := r.board(); b.File(forgotten) != nil || b.File(3-forgotten) == nil {
			t.Errorf("level %d: file 1 is %v, file 2 is %v", level, b.File(1), b.File(2))
		}
	}
}

func TestTheHistoryOfPhasesDoesNotFillABoardForGood(t *testing.T) {
	t.Parallel()
	r := newTextRig(t, 1)
	r.set(func(s *boardpb.BoardSettings) { s.MaxBoardBytes = 60_000 })
	r.definePhases("a", "b")
	big := strings.Repeat("x", 3000)
	run := func(do func(string, ...any) *boardpb.Result, i int) *boardpb.Result {
		for _, id := range []string{"a", "b"} {
			v := r.board().Phase(id).Version
			do(`phase_write{phase:%q patch:'{"k":"%s"}' version_read:%d}`, id, big, v)
			do(`phase_resolve{phase:%q local:'{"k":1}' version_read:%d version_seen:%d strategy:PHASE_STRATEGY_ESCALATE}`, id, v, v+1)
		}
		return do(`execution_begin{id:"e%d" fresh_phases:true}`, i)
	}
	i := 0
	for ; run(r.try, i).Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES; i++ {
		if i == 20 {
			t.Fatal("the board does not fill up at level 1")
		}
	}
	r.do(levelOf(2))
	r.must(`execution_begin{id:"risen" fresh_phases:true}`)
	for ; i < 50; i++ {
		run(r.must, i)
		everyBoardReplays(t, r.fsm.View())
	}
	for execution, whole := range map[string]bool{"e20": false, "e48": true} {
		b := r.board().In(execution)
		if rows, _ := phase.List(b, nil, "", 0); (len(rows) == 2) != whole || (board.Reached(b) == nil) != whole {
			t.Errorf("%s: %d phases, %v", execution, len(rows), board.Reached(b))
		}
	}
}
