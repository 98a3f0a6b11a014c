package query

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node/valuefile"
	"raftboard/node/valuefile/memfile"
	"raftboard/transport/internal/rank"
)

// A diskRig has a board of finished jobs that counts as large, with its values and its index in files.
type diskRig struct {
	*jobsRig
	values     memfile.File
	store      *valuefile.Store
	files      []*memfile.File
	full       bool
	spare      atomic.Int64
	installing atomic.Bool
}

const diskRigJobs = 100

func onDisk(t *testing.T, test func(*testing.T, *diskRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := new(diskRig)
		r.store = r.values.Store()
		r.jobsRig = newJobsRig(t, fsm.Options{Values: r.store})
		r.spare.Store(math.MaxInt32)
		r.indexes.sizes = indexSizes{largeBoard: 1000, shortUpdate: 1000, round: 64 << 10, batch: 64 << 10}
		r.indexes.host.Installing = r.installing.Load
		r.indexes.host.Spare = func() int { return int(r.spare.Load()) - int(r.indexes.DiskBytes()) }
		r.indexes.host.Create = func() (rank.File, error) {
			file := new(memfile.File)
			if r.files = append(r.files, file); r.full {
				file.FillVolume()
			}
			return file, nil
		}
		r.addJobs(diskRigJobs)
		ctx, stop := context.WithCancel(t.Context())
		go r.indexes.Run(ctx, r.machine.View)
		test(t, r)
		stop()
		r.expectNoFiles()
	})
}

func (r *diskRig) addJobs(count int) {
	for range count {
		r.ok(r.finishJob(2000, 1000))
	}
}

func (r *diskRig) expectNoFiles() {
	r.t.Helper()
	if synctest.Wait(); r.indexes.DiskBytes() != 0 || r.indexes.files.Load() != 0 {
		r.t.Errorf("%d files with %d bytes are open", r.indexes.files.Load(), r.indexes.DiskBytes())
	}
}

func (r *diskRig) expectReads(want int, what string, do func()) {
	r.t.Helper()
	before := r.values.Reads()
	do()
	if reads := r.values.Reads() - before; reads != want {
		r.t.Errorf("%s read %d values, and not %d", what, reads, want)
	}
}

func TestTheFirstSearchOfALargeBoardReadsEachValueOnce(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		r.expectReads(2*diskRigJobs+defaultHits, "the first search", func() {
			r.indexes.building <- struct{}{} // as by the build for another board
			build := r.indexes.Search(t.Context(), r.machine.View, nil, r.request(aboutLeases), func(context.Context, *state.View) { t.Fatal("it scanned") })
			if refused := build.Unfinished(); !strings.Contains(refused.Hint, "repeat the search") || refused.RetryAfterMs == 0 {
				t.Error(refused)
			}
			<-r.indexes.building
			r.ask(r.request(aboutLeases))
		})
		r.expect(byIndex, `find {text: "lease" pattern: "claims/*00*"}`)
	})
}

func TestASearchWaitsForABuildOnlyIfTheBoardIsTooLargeToScan(t *testing.T) {
	const below, above = 2 << 20, 1 << 30 // the size of the board
	synctest.Test(t, func(t *testing.T) {
		r := filled(t, fillings()[0], above, 0)
		for r.machine.View().StateBytes() < below*5/4 {
			r.ok(r.finishJob(8000, 4000))
		}
		r.indexes.building <- struct{}{} // as by the build for another board
		r.indexes.sizes.shortUpdate = 1000
		for _, c := range []struct {
			large, scanned, budget int
			pattern                string
			waits                  bool
		}{
			{large: above, scanned: below, budget: below},
			{large: below, scanned: above, budget: above},
			{large: below, scanned: below, budget: above, waits: true},
			{large: below, scanned: above, budget: below, waits: true},
			{large: below, scanned: below, budget: below, pattern: "claims/job-000001*"},
		} {
			r.indexes.sizes.largeBoard, r.indexes.sizes.scannedBoard = c.large, c.scanned
			r.ok(r.manage(`cluster_set {memory_budget_bytes: %d}`, c.budget))
			request, scanned := r.request(`find {text: "lease" pattern: %q}`, c.pattern), false
			build := r.indexes.Search(t.Context(), r.machine.View, nil, request, func(context.Context, *state.View) { scanned = true })
			if waits := build != nil; waits != c.waits || scanned == waits {
				t.Errorf("%+v: it waited: %v, it scanned: %v", c, waits, scanned)
			}
		}
	})
}

func TestTheShareOfTheIndexesShrinksAsTheBoardsPassTheirReserve(t *testing.T) {
	r := rigOfFindings(t, 100, 1)
	used := int(r.machine.View().MemoryUsed())
	for usedPercent, wantPercent := range map[int]int{50: 83, 100: 33, 125: 33, 150: 8, 200: 0} { // of the budget
		budget := 100 * used / usedPercent
		r.indexes.host.Memory = uint64(8 * budget) // its budget is an eighth
		if got := max(0, 100*r.indexes.freeMemory(r.machine.View())/budget); got != wantPercent {
			t.Errorf("beside boards that take %d %% of the budget, the indexes may take %d %%, want %d %%", usedPercent, got, wantPercent)
		}
	}
}

func TestALargeIndexOutlastsIdleDaysABurstOfWritesAndNewSettings(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		r.build()
		size := r.bytes()
		for range 1100 {
			r.ok(r.do(`set {key: "plan/%s" value: "1" overwrite: true}`, strings.Repeat("x", 60)))
		}
		r.addJobs(2)
		r.ok(r.do(`purge {pattern: "claims/*1" state: LEASE_STATE_DONE}`))
		if time.Sleep(25 * time.Hour); r.bytes() != size {
			t.Errorf("the index went from %d to %d bytes without a search", size, r.bytes())
		}
		r.expectReads(3, "catching up with a job and a key", r.build)
		r.expect(byIndex, aboutLeases)
		r.changeSettings()
		r.expectReads(0, "following new settings", r.build)
		r.expect(byIndex, aboutLeases)
	})
}

func TestRoundsOfPurgingGrowNoIndex(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		r.build()
		memory, disk := r.bytes(), r.indexes.DiskBytes()
		for round := range 10 {
			for tens := 5 * round; tens < 5*round+5; tens++ {
				r.ok(r.do(`purge {pattern: "claims/job-%06d*" state: LEASE_STATE_DONE}`, tens))
			}
			r.addJobs(diskRigJobs / 2)
			r.expectReads(diskRigJobs, "catching up", r.build)
			if r.expect(byIndex, aboutLeases); r.bytes() > memory*5/4 || r.indexes.DiskBytes() > disk*5/4 {
				t.Fatalf("by round %d, the memory grew from %d to %d, and the files from %d to %d", round, memory, r.bytes(), disk, r.indexes.DiskBytes())
			}
		}
		r.ok(r.do(`purge {pattern: "claims/*" state: LEASE_STATE_DONE}`))
		time.Sleep(2 * time.Second)
		r.expectNoFiles()
	})
}

func TestAFailedFileCostsOnlyTheIndex(t *testing.T) {
	flip := func(r *diskRig) {
		for _, file := range r.files {
			file.FlipBits()
		}
	}
	for name, harm := range map[string]func(*diskRig){
		"a search meets flipped bits": flip,
		"a view meets flipped bits":   func(r *diskRig) { flip(r); r.search(nil, r.request(`view {about: "lease"}`)) },
		"a merge meets flipped bits": func(r *diskRig) {
			flip(r)
			for digit := range 3 {
				r.ok(r.do(`purge {pattern: "claims/*%d" state: LEASE_STATE_DONE}`, digit))
			}
		},
		"a file is cut short": func(r *diskRig) {
			for _, file := range r.files {
				r.must(file.Truncate(1))
			}
		},
		"the disk is full": func(r *diskRig) { r.full = true; r.addJobs(1) },
	} {
		t.Run(name, func(t *testing.T) {
			onDisk(t, func(_ *testing.T, r *diskRig) {
				r.build()
				harm(r)
				r.expect(scanFailed, aboutLeases)
				r.expectNoFiles()
				r.full = false
				time.Sleep(2 * afterFailure)
				r.expect(byIndex, aboutLeases)
			})
		})
	}
}

func TestAnIndexLeavesTheNodeItsFreeSpace(t *testing.T) {
	onDisk(t, func(_ *testing.T, r *diskRig) {
		r.build()
		size := int64(r.indexes.DiskBytes())
		r.spare.Store(size / 2)
		time.Sleep(2 * time.Second)
		r.expectNoFiles()
		r.expectReads(0, "a search just after that", r.build)
		time.Sleep(indexIdle + time.Minute)
		r.expect(scanDisk, aboutLeases) // after a new build has stopped in time
		r.expectNoFiles()
		r.spare.Store(4 * size)
		time.Sleep(2 * time.Second)
		r.expect(byIndex, aboutLeases)
	})
}

func TestAnIndexGivesWayToASnapshot(t *testing.T) {
	onDisk(t, func(_ *testing.T, r *diskRig) {
		r.build()
		r.installing.Store(true)
		time.Sleep(2 * time.Second)
		r.expect(scanMemory, aboutLeases)
		r.expectNoFiles()
		r.installing.Store(false)
		r.expect(byIndex, aboutLeases)
	})
}

func TestAnIndexGivesWayToARestoreOnlyIfMemoryIsShort(t *testing.T) {
	onDisk(t, func(_ *testing.T, r *diskRig) {
		for range 3000 { // these count far more than their upload, which alone would leave the index its room
			r.ok(r.addFinding(10, 1))
		}
		r.build()
		b := r.machine.View().Board(r.board)
		var data bytes.Buffer
		r.must(b.Export(func(record *boardpb.SnapshotRecord) error { _, err := protodelim.MarshalTo(&data, record); return err }))
		digest := b.Digest()
		restore := &boardpb.BoardRestore{Name: r.board, Restore: "r", Rev: b.Rev(), Digest: digest[:], Replaces: b.Incarnation()}
		for data.Len() > 0 {
			restore.Parts++
			part := &boardpb.RestorePart{Restore: "r", Part: restore.Parts, Data: data.Next(128 << 10)}
			r.ok(r.apply(&boardpb.Command{Op: &boardpb.Command_RestorePart{RestorePart: part}}))
		}
		r.apply(&boardpb.Command{IdempotencyKey: "r", Op: &boardpb.Command_BoardRestore{BoardRestore: restore}})
		defer r.machine.Close()
		time.Sleep(2 * time.Second)
		r.expectReads(0, "a search with memory to spare", r.build)
		r.indexes.mu.Lock()
		r.indexes.host.Memory = 8 * (b.Memory() + bytesPerIndex/2) // its budget is an eighth
		r.indexes.mu.Unlock()
		time.Sleep(2 * time.Second)
		r.expect(scanMemory, aboutLeases)
		r.expectNoFiles()
	})
}

func TestABuildSurvivesAClosedStoreOfValues(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		r.must(r.store.Close())
		r.must(r.values.Truncate(0)) // a closed memfile could still be read
		r.build()
		if _, searches := r.indexes.Usage(); searches[scanFailed] != 1 {
			t.Error(searches)
		}
	})
}

func TestIndexFilesLeaveNothingBehind(t *testing.T) {
	r, dir := rigOfFindings(t, 1800, 10), t.TempDir()
	r.must(os.WriteFile(filepath.Join(dir, "search-1.tmp"), nil, 0o600))
	r.indexes.host.Create = IndexFilesIn(dir)
	if r.expect(byIndex, aboutLeases); r.indexes.DiskBytes() == 0 {
		t.Error("the index has no file")
	}
	r.close()
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Error(left, err)
	}
}

func TestSearchesAndViewsReadOnlyTheValuesThatTheyNeed(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		const findings = 30
		r.ok(r.do(`trigger_add {name: "check" post: "claims/check/" on: "findings/*"}`))
		for range findings {
			r.ok(r.do(`append {key: "findings/a" value: %q}`, r.prose.value(2000)))
			r.ok(r.do(`set {key: "plan" value: "1" overwrite: true}`))
		}
		r.build()
		const searched, viewed, lines = 2*diskRigJobs + findings + 1, diskRigJobs + findings + 1, 4
		for _, c := range []struct {
			query           string
			byScan, byIndex int
		}{
			{query: `find {text: "lease" limit: 3}`, byScan: searched + 3, byIndex: 3},
			{query: `view {about: "lease" limit_tokens: 1000}`, byScan: viewed + lines, byIndex: lines},
			{query: `view {subscribe: "**" limit_tokens: 1000}`, byScan: 1 + lines},
			{query: `find {limit: 3 select {}}`, byScan: 3},
			{query: `find {limit: 3 pattern: "findings/*" text: "lease" select {order: "a"}}`, byScan: findings + 3},
			{query: `search {count: true}`},
			{query: `search {status: "done"}`},
			{query: `search {text: " " limit: 3}`, byScan: 3 + 1},
			{query: `content {key: "plan"}`, byScan: 1},
			{query: `content {key: "findings/a" from_line: 20 to_line: 20}`, byScan: findings + 2},
		} {
			request := r.request("%s", c.query)
			r.expectReads(c.byScan, c.query, func() { r.ok(r.answer(t.Context(), r.machine.View(), reader(), request).Failure) })
			if c.byIndex > 0 {
				r.expectReads(c.byIndex, fmt.Sprint(c.query, " by the index"), func() { r.ask(request) })
			}
		}
	})
}
