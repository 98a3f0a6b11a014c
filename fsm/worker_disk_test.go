package fsm

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

const nothingLeft = "claims/*" // the key of an answer without an item

// queueThatNeedsFiles has n items whose prerequisite has a file.
func queueThatNeedsFiles(t *testing.T, n int) *queueRig {
	r := queueForFiles(t)
	r.finishNext("claims/*")
	r.finishWithFiles(1, "claims/source-%d")
	r.postMany(n, &boardpb.Item{Key: "claims/odd-%d", Needs: []string{"claims/source-0"}})
	return r
}

func (r *queueRig) cannotHold(key, limit string) {
	r.t.Helper()
	r.must(`op release {key: %q generation: %d retry_after_ms: 60000 disk_limit: DISK_LIMIT_%s}`, key, r.gets(key).Generation, limit)
}

func (r *queueRig) wantStranded(want uint64) {
	r.t.Helper()
	if got, _ := board.Stranded(r.board(), "claims/*", "w1"); got != want {
		r.t.Fatalf("%d items are stranded, want %d", got, want)
	}
}

func TestAThousandItemsThatADiskCannotHoldDelayNeitherOtherItemsNorOtherWorkers(t *testing.T) {
	const n = 1000
	pc := queueThatNeedsFiles(t, n).slot("pc", "1", "")
	pc.postMany(1, &boardpb.Item{Key: "claims/plain-%d"})
	pc.postMany(1, &boardpb.Item{Key: "claims/needs-%d", Needs: []string{"claims/odd-7"}})
	pc.postMany(1, &boardpb.Item{Key: "claims/after-%d", After: []string{"claims/odd-*"}})
	for i := range n {
		pc.cannotHold(fmt.Sprint("claims/odd-", i), "NAMES")
	}
	pc.twin = pc.restored()
	before := machineOf(pc.fsm).state.Work()
	pc.ends("complete", pc.gets("claims/plain-0"))
	pc.gets(nothingLeft)
	if work := machineOf(pc.fsm).state.Work() - before; work > n/2 {
		t.Errorf("the claims took %d units of work", work)
	}
	pc.wantStranded(n + 2)
	rows, _ := board.Why(pc.board(), "claims/odd-0")
	if text := fmt.Sprint(rows); !strings.Contains(text, "Windows forbids") || !strings.Contains(text, "no worker with such a disk") {
		t.Error(text)
	}
	linux := pc.slot("linux", "2", "")
	linux.wantStranded(0)
	linux.ends("complete", linux.gets("claims/odd-0"))
	indexed := 0
	linux.board().ItemsLeftToOtherDisks("", func(string, *boardpb.Lease) bool { indexed++; return true })
	if indexed != n-1 {
		t.Errorf("a count would read %d items", indexed)
	}
	if l := linux.board().Lease("claims/odd-0"); l.Attempts != 1 {
		t.Fatal(l)
	}
}

func TestAnItemGoesPastTheWaitingSlotsOfAWorkerThatCannotHoldIt(t *testing.T) {
	pc := queueThatNeedsFiles(t, 1).slot("pc", "1", "")
	grant, linux := pc.gets("claims/odd-0"), pc.slot("linux", "2", "")
	pc.slot("pc", "1", "").run("claim_next claims/* wait=10m key=pc")
	linux.run("claim_next claims/* wait=10m key=linux")
	pc.must(`op release {key: "claims/odd-0" generation: %d disk_limit: DISK_LIMIT_CASE}`, grant.Generation)
	if l := pc.board().Lease("claims/odd-0"); l.Loop != linux.loop {
		t.Fatal(l)
	}
	linux.must("fail claims/odd-0 gen=%d", grant.Generation+1)
	linux.gets("claims/odd-0") // the retry does not wait for the worker that has not failed it
}

func TestWorkersWithDifferentDisksEachTryAnItemOnce(t *testing.T) {
	pc := queueThatNeedsFiles(t, 2).slot("pc", "1", "")
	mac := pc.slot("mac", "2", "")
	pc.cannotHold("claims/odd-0", "NAMES")
	mac.cannotHold("claims/odd-0", "CASE")
	pc.cannotHold("claims/odd-1", "NAMES")
	pc.gets(nothingLeft)
	pc.wantStranded(1)
	mac.gets("claims/odd-1")
}

func TestAnItemWhoseFilesMayHaveChangedIsOfferedToEveryDiskAgain(t *testing.T) {
	for name, change := range map[string]func(*queueRig){
		"input":         func(r *queueRig) { r.must(`op edit_items {items {keys: "claims/odd-0"} value: "2"}`) },
		"prerequisites": func(r *queueRig) { r.must(`op edit_items {items {keys: "claims/odd-0"} needs {}}`) },
		"their results": func(r *queueRig) {
			r.must(`op reopen {key: "claims/source-0"}`)
			r.ends("complete", r.gets("claims/source-0"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			pc := queueThatNeedsFiles(t, 1).slot("pc", "1", "")
			pc.cannotHold("claims/odd-0", "NAMES")
			pc.gets(nothingLeft)
			change(pc)
			pc.gets("claims/odd-0")
		})
	}
}

func TestADiskLimitOfAHolderThatIsNoWorkerPostponesTheItem(t *testing.T) {
	r := queueThatNeedsFiles(t, 1)
	r.cannotHold("claims/odd-0", "NAMES")
	if l := r.board().Lease("claims/odd-0"); l.Status() != boardpb.ItemStatus_ITEM_STATUS_DELAYED || l.Attempts+l.DiskLimits != 0 {
		t.Fatal(l)
	}
}

func TestAnItemStaysStrandedBesideAWorkerThatTakesNoFiles(t *testing.T) {
	pc := queueForFiles(t).slot("pc", "1", "")
	pc.storeFile(1)
	pc.must(`op edit_items {items {keys: "claims/0"} attachments {attachments FILE(1)}}`)
	claim := pc.command("claim_next claims/*")
	claim.TakesAttachments = true
	pc.must(`op release {key: "claims/0" generation: %d disk_limit: DISK_LIMIT_CASE}`, pc.apply(claim).Generation)
	pc.slot("old", "2", "").run("claim_next claims/* wait=10m key=old")
	pc.wantStranded(1)
	pc.must("op loop_close {}") // a worker makes its last count after this
	pc.wantStranded(1)
}
