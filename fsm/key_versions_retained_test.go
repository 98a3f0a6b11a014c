package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// newItemRig has a board with the given settings at a feature level.
func newItemRig(t testing.TB, level uint32, settings string) *queueRig {
	r := &queueRig{rig: newRig(t)}
	r.do(levelOf(level))
	r.loop = r.open("w1", "n")
	r.must("board.set default claims/* leased %s ; results/*/** owned ; facts/* append", settings)
	return r
}

// jsonOf is a JSON string of about n bytes that starts with a name.
func jsonOf(name string, n int) string { return `"` + name + strings.Repeat(".", n) + `"` }

func (r *queueRig) compact() { r.must("board.compact default %d", r.board().Rev()+1) }

func (r *queueRig) refuses(code boardpb.Code, format string, args ...any) *boardpb.Result {
	r.t.Helper()
	got := r.run(format, args...)
	if got.Code != code {
		r.t.Fatalf("%s: %v, want %v", fmt.Sprintf(format, args...), got, code)
	}
	return got
}

// fill appends until the board refuses even a small item.
func (r *queueRig) fill() {
	for _, size := range []int{1000, 1} {
		for r.run("append facts/filler %s", jsonOf("", size)).Outcome == boardpb.Outcome_OUTCOME_OK {
			continue
		}
	}
}

// valueAt reads a version as clients read an input: through the history. It is "" if the version is gone.
func (r *queueRig) valueAt(key string, version uint64) string {
	entries, _, _, _ := board.History(r.board(), key, 1, version+1)
	if len(entries) == 0 || entries[0].Version != version {
		return ""
	}
	return string(entries[0].Value)
}

func (r *queueRig) wantValue(key string, version uint64, want string) {
	r.t.Helper()
	if got := r.valueAt(key, version); got != want {
		r.t.Errorf("%s@%d is %.40q, want %.40q", key, version, got, want)
	}
	everyBoardReplays(r.t, r.fsm.View())
}

func TestAnInputOutlivesEveryWayOfMakingRoom(t *testing.T) {
	ways := map[string]struct {
		settings string
		makeRoom func(*queueRig)
	}{
		"a full board":     {"max_board=20000", (*queueRig).fill},
		"a compaction":     {"", (*queueRig).compact},
		"history_versions": {"history=1", func(*queueRig) {}},
	}
	for name, way := range ways {
		for posted := uint32(1); posted <= state.Level3; posted++ {
			t.Run(fmt.Sprintf("%s, posted at level %d", name, posted), func(t *testing.T) {
				r := newItemRig(t, posted, way.settings)
				r.must("set claims/a %s", jsonOf("input", 1000))
				r.must("claim claims/a")
				r.do(levelOf(state.Level3))
				for range 3 {
					r.must("set claims/a %s gen=1 if=*", jsonOf("checkpoint", 1000))
				}
				r.must("fail claims/a gen=1")
				r.twin = r.restored()
				way.makeRoom(r)
				r.wantValue("claims/a", r.must("claim claims/a").PostedVersion, jsonOf("input", 1000))
				r.wantValue("claims/a", 3, "")
				r.must("complete claims/a gen=2 result=7")
				way.makeRoom(r)
				r.wantValue("claims/a", 1, jsonOf("input", 1000))
				if got := r.must("enqueue skip claims/a 2").Tally; got.Different != 1 || got.Restored != 0 {
					t.Errorf("another value under the key: %v", got)
				}
				r.must("purge claims/* done")
				r.wantValue("claims/a", 1, "")
			})
		}
	}
}

func TestAFullBoardRefusesACheckpointThatWouldPushOutTheInput(t *testing.T) {
	r := newItemRig(t, state.Level3, "max_board=20000")
	r.must("enqueue claims/a %s", jsonOf("input", 1000))
	r.must("claim claims/a")
	r.must("set results/w1/part %s for=claims/a:1", jsonOf("", 1000))
	r.fill()
	r.refuses(boardpb.Code_CODE_LIMIT_BOARD_BYTES, "set claims/a %s gen=1 if=*", jsonOf("", 900))
	r.refuses(boardpb.Code_CODE_LIMIT_BOARD_BYTES, "set results/w1/part %s if=*", jsonOf("", 900))
	r.must("set results/w1/part %s for=claims/a:1 if=*", jsonOf("", 900))
	r.must("complete claims/a gen=1 result=%s", jsonOf("", 900))
	r.wantValue("claims/a", 1, jsonOf("input", 1000))
}

func TestResultsUnderOneKeyStayUntilTheirItemsGo(t *testing.T) {
	r := newItemRig(t, state.Level3, "history=2")
	empty := r.board().Head().LiveBytes
	for i, key := range r.postMany(10, &boardpb.Item{Key: "claims/%d"}) {
		r.must("complete %s gen=%d result=%d to=results/w1/last", key, r.must("claim %s", key).Generation, i)
	}
	r.compact()
	r.must("board.fork default copy")
	for _, name := range []string{"default", "copy"} {
		items, _, _ := board.Results(r.fsm.View().Board(name), "claims/*", 0, "")
		for i, item := range items {
			if string(item.Result.GetValue()) != fmt.Sprint(i) || len(items) != 10 {
				t.Errorf("%s of %d items on %s has the result %v", item.Lease.Key, len(items), name, item.Result)
			}
		}
	}
	r.must("purge claims/9 done") // the history has only its result
	r.wantValue("results/w1/last", 1, "0")
	r.must("purge claims/* done")
	r.wantValue("results/w1/last", 1, "")
	r.must("purge results/** done")
	if got := r.board().Head().LiveBytes; got != empty {
		t.Errorf("%d bytes are left, want %d", got, empty)
	}
}

func TestPartialWorkStaysUntilItsItemIsDone(t *testing.T) {
	r := newItemRig(t, state.Level3, "history=1")
	r.must("enqueue claims/a 1 ; claims/b 1")
	r.must("claim claims/a,claims/b")
	r.must("set results/w1/scratch 11 for=claims/a:1")
	r.must("fail claims/a gen=1")
	r.must("set results/w1/scratch 22 for=claims/b:1 if=*")
	r.must("complete claims/b gen=1")
	if got := r.must("purge results/** done").Tally; got.PurgedResults > 0 {
		t.Errorf("the purge took the partial work of an unfinished item: %v", got)
	}
	r.must("purge claims/* done")
	r.wantValue("results/w1/scratch", 1, "11")
	r.must("complete claims/a gen=%d", r.must("claim claims/a").Generation)
	r.wantValue("results/w1/scratch", 1, "")
}

func TestTheResultOfAPrerequisiteCannotBeDeletedWhileItIsNeeded(t *testing.T) {
	r := newItemRig(t, state.Level3, "history=1")
	r.must("enqueue claims/a 1 ; claims/b 1 needs=claims/a")
	r.must("claim claims/a")
	r.must("complete claims/a gen=1 result=11 to=results/w1/out")
	r.must("set results/w1/out 22 if=*")
	if got := r.refuses(boardpb.Code_CODE_WRONG_STATE, "delete results/w1/out"); !strings.Contains(got.Message, "claims/b") {
		t.Errorf("the refusal does not name the dependent: %v", got)
	}
	r.wantValue("results/w1/out", 1, "11")
	r.finishNext("claims/*")
	r.must("delete results/w1/out")
	r.wantValue("results/w1/out", 1, "")
}

func TestPostingARowAgainRestoresAnInputThatAnOlderLevelLost(t *testing.T) {
	for level := uint32(1); level <= state.Level2; level++ {
		r := newItemRig(t, level, "")
		r.must("set claims/a 11")
		r.must("claim claims/a")
		r.must("complete claims/a gen=1 result=22")
		r.compact()
		r.wantValue("claims/a", 1, "")
		r.do(levelOf(state.Level3))
		r.refuses(boardpb.Code_CODE_COMPACTED, "reopen claims/a")
		if rows, _ := board.Why(r.board(), "claims/a"); !slices.ContainsFunc(rows, func(row board.WhyRow) bool { return row.What == "input" }) {
			t.Errorf("level %d: why does not say that the input is gone: %v", level, rows)
		}
		for range 2 {
			if got := r.must("enqueue skip claims/a 11 key=again").Tally; got.Restored != 1 || got.Existing != 1 || got.Posted+got.Different != 0 {
				t.Errorf("level %d: %v", level, got)
			}
		}
		r.wantValue("claims/a", 2, "22")
		r.must("reopen claims/a")
		r.wantValue("claims/a", r.must("claim claims/a").PostedVersion, "11")
	}
}

func TestAForkOfThePastIsRefusedIfAnItemOfThenHasLostItsInput(t *testing.T) {
	r := newItemRig(t, state.Level3, "history=2")
	r.must("enqueue claims/a 11")
	r.must("claim claims/a")
	r.must("set claims/a 22 gen=1 if=*")
	r.must("set claims/a 33 gen=1 if=*")
	rev := r.must("fail claims/a gen=1").Rev
	r.must("append facts/later 1")
	r.must("board.fork default before at=%d", rev)
	if got := r.fsm.View().Board("before").EntryAt("claims/a", 1); string(got.GetValue()) != "11" {
		t.Errorf("the fork has the input %v", got)
	}
	r.must("delete claims/a")
	r.refuses(boardpb.Code_CODE_COMPACTED, "board.fork default after at=%d", rev)
	everyBoardReplays(t, r.fsm.View())
}

func TestASparedVersionKeepsItsInvalidation(t *testing.T) {
	r := newItemRig(t, state.Level3, "history=1 max_board=20000")
	r.must("enqueue claims/a 11 ; claims/b 11")
	r.must("invalidate claims/a@1")
	r.must("claim claims/a,claims/b")
	r.must("complete claims/a gen=1 result=22")
	r.must("complete claims/b gen=1 result=22")
	r.must("invalidate claims/b@1")
	r.twin = r.restored()
	r.fill()
	if got := r.board().Invalidations(); got != 2 {
		t.Errorf("%d invalidations are left, want 2", got)
	}
}

func TestANewItemHasNoPast(t *testing.T) {
	for _, deletedAt := range []uint32{state.Level2, state.Level3} {
		r := newItemRig(t, deletedAt, "")
		r.must("enqueue claims/a 1")
		r.must("claim claims/a")
		r.must("set results/w1/part 1 for=claims/a:1")
		r.must("fail claims/a gen=1 reason=old")
		r.must("delete claims/a")
		r.do(levelOf(state.Level3))
		r.must("claim claims/byname")
		r.must("fail claims/byname gen=1 retry=1h")
		r.must("enqueue claims/a 2 ; claims/byname 2")
		r.run("set results/w1/part 2 for=claims/a:1 if=*") // the old attempt is late
		for range 2 {
			if got := r.must("claim_next claims/*"); got.Attempts != 1 || len(got.Previous) > 0 {
				t.Errorf("deleted at level %d: %v", deletedAt, got)
			}
		}
	}
}

func TestMakingRoomCostsTheSameHoweverManyInputsAreKept(t *testing.T) {
	work := func(items int) uint64 {
		r := newItemRig(t, state.Level3, "lease_states=1")
		for _, key := range r.postMany(items, &boardpb.Item{Key: "claims/%d"}) {
			r.must("complete %s gen=%d result=1", key, r.must("claim %s", key).Generation)
		}
		r.must("set results/w1/a %s", jsonOf("", 3000))
		r.must("set results/w1/a 1 if=*")
		r.must("board.set default claims/* leased lease_states=1 max_board=%d ; results/*/** owned ; facts/* append", r.board().Head().LiveBytes)
		before := machineOf(r.fsm).state.Work()
		r.refuses(boardpb.Code_CODE_LIMIT_BOARD_BYTES, "append facts/a %s", jsonOf("", 5000))
		r.must("append facts/a %s", jsonOf("", 2000)) // the only room is behind all the inputs
		return machineOf(r.fsm).state.Work() - before
	}
	if few, many := work(20), work(2*state.CompactPerWrite); many > few+few/10 {
		t.Errorf("%d units of work behind few inputs, and %d behind many", few, many)
	}
}
