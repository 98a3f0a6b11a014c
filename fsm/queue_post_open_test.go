package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// interruptedList has a report behind a list, of which two rows are posted and done.
func interruptedList(t *testing.T, level uint32) *queueRig {
	r := pipelineAt(t, level, 0, "")
	r.postStep("claims/report", "claims/big/*")
	r.must("enqueue skip backlog=file total=4 claims/big/1 1 ; claims/big/2 1")
	r.finishNext("claims/big/*")
	r.finishNext("claims/big/*")
	return r
}

func TestAnUnfinishedListBlocksItsReportUntilItIsCompleteOrGivenUp(t *testing.T) {
	for command, want := range map[string]string{
		`op queue_set {pattern: "claims/big/*" open: false}`:                             "ready",
		`op queue_set {pattern: "claims/**" open: false}`:                                "ready",
		`op queue_set {pattern: "claims/big/1*" open: false}`:                            "blocked",
		`op cancel_items {items {pattern: "claims/big/*"}}`:                              "ready",
		`op cancel_items {items {pattern: "claims/big/*" dry_run: true}}`:                "blocked",
		`op cancel_items {items {pattern: "claims/big/*" statuses: ITEM_STATUS_PARKED}}`: "blocked",
		`op cancel_items {items {pattern: "claims/other/*"}}`:                            "blocked",
		"enqueue skip backlog=file offset=2 total=4 claims/other/3 1 ; claims/other/4 1": "ready",
		"enqueue skip backlog=corrected total=2 claims/big/1 1 ; claims/big/2 1":         "ready",
		"enqueue skip backlog=corrected total=3 claims/big/1 1 ; claims/big/2 1":         "blocked",
		"enqueue skip backlog=same-setup total=2 claims/big/1 1 ; claims/other/1 1":      "blocked",
		"purge claims/big/* done":                                                        "blocked",
	} {
		t.Run(command, func(t *testing.T) {
			r := interruptedList(t, MaxLevel)
			r.wantStatus("claims/report", "blocked")
			r.twin = r.restored()
			r.must("%s", command)
			r.wantStatus("claims/report", want)
			if b := r.board(); b.Lease("claims/report").Rev > b.Rev() {
				t.Errorf("the report has changed at a rev that the board has not reached")
			}
			everyBoardReplays(t, r.fsm.View())
		})
	}
}

func TestAListWithSeveralFoldersLeavesOtherQueuesClosed(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/other/1 1")
	for _, folder := range []string{"de", "en", "other"} {
		r.postStep("claims/sum-"+folder, "claims/"+folder+"/*")
	}
	r.must("enqueue skip backlog=file total=9 claims/setup 1 ; claims/de/1 1 ; claims/en/1 1 ; claims/de/2 1 ; claims/en/2 1")
	for _, key := range []string{"claims/other/1", "claims/de/1", "claims/de/2", "claims/en/1", "claims/en/2"} {
		r.finishItem(key)
	}
	r.wantStatus("claims/sum-other", "ready")
	r.wantStatus("claims/sum-de", "blocked")
	r.twin = r.restored()
	r.must(`op cancel_items {items {pattern: "claims/de/*"}}`)
	r.wantStatus("claims/sum-de", "ready")
	r.wantStatus("claims/sum-en", "blocked")
	everyBoardReplays(t, r.fsm.View())
}

func TestAListWithVeryManyFoldersKeepsAllOpenInFewPatterns(t *testing.T) {
	const folders = 50
	r := pipelineAt(t, MaxLevel, 0, "")
	for i := range folders {
		r.must("enqueue skip backlog=file offset=%[1]d total=99 claims/doc-%[1]d/page 1", i)
	}
	for i := range folders {
		if p, _ := state.ParsePattern(fmt.Sprintf("claims/doc-%d/*", i)); r.board().OpenRule(p) == "" {
			t.Errorf("%s is closed", p)
		}
	}
	if all, _ := state.ParsePattern("**"); len(r.board().OpenLists(all)) > 8 {
		t.Errorf("the list keeps %v open", r.board().OpenLists(all))
	}
}

func TestAListFromLevel6OpensItsQueueWithItsNextPart(t *testing.T) {
	r := interruptedList(t, state.Level6)
	r.wantStatus("claims/report", "ready")
	r.do(levelOf(MaxLevel))
	r.wantStatus("claims/report", "ready")
	r.must("enqueue skip backlog=file total=4 claims/big/1 1 ; claims/big/2 1")
	r.wantStatus("claims/report", "blocked")
}

func TestAForkOfAnUnfinishedListBlocksItsReportToo(t *testing.T) {
	r := interruptedList(t, MaxLevel)
	r.must("board.fork default copy")
	r.settle()
	if l := r.fsm.View().Board("copy").Lease("claims/report"); l.Status().Word() != "blocked" {
		t.Errorf("the fork has %v", l)
	}
	everyBoardReplays(t, r.fsm.View())
}

func TestAJobCannotWaitForThePatternOfAnUnfinishedList(t *testing.T) {
	r := interruptedList(t, MaxLevel)
	r.must("enqueue claims/job 1")
	r.must("claim claims/job")
	if got := r.run(`op wait_for {key: "claims/job" generation: 1 name: "all" items: "claims/big/*"}`); got.Field != "more_coming" {
		t.Error(got)
	}
}

func TestAnUnfinishedListIsNotForgottenForLaterOnes(t *testing.T) {
	r := interruptedList(t, MaxLevel)
	const post = "enqueue skip backlog=list%[1]d total=2 claims/other/%[1]d 1"
	for i := range state.MaxOpenLists - 1 {
		r.must(post, i)
	}
	if got := r.run(post, state.MaxOpenLists); got.Code != boardpb.Code_CODE_TOO_LARGE || !strings.Contains(got.Hint, "queue finish") {
		t.Errorf("one list too many: %v", got)
	}
	r.must("enqueue skip backlog=short total=1 claims/short 1")
	r.must(`op queue_set {pattern: "claims/other/*" open: false}`)
	r.must(post, state.MaxOpenLists)
	r.wantStatus("claims/report", "blocked")
	if n := len(r.board().Backlogs()); n != state.MaxBacklogs {
		t.Errorf("the board remembers %d lists", n)
	}
}

func TestTheQueueOfAListMatchesAllItsKeysAndLittleElse(t *testing.T) {
	for keys, want := range map[string]string{"c/page-1 c/page-2 c/page-10": "c/page-*", "c/a/sum c/b/sum": "c/*/sum", "c/a c/ab": "c/a*",
		"c/setup c/part/1": "c/**", "c/part/1 c/part/2/3 c/part/4": "c/part/**", "a b/c": "**", "c/only": "c/only"} {
		queue := ""
		for key := range strings.FieldsSeq(keys) {
			queue = state.WidenPattern(queue, key)
		}
		if queue != want {
			t.Errorf("%s give %s, want %s", keys, queue, want)
		}
	}
	dice := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var keys []string
		for queue := ""; len(keys) < 4; {
			segments := make([]string, 3+dice.IntN(2))
			for i := range segments {
				segments[i] = strings.Repeat("a", []int{1, 62, 63, 64}[dice.IntN(4)]-1) + fmt.Sprint(dice.IntN(2))
			}
			if key := strings.Join(segments, "/"); state.CheckKey(key) == "" {
				keys, queue = append(keys, key), state.WidenPattern(queue, key)
			}
			for _, key := range keys {
				if p, why := state.ParsePattern(queue); why != "" || !p.Match(key) {
					t.Fatalf("%v give %s %s", keys, queue, why)
				}
			}
		}
	}
}

func TestASecondRunPostsNoPurgedRowAgainHoweverManyWereSkipped(t *testing.T) {
	const rows = 900
	r := newItemRig(t, MaxLevel, "keep:1000")
	for i := 0; i < rows; i += 3 {
		r.must("enqueue claims/%d 2", i)
	}
	r.postList(rows)
	if posted, different := r.postList(rows); posted != 0 || different != rows/3 {
		t.Errorf("with all keys in use: %d posted and %d different", posted, different)
	}
	r.finishAndPurge()
	got := r.run("enqueue skip backlog=file total=%d claims/0 1 ; claims/1 1", rows)
	if got.Code != boardpb.Code_CODE_WRONG_STATE || !strings.Contains(got.Hint, "afresh") {
		t.Errorf("after the purge: %v", got)
	}
}
