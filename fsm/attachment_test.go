package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (r *queueRig) asNode(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	c := r.command(format, args...)
	c.Actor = systemActor()
	return r.apply(c)
}

// storeFile uploads FILE(n).
func (r *queueRig) storeFile(n int) *boardpb.Attachment {
	r.t.Helper()
	id := r.index
	r.asNode(`op upload_begin {id: ID(%d) board: "default" size: 10}`, id)
	file := r.asNode(`op upload_end {id: ID(%d) sha256: SHA(%d) ticket: "t%[2]d"}`, id, n).Attachments[0]
	file.Name = "a.pdf"
	return file
}

func (r *queueRig) sendSweeps(sweeps []*boardpb.AttachmentSweep) {
	for _, o := range sweeps {
		r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_AttachmentSweep{AttachmentSweep: o}})
	}
}

// sweep does what the leader does, and returns the number of files that are left.
func (r *queueRig) sweep() uint64 {
	r.t.Helper()
	sweeps, _ := board.PlanSweep(r.fsm.View(), r.now)
	r.sendSweeps(sweeps)
	again, due := board.PlanSweep(r.fsm.View(), r.now)
	if atDue, _ := board.PlanSweep(r.fsm.View(), due); len(again) > 0 || due > 0 && len(atDue) == 0 {
		r.t.Fatalf("a sweep left %v to do now, and %v at %d", again, atDue, due)
	}
	files, _ := r.fsm.View().StoredTotals()
	return files
}

func (r *queueRig) sweepAfterAnyGrace() uint64 {
	r.sweep()
	r.now += 100_000
	return r.sweep()
}

func queueForFiles(t *testing.T) *queueRig {
	r := queueOfItems(t, 1)
	r.must("op cluster_set {attachment_grace_ms: 70000}")
	return r
}

// exportedFiles finds the references of a board in its records, without the counts that sweeps use.
func exportedFiles(t *testing.T, b *state.Board) map[string]int {
	found, listed := map[string]int{}, map[string]int{}
	err := b.Export(func(r *boardpb.SnapshotRecord) error {
		for _, a := range slices.Concat(r.GetEntry().GetAttachments(), r.GetSpared().GetAttachments(), r.GetFiring().GetAttachments(),
			r.GetItemReview().GetOffer().GetAttachments(), r.GetItemReview().GetCarriedFiles(), r.GetItemReview().GetFailed().GetAttachments()) {
			if found[a.Sha256]++; a.Ticket != "" {
				return fmt.Errorf("%v has a ticket", r)
			}
		}
		return nil
	})
	for _, a := range b.Attachments() {
		listed[a.Sha256]++
	}
	if err != nil || !maps.Equal(found, listed) {
		t.Fatalf("the records have %v, and the board lists %v: %v", found, listed, err)
	}
	return found
}

func TestAFileLivesAsLongAsItsReferencesAndTheGrace(t *testing.T) {
	t.Parallel()
	const graceMs = 70_000
	ops := []string{`enqueue {items {KEY value: "1" FILES}}`, `claim {KEY}`, `claim {KEY}`, `complete {HELD FILES}`, `fail {HELD}`,
		`complete {HELD FILES results_key: "results/w1/a"}`, `set {HELD value: "2" overwrite: true FILES}`, `review {HELD step: REVIEW_STEP_BEGIN}`,
		`edit_items {items {pattern: "claims/*"} attachments {FILES}}`, `reopen {KEY}`, `delete {KEY}`, `purge {pattern: "claims/*" state: LEASE_STATE_DONE}`,
		`append {key: "facts/a" value: "1" FILES}`, `delete {key: "facts/a"}`, `board_fork {from: "default" name: "fork"}`, `board_delete {name: "fork"}`}
	r, dice := queueForFiles(t), rand.New(rand.NewPCG(4, 7))
	r.must(`op board_set {name: "default" settings {history_versions: 1}}`)
	r.must(`op trigger_add {name: "verify" on: "facts/*" post: "claims/v-"}`)
	lastUse, foundUnused, removed := map[string]int64{}, map[string]int64{}, 0
	var late []*boardpb.AttachmentSweep
	for i := range 1000 {
		r.now += dice.Int64N(6000)
		n, key, swept := i/40+dice.IntN(4), fmt.Sprint("claims/", dice.IntN(2)), false
		switch step := dice.IntN(12); {
		case i%100 == 99:
			if got := r.finishJob(r.upload()); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Fatal(got)
			}
			r.loop = r.open("w1", fmt.Sprint(i))
			r.twin = r.restored()
		case i%50 == 0:
			r.must(`op cancel_items {items {pattern: "claims/v-*"}}`)
			r.must(`op purge {pattern: "claims/v-*" state: LEASE_STATE_PARKED cancelled: true}`)
		case step < 2:
			sha := r.storeFile(n).Sha256
			lastUse[sha], foundUnused[sha] = r.now, 0
		case step == 2:
			r.sendSweeps(late)
			late, _ = board.PlanSweep(r.fsm.View(), r.now+graceMs)
		case step == 3:
			r.sweep()
			swept = true
		default:
			c := r.command("op %s", strings.NewReplacer("KEY", fmt.Sprintf("key: %q", key), "FILES", fmt.Sprintf("attachments FILE(%d)", n),
				"HELD", fmt.Sprintf("key: %q generation: %d", key, r.board().Lease(key).GetGeneration())).Replace(ops[dice.IntN(len(ops))]))
			c.TakesAttachments = true
			r.apply(c)
		}
		v, used := r.fsm.View(), map[string]int{}
		for _, name := range v.BoardNames() {
			maps.Copy(used, exportedFiles(t, v.Board(name)))
		}
		for sha := range used {
			lastUse[sha], foundUnused[sha] = r.now, 0
		}
		for sha, last := range lastUse {
			switch gone := v.StoredFile(sha) == nil; {
			case gone && r.now < last+graceMs:
				t.Fatalf("step %d: %s went %d ms after its last use", i, sha, r.now-last)
			case gone:
				delete(lastUse, sha)
				removed++
			case !swept || used[sha] > 0:
			case foundUnused[sha] == 0:
				foundUnused[sha] = r.now
			case r.now >= foundUnused[sha]+graceMs:
				t.Fatalf("step %d: %s has outlived the grace", i, sha)
			}
		}
	}
	r.run("board.delete fork")
	r.must("board.delete default")
	if left := r.sweepAfterAnyGrace(); left > 0 || removed < 20 || r.board().StoredBytes() > 0 {
		t.Errorf("%d files went, and %d are left with %d bytes", removed, left, r.board().StoredBytes())
	}
}

func TestAForkOrRestoreInProgressKeepsTheFilesThatItWillName(t *testing.T) {
	for _, restores := range []bool{false, true} {
		r := queueForFiles(t)
		r.postMany(1000, &boardpb.Item{Key: "claims/filler-%d"})
		r.storeFile(1)
		r.must(`op append {key: "facts/a" value: "1" attachments FILE(1)}`)
		c := forkAs("fork", 0)
		if restores {
			c = r.upload()
		}
		if c.Actor, c.IdempotencyKey = everyRole(), "copy"; !restores && !r.apply(c).RunsAsJob() {
			t.Fatal("the fork is no job")
		}
		r.must("delete facts/a")
		r.sweepAfterAnyGrace()
		r.asNode("op attachment_sweep {files: SHA(1)}")
		for r.apply(c).RunsAsJob() {
			r.asNode("op tick {finish_job: %d}", r.fsm.View().PreparedJob())
		}
		if got := r.apply(c); got.Outcome != boardpb.Outcome_OUTCOME_OK || r.sweepAfterAnyGrace() != 1 {
			t.Errorf("the file is gone after %T: %v", c.Op, got)
		}
	}
}

func TestItemsThatATriggerStillOwesKeepTheirFiles(t *testing.T) {
	r := queueForFiles(t)
	r.storeFile(1)
	r.must(`op trigger_add {name: "verify" on: "claims/0" post: "claims/v-" event: TRIGGER_EVENT_DONE}`)
	r.must("set plan %s", textOf(60_000))
	r.must("claim claims/0")
	r.must(`op board_set {name: "default" settings {max_board_bytes: 60000}}`)
	r.must(`op complete {key: "claims/0" generation: 1 attachments FILE(1)}`)
	r.must("purge claims/* done")
	if r.twin = r.restored(); r.board().Head().Keys != 1 || r.sweepAfterAnyGrace() != 1 || len(exportedFiles(t, r.board())) != 1 {
		t.Fatalf("the firing alone should hold the file: %v", r.board().Head())
	}
	r.must(`op board_set {name: "default" settings {max_board_bytes: 1000000}}`)
	r.asNode("tick")
	if r.settle(); board.BehindAttachments(r.board(), "claims/*", "w1") != 1 {
		t.Errorf("no item has the file: %v", r.board().Counts())
	}
}

func TestAnOlderWorkerNeitherSearchesNorAwaitsItemsWithFiles(t *testing.T) {
	const n = 5000
	r := queueForFiles(t)
	r.postMany(n, &boardpb.Item{Key: "claims/pdf-%d"})
	r.storeFile(1)
	r.must(`op edit_items {items {pattern: "claims/pdf-*"} attachments {attachments FILE(1)}}`)
	if !r.board().HoldsTickets() || r.settle() == 0 || r.board().HoldsTickets() {
		t.Error("the edit should take several steps, and keep its tickets until the last")
	}
	r.postMany(1, &boardpb.Item{Key: "claims/needs-%d", Needs: []string{"claims/pdf-7"}})
	r.postMany(1, &boardpb.Item{Key: "claims/after-%d", After: []string{"claims/pdf-*"}})
	r.postMany(1, &boardpb.Item{Key: "claims/last-%d", Needs: []string{"claims/after-0"}})
	r.postMany(1, &boardpb.Item{Key: "claims/plain-%d", Needs: []string{"claims/0"}})
	r.settle()
	if got := board.BehindAttachments(r.board(), "claims/*", "w1"); got != n+3 {
		t.Errorf("%d items are for others, want %d", got, n+3)
	}
	r.finishNext("claims/*")
	before := machineOf(r.fsm).state.Work()
	if key, work := r.finishNext("claims/*"), machineOf(r.fsm).state.Work()-before; key != "claims/plain-0" || work > n/10 {
		t.Errorf("it got %s for %d units of work", key, work)
	}
}

func TestAPurgeOfManyFilesTakesSeveralSteps(t *testing.T) {
	r := queueForFiles(t)
	file, files := r.storeFile(1), make([]*boardpb.Attachment, 1000)
	for i := range files {
		files[i] = &boardpb.Attachment{Name: fmt.Sprint(i), Size: file.Size, Sha256: file.Sha256, Ticket: file.Ticket}
	}
	for _, key := range r.postMany(40, &boardpb.Item{Key: "claims/p%d"}) {
		c := r.command("complete %s gen=%d", key, r.must("claim %s", key).Generation)
		c.GetComplete().Attachments = files
		r.apply(c)
	}
	if got := r.must("purge claims/* done"); got.Key == "" || got.Tally.Purged == 0 {
		t.Errorf("the first step gave %v", got)
	}
}

func TestAtTheMemoryBudgetOnlyTheHolderOfAnItemUploads(t *testing.T) {
	full, _ := holderOnFullBoard(t, MaxLevel, true)
	var holder string
	full.fsm.View().Board("default").Leases("", func(_ string, l *boardpb.Lease) bool { holder = l.Owner; return holder == "" })
	r := &queueRig{rig: full.rig}
	full.wantOverBudget(r.asNode(`op upload_begin {id: ID(1) board: "default" principal: "producer"}`))
	before := full.used()
	if got := r.asNode(`op upload_begin {id: ID(1) board: "default" principal: %q}`, holder); got.Outcome != boardpb.Outcome_OUTCOME_OK || full.used() <= before {
		t.Errorf("the holder's upload costs %d bytes: %v", full.used()-before, got)
	}
}

func TestARestoreRefusesFilesThatNoBoardCouldHave(t *testing.T) {
	for i, damage := range []func(e *boardpb.Entry){
		func(e *boardpb.Entry) { e.Attachments[0].Name = "../aa" },
		func(e *boardpb.Entry) { e.Attachments[0].Sha256 = "../store" },
		func(e *boardpb.Entry) { e.Attachments[0].Ticket = "t1" },
		func(e *boardpb.Entry) { e.Attachments = nil },
	} {
		r := queueForFiles(t)
		r.postItems([]*boardpb.Item{{Key: "claims/a", Value: []byte("1"), Attachments: []*boardpb.Attachment{r.storeFile(1)}}})
		got := forge(t, r.rig, func(record *boardpb.SnapshotRecord) {
			if e := record.GetEntry(); e.GetKey() == "claims/a" {
				damage(e)
			}
		})
		if !strings.Contains(got.Message, "files") {
			t.Errorf("case %d: %v", i, got)
		}
	}
}
