package fsm

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// budgetRig is a cluster at feature level 3 with a memory budget.
type budgetRig struct{ textRig }

func newBudgetRig(t *testing.T, budget uint64) budgetRig {
	r := budgetRig{newTextRig(t, state.Level3)}
	r.must(`cluster_set {memory_budget_bytes: %d}`, budget)
	return r
}

func (r budgetRig) used() uint64 { return r.fsm.View().MemoryUsed() }

func (r budgetRig) budget() state.Budget { return state.BudgetOf(r.fsm.View().Cluster()) }

func textOf(size int) string { return `"` + strings.Repeat("x", size-2) + `"` }

// post tries to post items of a size, numbered from first on.
func (r budgetRig) post(first, count, size int) *boardpb.Result {
	o := &boardpb.Enqueue{}
	for i := range count {
		o.Items = append(o.Items, &boardpb.Item{Key: fmt.Sprint("claims/gsm8k/test/", first+i), Value: []byte(textOf(size))})
	}
	return r.do(&boardpb.Command{Board: "default", Actor: everyRole(), Op: &boardpb.Command_Enqueue{Enqueue: o}})
}

// fillUp posts until the budget refuses, and returns how many items it took.
func (r budgetRig) fillUp(size int) (posted int) {
	for _, count := range []int{50, 1} {
		got := r.post(posted, count, size)
		for ; got.Outcome == boardpb.Outcome_OUTCOME_OK; got = r.post(posted, count, size) {
			posted += count
		}
		r.wantOverBudget(got)
	}
	return posted
}

// wantOverBudget expects a refusal by the disk budget if the rig has a tight one, and otherwise by the memory budget.
func (r budgetRig) wantOverBudget(got *boardpb.Result) {
	r.t.Helper()
	field := boardpb.FieldMemoryBudget
	if disk := r.diskBudget().Bytes; disk > 0 && disk < roomyBudget {
		field = boardpb.FieldDiskBudget
	}
	if got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES || got.Field != field || !strings.Contains(got.Hint, field+"=") {
		r.t.Fatalf("want a refusal by the %s, got %.400v", field, got)
	}
}

// workOff completes every ready item with a result under a key of its own.
func (r budgetRig) workOff(resultSize int) (done int) {
	r.t.Helper()
	loop := r.must(`loop_open {}`).Loop
	for ; ; done++ {
		got := r.try(`loop: %q claim_next {pattern: "claims/**"}`, loop)
		if got.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT {
			return done
		}
		r.must(`loop: %q complete {key: %q generation: %d result: %q results_key: "results/%s/%d"}`,
			loop, got.Key, got.Generation, textOf(resultSize), everyRole().Principal, done)
	}
}

// wantSameAfterRestart checks that a node which loads a snapshot counts as the one that applied the log.
func (r budgetRig) wantSameAfterRestart() {
	r.t.Helper()
	live, loaded := r.fsm.View(), r.restored().View()
	if live.MemoryUsed() != loaded.MemoryUsed() || live.DiskUsed() != loaded.DiskUsed() {
		r.t.Fatalf("the state counts %d bytes of memory and %d of disk, and its snapshot %d and %d",
			live.MemoryUsed(), live.DiskUsed(), loaded.MemoryUsed(), loaded.DiskUsed())
	}
}

func TestAtTheBudgetNewWorkIsRefusedWhileFinishingAndPurgingGoOn(t *testing.T) {
	for _, size := range []int{8, 1000} {
		r := newBudgetRig(t, 4<<20)
		r.must(`board_create {name: "other"}`)
		posted := r.fillUp(size)
		if r.used() > 4<<20 || r.used() < 4<<20-8<<10 {
			t.Fatalf("the refusal came at %d bytes", r.used())
		}
		onOther := r.command(`append {key: "facts/a" value: %q}`, textOf(9000))
		onOther.Board = "other"
		r.wantOverBudget(r.do(onOther))
		r.wantOverBudget(r.try(`board_create {name: "third"}`))
		r.wantOverBudget(r.try(`board_fork {from: "default" name: "third"}`))
		r.wantSameAfterRestart()

		if done := r.workOff(200); done != posted {
			t.Fatalf("%d of %d items were finished", done, posted)
		}
		r.wantSameAfterRestart()
		for after, more := "", true; more; more = after != "" {
			after = r.must(`purge {pattern: "claims/**" state: LEASE_STATE_DONE after: %q}`, after).Key
		}
		r.wantSameAfterRestart()
		if got := r.post(posted, 200, size); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatalf("after the purge: %v", got)
		}
	}
}

func TestResultsEndAtTheReserveAndAnItemCanStillBeFinishedWithoutOne(t *testing.T) {
	r := newBudgetRig(t, 4<<20)
	r.fillUp(1000)
	loop := r.must(`loop_open {}`).Loop
	for stored := 0; ; stored++ {
		item := r.must(`loop: %q claim_next {pattern: "claims/**"}`, loop)
		got := r.try(`loop: %q complete {key: %q generation: %d result: %q}`, loop, item.Key, item.Generation, textOf(200_000))
		if got.Outcome == boardpb.Outcome_OUTCOME_OK {
			continue
		}
		if r.wantOverBudget(got); stored != 4 || r.used() > 5<<20 {
			t.Fatalf("%d results were stored, and the cluster counts %d bytes", stored, r.used())
		}
		r.must(`loop: %q complete {key: %q generation: %d}`, loop, item.Key, item.Generation)
		return
	}
}

func TestAFullClusterGivesUpNoHistoryOfAnotherBoard(t *testing.T) {
	r := newBudgetRig(t, 2<<20)
	r.must(`board_create {name: "other"}`)
	write := func(size int) *boardpb.Result {
		c := r.command(`set {key: "plan" overwrite: true value: %q}`, textOf(size))
		c.Board = "other"
		return r.do(c)
	}
	for range 20 {
		write(10_000)
	}
	r.fillUp(1000)
	r.wantOverBudget(write(20_000))
	if kept := len(r.fsm.View().Board("other").Key("plan").Versions()); kept != 20 {
		t.Fatalf("%d of 20 versions are left", kept)
	}
}

func TestClaimsAndReleasesDoNotGrowAFullClusterWithoutEnd(t *testing.T) {
	r := newBudgetRig(t, 2<<20)
	r.fillUp(8)
	loop := r.must(`loop_open {}`).Loop
	for i := range 6000 {
		item := r.must(`loop: %q claim {key: "claims/gsm8k/test/%d"}`, loop, i%60)
		r.must(`loop: %q release {key: %q generation: %d}`, loop, item.Key, item.Generation)
	}
	if r.wantSameAfterRestart(); r.used() > 2<<20+r.budget().Reserve() {
		t.Fatalf("the cluster counts %d bytes", r.used())
	}
}

func TestAPostThatTheRoomAdmitsFits(t *testing.T) {
	for _, size := range []int{8, 1000, 40_000} {
		r := newBudgetRig(t, 4<<20)
		r.must(`append {key: "facts/a" value: "1"}`)
		_, room := r.board().Room()
		item := &boardpb.Entry{Key: "claims/gsm8k/test/1000", Value: []byte(textOf(size)), Author: everyRole().Principal}
		promised := int(room / (state.EntryBytes(item) + state.LeaseBytes + state.ItemBytes))
		if posted := r.fillUp(size); posted < promised || posted > promised*11/10+1 {
			t.Errorf("items of %d bytes: the room promised %d, and %d fit", size, promised, posted)
		}
	}
}

func TestTheDefaultBudgetFollowsTheSmallestMember(t *testing.T) {
	r := budgetRig{newTextRig(t, state.Level3)}
	want := func(source string, bytes uint64) {
		t.Helper()
		if got := r.budget(); got.Source != source || got.Bytes != bytes {
			t.Fatalf("the budget is %+v, want %d from %s", got, bytes, source)
		}
	}
	want(boardpb.BudgetFromAssumption, state.SafeBudget(4<<30))
	r.must(`node_put {node {id: "a" name: "a" memory_bytes: %d}}`, 24<<30)
	r.must(`node_put {node {id: "b" name: "b" memory_bytes: %d}}`, 960<<20)
	r.must(`node_put {node {id: "c" name: "c"}}`)
	want(boardpb.BudgetFromMemory, 256<<20)
	r.must(`cluster_set {memory_budget_bytes: %d}`, 1<<30)
	want(boardpb.BudgetFromOperator, 1<<30)
	r.must(`cluster_set {memory_budget_bytes: 0}`)
	r.must(`node_drop {id: "b"}`)
	want(boardpb.BudgetFromMemory, 8128<<20)
	if got := r.try(`cluster_set {memory_budget_bytes: 1000}`); got.Code != boardpb.Code_CODE_BAD_REQUEST {
		t.Fatalf("a budget of 1,000 bytes: %v", got)
	}
}

func TestAnUpgradedClusterKeepsItsSettingsAndRoomForWhatItHolds(t *testing.T) {
	r := budgetRig{newTextRig(t, state.Level2)}
	for i := range 100 {
		r.must(`set {key: "claims/%d" value: %q}`, i, textOf(30_000))
	}
	r.do(levelOf(state.Level3))
	r.must(`node_put {node {id: "a" name: "a" memory_bytes: %d}}`, 8<<20)
	if got := r.budget(); got.Source != boardpb.BudgetFromUpgrade || got.Bytes <= r.used() {
		t.Fatalf("the budget is %+v, and the cluster holds %d bytes", got, r.used())
	}
	r.must(`set {key: "claims/more" value: "1"}`)
	r.must(`board_set {name: "default" settings {}}`)
	r.must(`cluster_set {memory_budget_bytes: %d}`, 64<<20)
	(&jobRig{r.rig, r.restored()}).runJob(forkAs("copy", 0), boardpb.Code_CODE_UNSPECIFIED)
	for _, name := range []string{"default", "copy"} {
		if got := r.fsm.View().Board(name).Settings(); !proto.Equal(got, state.DefaultSettings()) {
			t.Errorf("board %s has the settings %v", name, got)
		}
	}
}

// runJob runs a command that takes many entries, and checks how it ends.
func (r *jobRig) runJob(c *boardpb.Command, want boardpb.Code) *boardpb.Result {
	r.t.Helper()
	c.IdempotencyKey = fmt.Sprint("job-", r.index)
	r.want(boardpb.Code_CODE_UNAVAILABLE, c)
	r.finish(func(int) {})
	if a, b := r.fsm.View().MemoryUsed(), r.restored().View().MemoryUsed(); a != b {
		r.t.Fatalf("the state counts %d bytes, and its snapshot %d", a, b)
	}
	return r.want(want, c)
}

func TestABoardThatFillsTheBudgetIsRestoredIntoAnEmptyClusterButNotIntoAFullOne(t *testing.T) {
	r := newBudgetRig(t, 4<<20)
	posted := r.fillUp(8)
	restore := r.upload()
	restore.GetBoardRestore().Replaces = ""
	r.must(`board_delete {name: "default"}`)
	before := r.restored()

	(&jobRig{r.rig, r.restored()}).runJob(proto.CloneOf(restore), boardpb.Code_CODE_UNSPECIFIED)
	if done := r.workOff(8); done != posted {
		t.Fatalf("%d of %d items came back", done, posted)
	}

	r.fsm = before
	r.must(`board_create {name: "other"}`)
	for i := range 4 {
		c := r.command(`append {key: "facts/%d" value: %q}`, i, textOf(400_000))
		c.Board = "other"
		r.do(c)
	}
	r.wantOverBudget((&jobRig{r.rig, r.restored()}).runJob(restore, boardpb.Code_CODE_LIMIT_BOARD_BYTES))
	if other := r.fsm.View().Board("other").Memory(); r.used() > other+64<<10 {
		t.Fatalf("the cluster counts %d bytes beside a board of %d: the parts are still there", r.used(), other)
	}
}

func TestThePartsOfARestoreEndAtTheBudget(t *testing.T) {
	r := newBudgetRig(t, 1<<20)
	r.must(`restore_part {restore: "r" part: 1 data: %q}`, textOf(state.MaxPartBytes))
	r.must(`restore_part {restore: "r" part: 2 data: %q}`, textOf(state.MaxPartBytes))
	r.wantOverBudget(r.try(`restore_part {restore: "r" part: 3 data: %q}`, textOf(state.MaxPartBytes)))
	r.must(`append {key: "facts/a" value: %q}`, textOf(400_000))
}

func TestANewBoardTakesLargeValuesAndNestedKeys(t *testing.T) {
	r := newBudgetRig(t, 64<<20)
	unwritten := r.board().Settings()
	r.must(`set {key: "claims/gsm8k/test/0" value: %q}`, textOf(512<<10))
	r.must(`append {key: "facts/a/b" value: "1"}`)
	if got := r.try(`set {key: "claims/a" value: %q}`, textOf(512<<10+1)); got.Code != boardpb.Code_CODE_TOO_LARGE {
		t.Fatalf("a value above 512 KiB: %.200v", got)
	}
	loop := r.must(`loop_open {}`).Loop
	if got := r.try(`loop: %q claim_next {pattern: "claims/*"}`, loop); got.Outcome != boardpb.Outcome_OUTCOME_TIMEOUT || got.Namespace != "claims/*/**" {
		t.Fatalf("claims/* must stay one level, and point to the nested items: %.200v", got)
	}
	r.must(`board_create {name: "own" settings {namespaces {pattern: "a" mode: MODE_SHARED}}}`)
	r.must(`board_set {name: "default" settings {max_board_bytes: %d}}`, 5<<30)
	r.must(`board_set {name: "default" settings {}}`)
	own := r.fsm.View().Board("own").Settings()
	if !proto.Equal(r.board().Settings(), unwritten) || own.MaxBoardBytes != boardpb.WholeBudget || own.MaxValueBytes != 512<<10 {
		t.Fatalf("the settings are %v and %v", r.board().Settings(), own)
	}
}

func TestLinkingPrerequisitesTakesOnlyTheRoomOfTheLists(t *testing.T) {
	t.Parallel()
	needs := repeatNumbered(`needs: "claims/gsm8k/test/%d" `, 1000)
	edit := `edit_items {items {pattern: "claims/report-*"} needs {` + strings.ReplaceAll(needs, "needs:", "keys:") + `}}`
	post := `enqueue {items {key: "claims/a" value: "1" ` + needs + `} items {key: "claims/b" value: "1"}}`
	for _, level := range []uint32{state.Level3, state.Level4, MaxLevel} {
		for _, command := range []string{edit, post} {
			r := budgetRigAt(t, level, 4<<20)
			r.mustPost(1000, 8)
			r.must(`enqueue {items {key: "claims/report-1" value: "1"} items {key: "claims/report-2" value: "1"}}`)
			if level == state.Level3 {
				r.wantOverBudget(r.try("%s", command))
			} else if r.must("%s", command); r.board().RoomUses()[1].Bytes < 80_000 { // the lesser of the two namespaces
				t.Errorf("the uses of room lack the needs: %+v", r.board().RoomUses()[1])
			}
		}
	}
}
