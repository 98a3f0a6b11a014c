//go:build long

package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// equalCluster is empty and has the budget of another one. Its board time is its age, and its clock is laterMs ahead.
func equalCluster(t testing.TB, of *state.View, level uint32, ageMs, laterMs int64) budgetRig {
	r := budgetRigAt(t, level, state.BudgetOf(of.Cluster()).Bytes)
	if disk := state.DiskBudgetOf(of.Cluster()).Bytes; disk > 0 {
		r.tellVolume("n1", disk)
		r.must(`cluster_set {disk_budget_bytes: %d}`, disk)
	}
	r.now += ageMs
	r.wallShift = of.Cluster().WallMs + laterMs - r.fsm.View().Cluster().WallMs - ageMs
	return r
}

// restoreFrom restores every board of a view, as a client does. It calls afterPart, if given, with each part.
func (r budgetRig) restoreFrom(saved *state.View, partBytes int, afterPart func(*boardpb.Command)) error {
	for _, name := range saved.BoardNames() {
		var data bytes.Buffer
		b := saved.Board(name)
		if err := b.Export(func(record *boardpb.SnapshotRecord) error { _, err := protodelim.MarshalTo(&data, record); return err }); err != nil {
			return err
		}
		digest := b.Digest()
		o := &boardpb.BoardRestore{Name: name, Restore: name, Rev: b.Rev(), Digest: digest[:]}
		for part := range slices.Chunk(data.Bytes(), partBytes) {
			o.Parts++
			c := &boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{Restore: name, Part: o.Parts, Data: part}}}
			if got := r.do(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				return fmt.Errorf("part %d of board %s: %s", o.Parts, name, got.Message)
			}
			if afterPart != nil {
				afterPart(c)
			}
		}
		if got := r.finishJob(&boardpb.Command{Op: &boardpb.Command_BoardRestore{BoardRestore: o}}); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			return fmt.Errorf("board %s: %s", name, got.Message)
		}
	}
	return nil
}

// restoresEqually restores a view into an equal cluster, and returns the refusal or the first difference.
func restoresEqually(t testing.TB, saved *state.View, level uint32, ageMs int64, partBytes int) error {
	r := equalCluster(t, saved, level, ageMs, 0)
	err := r.restoreFrom(saved, partBytes, nil)
	for _, name := range saved.BoardNames() {
		if err == nil {
			err = firstChangedItem(saved.Board(name), r.fsm.View().Board(name))
		}
	}
	return err
}

func firstChangedItem(saved, restored *state.Board) (err error) {
	describe := func(b *state.Board, key string) string {
		l := b.Lease(key)
		if l == nil {
			return "missing"
		}
		l = proto.CloneOf(l)
		if l.FreeTMs = max(0, l.FreeTMs-b.T()); saved.Lease(key).State == boardpb.LeaseState_LEASE_STATE_HELD {
			l.Awaiting = false // only a free item shows what it waits for
			if b == saved {
				l.State = boardpb.LeaseState_LEASE_STATE_FREE
			}
		}
		return fmt.Sprintf("%s with a delay of %d ms after %d attempts, for %q, needing %d of %q, after %q, with the result %q",
			l.Status().Word(), l.FreeTMs, l.Attempts, l.Assignee, l.Unmet, l.Needs, l.After, l.ResultRef)
	}
	saved.Leases("", func(key string, l *boardpb.Lease) bool {
		if was, is := describe(saved, key), describe(restored, key); l.Posted && was != is {
			err = fmt.Errorf("%s was %s, and is %s", key, was, is)
		}
		return err == nil
	})
	return err
}

// statesOfWalk returns some of the states that a random walk goes through. It leaves out those whose budgets are for other
// prices: once large values count as memory again, a cluster may hold more than it would take.
func statesOfWalk(t *testing.T, seed uint64, level uint32) (states []*state.View) {
	w := newQueueWalk(t, seed, map[string]int{}, map[string]string{})
	w.rules, w.level = map[string]*modelRule{}, level
	w.beforeEntry = func() {
		if v := w.fsm.View(); w.index%32 == 0 && !v.Overdue() && !w.isRepriced {
			states = append(states, v)
		}
	}
	w.walk(seed, 0)
	return states
}

func TestEveryStateOfARandomQueueRestoresIntoAnEqualCluster(t *testing.T) {
	t.Parallel()
	halfway := 0
	for _, seed := range walkSeeds(t, *queueWalks/4) {
		for i, saved := range statesOfWalk(t, seed, MaxLevel) {
			if err := restoresEqually(t, saved, MaxLevel, int64(i%2)*86_400_000, 5000+i*4999); err != nil {
				t.Fatalf("seed %d, index %d: %v", seed, saved.Applied(), err)
			}
			if saved.Board("ballast") == nil { // which only takes time
				halfway += restoreHalfway(t, saved)
			}
		}
	}
	if halfway == 0 {
		t.Error("no backup was taken in the middle of a change")
	}
}

// restoreHalfway steers a copy of a state in small steps. A backup from between two steps must come to the same
// end. It returns how many backups it has tried.
func restoreHalfway(t *testing.T, from *state.View) (backups int) {
	restore := func(saved *state.View) budgetRig {
		r := equalCluster(t, saved, MaxLevel, 0, 0)
		if err := r.restoreFrom(saved, 256<<10, nil); err != nil {
			t.Fatal(err)
		}
		(&queueRig{rig: r.rig}).settle()
		return r
	}
	r := restore(from)
	inSmallSteps(r.fsm)
	for _, command := range []string{`retry_items {items {pattern: "**" statuses: [ITEM_STATUS_DONE, ITEM_STATUS_CANCELLED]}}`, `cancel_items {items {pattern: "claims/*"}}`} {
		var copies []budgetRig
		for r.try("%s", command); r.fsm.View().Overdue(); r.do(tickCommand()) {
			if r.fsm.View().Unsettled() {
				copies = append(copies, restore(r.fsm.View()))
			}
		}
		for _, restored := range copies {
			if err := firstChangedItem(r.board(), restored.board()); err != nil {
				t.Fatalf("a backup during %s: %v", command, err)
			}
		}
		backups += len(copies)
	}
	return backups
}

func TestARandomQueueOfLevel3RestoresEquallyOnlyAtLevel4(t *testing.T) {
	t.Parallel()
	for _, seed := range walkSeeds(t, *queueWalks) {
		for _, saved := range statesOfWalk(t, seed, state.Level3) {
			if err := restoresEqually(t, saved, state.Level4, 0, 256<<10); err != nil {
				t.Fatal(err)
			}
			if err := restoresEqually(t, saved, state.Level3, 0, 256<<10); err != nil {
				t.Logf("at level 3, %v", err)
				return
			}
		}
	}
	t.Error("no restore at level 3 lost a delay")
}

func TestEveryStateOfTheNaiveModelRestoresIntoAnEqualCluster(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := newModelRun(rt)
		rt.Repeat(m.actions())
		if err := restoresEqually(t, m.fsm.View(), MaxLevel, 0, rapid.IntRange(100, 9000).Draw(rt, "part")); err != nil {
			rt.Fatal(err)
		}
	})
}

// fillReserve completes items with ever smaller results, until the reserve takes none.
func (r budgetRig) fillReserve() {
	loop := r.must(`loop_open {}`).Loop
	for size := 64_000; size >= 2000; {
		item := r.try(`loop: %q claim_next {pattern: "claims/**"}`, loop)
		if item.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT && r.diskBudget().Bytes > 0 {
			return // results on disk may all fit
		}
		if got := r.try(`loop: %q complete {key: %q generation: %d result: %q}`, loop, item.Key, item.Generation, textOf(size)); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.wantOverBudget(got)
			size /= 2
		}
	}
}

func TestAFullClusterRestoresIntoAnEqualOne(t *testing.T) {
	t.Parallel()
	shapes := []stateShape{
		{"every item fails at the budget", func(r budgetRig, _ int) { r.failEach(r.fillUp(8), 9); r.fillReserve() }},
		{"held items beside a full reserve", func(r budgetRig, _ int) {
			r.fillUp(8)
			r.fillReserve()
			for r.try(`loop: %q claim_next {pattern: "claims/**"}`, r.must(`loop_open {}`).Loop).Outcome == boardpb.Outcome_OUTCOME_OK {
			}
		}},
		{"done items are sent back", func(r budgetRig, _ int) {
			r.fillUp(8)
			r.workOff(600)
			r.steerAll("retry_items", "ITEM_STATUS_DONE", fmt.Sprintf("note: %q", textOf(480)))
			r.steerAll("cancel_items", "", fmt.Sprintf("reason: %q", textOf(480)))
		}},
		{"a cluster full of done items sends them back", func(r budgetRig, _ int) {
			j := jobs{prefix: "claims/", worker: "w1", input: 8, result: 8}
			for i, loop := 0, j.open(r); j.post(r, i).Outcome == boardpb.Outcome_OUTCOME_OK; i++ {
				r.wantOK(j.finish(r, loop, i))
			}
			r.steerAll("retry_items", "ITEM_STATUS_DONE", "")
		}},
		{"every key is deleted at the budget", func(r budgetRig, _ int) {
			keys := 0
			for r.try(`set {key: "plan/%d" value: "1"}`, keys).Outcome == boardpb.Outcome_OUTCOME_OK {
				keys++
			}
			for i := range keys {
				r.must(`delete {key: "plan/%d" if_version: 1}`, i)
			}
		}},
	}
	for _, shape := range stateShapes() {
		shapes = append(shapes, stateShape{shape.name, func(r budgetRig, n int) {
			r.must(`cluster_set {memory_budget_bytes: %d}`, 1<<30)
			shape.build(r, n)
			r.must(`cluster_set {memory_budget_bytes: %d}`, max(r.used(), state.MinMemoryBudget))
		}})
	}
	for _, shape := range shapes {
		t.Run(shape.name, func(t *testing.T) {
			for _, r := range []budgetRig{budgetRigAt(t, MaxLevel, 1<<20), newDiskRig(t, 1<<20, roomyBudget)} {
				shape.build(r, 25)
				if err := restoresEqually(t, r.fsm.View(), MaxLevel, 0, 256<<10); err != nil {
					t.Fatalf("at %d %% of the budget: %v", r.used()*100/r.budget().Bytes, err)
				}
			}
		})
	}
}

func TestABackupOfLevel3RestoresAtLevel4ButNotIntoASmallerCluster(t *testing.T) {
	t.Parallel()
	r := budgetRigAt(t, state.Level3, 4<<20)
	r.mustPost(100, 8)
	r.failEach(100, 12)
	if restoresEqually(t, r.fsm.View(), state.Level3, 0, 256<<10) == nil {
		t.Error("level 3 must go on counting an upload whole")
	}
	if err := restoresEqually(t, r.fsm.View(), state.Level4, 0, 256<<10); err != nil {
		t.Error(err)
	}
	small := budgetRigAt(t, state.Level4, r.used()/2)
	if err := small.restoreFrom(r.fsm.View(), 256<<10, nil); err == nil || small.used() > 64<<10 {
		t.Errorf("a cluster of half the size answers %v, and counts %d bytes", err, small.used())
	}
}

func TestAnUploadSurvivesRepeatedPartsRestartsAndARiseOfTheLevel(t *testing.T) {
	t.Parallel()
	from := budgetRigAt(t, state.Level3, 4<<20)
	from.mustPost(2, 3000)
	from.failEach(2, 5)
	for _, level := range []uint32{state.Level3, state.Level4} {
		r := equalCluster(t, from.fsm.View(), level, 0, 0)
		if err := r.restoreFrom(from.fsm.View(), 1500, func(part *boardpb.Command) {
			r.wantSameAfterRestart()
			r.fsm = r.restored()
			r.do(levelOf(state.Level4))
			if got := r.do(part); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Fatalf("a repeated part: %v", got)
			}
		}); err != nil {
			t.Errorf("begun at level %d: %v", level, err)
		}
	}
}

func TestAnUploadThatIsNoBoardIsRefused(t *testing.T) {
	t.Parallel()
	r := budgetRigAt(t, MaxLevel, 1<<20)
	if got := r.try(`restore_part {restore: "r" part: 1 data: "\xff\xff\xff\x7f"}`); got.Code != boardpb.Code_CODE_BAD_REQUEST {
		t.Errorf("a record of 256 MiB: %v", got)
	}
	r.must(`restore_part {restore: "r" part: 1 data: %q}`, textOf(state.MaxPartBytes))
	r.must(`restore_part {restore: "r" part: 2 data: %q}`, textOf(state.MaxPartBytes))
	r.wantOverBudget(r.try(`restore_part {restore: "r" part: 3 data: %q}`, textOf(state.MaxPartBytes)))
}

func TestARestoreKeepsWhatIsLeftOfEveryDelayAndWindow(t *testing.T) {
	t.Parallel()
	const hour = 3_600_000
	from := budgetRigAt(t, MaxLevel, 4<<20)
	from.now += 1000 * hour
	from.must(`board_set {name: "default" settings {files {writes: 1}}}`)
	from.mustPost(4, 8)
	from.must(`queue_set {pattern: "claims/**" rate {count: 3 per_ms: %d}}`, 20*hour)
	loop := from.must(`loop_open {}`).Loop
	for i, end := range []struct {
		op string
		ms int
	}{{"release", 20 * hour}, {"fail", 20 * hour}, {"fail", hour}} {
		got := from.must(`loop: %q claim {key: %q}`, loop, postedKey(i))
		from.must(`loop: %q %s {key: %q generation: %d retry_after_ms: %d}`, loop, end.op, got.Key, got.Generation, end.ms)
	}
	from.must(`edit_items {items {pattern: %q} delay_ms: %d}`, postedKey(3), 20*hour)
	from.must(`enqueue {items {key: %q value: "1" delay_ms: %d} backlog {id: "list" total: 2}}`, postedKey(4), 20*hour)
	from.must(`loop: %q file_create {path: "%s/a" text: "a"}`, loop, state.FilesRoot)
	beforeEdit := from.board().Rev()
	from.steerAll("edit_items", "", "priority: 1")

	for _, age := range []int64{3 * hour, 5000 * hour} {
		r := equalCluster(t, from.fsm.View(), MaxLevel, age, 2*hour)
		if err := r.restoreFrom(from.fsm.View(), 256<<10, nil); err != nil {
			t.Fatal(err)
		}
		r.must(`board_fork {from: "default" name: "earlier" at_rev: %d}`, beforeEdit)
		r.must(`loop: %q file_create {path: "%s/b" text: "b"}`, r.must(`loop_open {}`).Loop, state.FilesRoot)
		for _, name := range []string{"default", "earlier"} {
			for i, want := range []int64{18 * hour, 18 * hour, 0, 18 * hour, 18 * hour} {
				if left := max(0, r.fsm.View().Board(name).Lease(postedKey(i)).FreeTMs-r.now); left != want {
					t.Errorf("item %d of board %s waits for %d ms, want %d", i, name, left, want)
				}
			}
		}
		if left := r.fsm.View().RateDeadline() - r.now; left != 18*hour {
			t.Errorf("the rate allows the next grant in %d ms, want 18 hours", left)
		}
		if left := machineOf(r.fsm).state.BeginTxn("default", nil).Backlogs()[0].UntilTMs - r.now; left != 22*hour {
			t.Errorf("the unfinished list counts as abandoned in %d ms, want 22 hours", left)
		}
	}
}

func TestARestoreKeepsTheMarkOfARepeatedStep(t *testing.T) {
	r := queueOfItems(t, 1)
	r.must("claim claims/0")
	r.must(repeatAsk)
	r.must("complete claims/0 gen=1 result=1")
	if err := restoresEqually(t, r.fsm.View(), MaxLevel, 0, 256<<10); err != nil {
		t.Error(err)
	}
}
