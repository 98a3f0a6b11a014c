package fsm

import (
	"fmt"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

func (r *queueRig) emitText(step, text string) *boardpb.Result {
	return r.run(`op emit {%s pieces {step: %q value: %q}}`, r.leaseOfParent(), step, `"`+text+`"`)
}

func wantOutput(t *testing.T, b *state.Board, want string) {
	t.Helper()
	if got, _ := (&runReader{key: "claims/p"}).readAll(t, b).fold("claims/p"); fmt.Sprint(got) != want {
		t.Errorf("a reader gets %.300s, want %s", fmt.Sprint(got), want)
	}
}

func countPieceRecords(b *state.Board) (n int) {
	_ = b.Export(func(r *boardpb.SnapshotRecord) error {
		if r.GetPiece() != nil {
			n++
		}
		return nil
	})
	return n
}

func TestPiecesThatDoNotFitLeaveAGapAndRoomForTheResult(t *testing.T) {
	r := withParent(t, "")
	r.must("board.set default max_board=%d claims/* leased", 1<<20)
	taken := 0
	for ; r.emitText("long", strings.Repeat("x", 10_000)).Code == 0; taken++ {
	}
	full := r.board().Head().LiveBytes
	for range 100 {
		if got := r.emitText("long", strings.Repeat("x", 10_000)); got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES || !strings.Contains(got.Message, "gap") {
			t.Fatal(got)
		}
	}
	if now := r.board().Head().LiveBytes; now != full {
		t.Errorf("the refusals have taken the board from %d to %d bytes", full, now)
	}
	r.must("enqueue claims/next %q", textOf(50_000))
	r.must("complete claims/p gen=1 result=%q", textOf(50_000))
	pieces, _ := (&runReader{key: "claims/p"}).readAll(t, r.board()).fold("claims/p")
	if got := pieces["long"]; taken < 80 || len(got) != taken+1 || got[taken] != "gap" {
		t.Errorf("the board took %d pieces, and a reader gets %.8v", taken, got)
	}
}

func TestALongOutputGoesWithItsItemOverSeveralEntries(t *testing.T) {
	for _, removal := range []string{"purge claims/p done", "retention", "erasure"} {
		r := withParent(t, "keep:1")
		for i := range 300 {
			r.emitText(fmt.Sprint(i%30), strings.Repeat("x", 3000))
		}
		r.must("complete claims/p gen=1 result=1")
		r.must("enqueue claims/later 1")
		inSmallSteps(r.fsm)
		switch removal {
		case "retention":
			r.finishItem("claims/later")
		case "erasure":
			if first := r.must(`op erase {targets: "claims/p"}`); first.Key == "" {
				t.Error("the erasure has ended before the pieces are gone")
			}
		default:
			r.must("%s", removal)
		}
		if left := countPieceRecords(r.board()); r.board().Lease("claims/p") != nil || left < 250 {
			t.Fatalf("%s: one entry has left %d records", removal, left)
		}
		everyBoardReplays(t, r.fsm.View())
		r.run("enqueue claims/p 2")
		if r.settle(); countPieceRecords(r.board()) > 0 {
			t.Errorf("%s leaves pieces", removal)
		}
	}
}

func TestThePiecesGoWithAnErasedResult(t *testing.T) {
	r := withParent(t, "")
	r.emitText("draft", strings.Repeat("secret ", 1000))
	r.emitText("draft", "secret")
	r.must(`complete claims/p gen=1 result=1`)
	r.must(`op erase {targets: "claims/p@2"}`)
	r.settle()
	wantOutput(t, r.board(), "map[draft:[gap]]")
	if n := countPieceRecords(r.board()); n != 1 {
		t.Errorf("%d records are left", n)
	}
}

func TestPiecesStayForAnAttemptThatOnlyStoresKeptOutput(t *testing.T) {
	for _, runsAgain := range []bool{false, true} {
		r := withParent(t, "")
		r.must("release claims/p gen=1")
		r.loop = r.must(`op loop_open {process {host: "h" worker_id: "w" pattern: "claims/*"}}`).Loop
		r.must("claim claims/p")
		r.emitText("", "first")
		r.must(`op fail {%s keeps_output: true retry_after_ms: 1}`, r.leaseOfParent())
		r.now += 1000
		r.must("claim claims/p")
		want := `map[:["first"]]`
		if runsAgain {
			r.emitText("other", "second")
			want = `map[other:["second"]]`
		}
		r.must(`op complete {%s}`, r.leaseOfParent())
		wantOutput(t, r.board(), want)
	}
}

func TestForksAndRestoredBoardsHavePiecesButTakeNoOldCursor(t *testing.T) {
	r := withParent(t, "")
	r.emitText("plan", strings.Repeat("x", 3000))
	r.emitText("plan", "y")
	r.must(`op store_steps {%s steps {name: "plan" value: "1"}}`, r.leaseOfParent())
	r.emitText("draft", "a")
	rev := r.board().Rev()
	r.must("enqueue claims/other 1")
	r.emitText("draft", "b")
	r.emitText("later", "c")
	old := (&runReader{key: "claims/p"}).readAll(t, r.board())
	whole, _ := old.fold("claims/p")

	for name, at := range map[string]uint64{"now": 0, "then": rev} {
		fork := forkAs(name, at)
		fork.Actor = everyRole()
		r.apply(fork)
	}
	restore := r.upload()
	restore.Actor = everyRole()
	r.apply(restore)
	r.settle()
	everyBoardReplays(t, r.fsm.View())
	wantOutput(t, r.fsm.View().Board("then"), fmt.Sprint(output{"plan": whole["plan"], "draft": {"gap"}}))
	for _, b := range []*state.Board{r.fsm.View().Board("now"), r.board()} {
		wantOutput(t, b, fmt.Sprint(whole))
		if _, refused := old.read(b, 1); refused.GetField() != "after" {
			t.Errorf("the board %s answers an old cursor with %v", b.Name(), refused)
		}
	}
}

func TestACursorOutlastsTheFeedAndTheHistory(t *testing.T) {
	r := withParent(t, "")
	r.emitText("", "first")
	reader := (&runReader{key: "claims/p", children: true}).readAll(t, r.board())
	const children = 1200 // more than a page, and many of one rev
	for from := 0; from < children; from += 200 {
		var items strings.Builder
		for i := from; i < from+200; i++ {
			fmt.Fprintf(&items, `items {key: "claims/c%d" value: "1"} `, i)
		}
		r.must(`op enqueue {%s children: true fence {%s}}`, items.String(), r.leaseOfParent())
	}
	r.emitText("", "second")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.must(`op board_compact {name: "default" before_rev: %d}`, r.board().Rev())
	r.settle()
	had := len(reader.events)
	news := reader.readAll(t, r.board()).events[had:]
	if last := news[len(news)-1]; len(news) != children+2 || last.Kind != wirepb.FollowEvent_KIND_END || string(last.Result) != "7" {
		t.Errorf("the reader gets %d more events, of which the last is %v", len(news), last)
	}
}

func TestAStepThatIsStoredFromAKeptValueHasAGapIfItHadPieces(t *testing.T) {
	r := withParent(t, "")
	r.emitText("loud", "draft")
	r.must(`op fail {%s}`, r.leaseOfParent())
	r.must("claim claims/p")
	for _, step := range []string{"loud", "quiet"} {
		r.must(`op store_steps {%s steps {name: %q value: "1"} steps {name: "__kept__/1"}}`, r.leaseOfParent(), step)
	}
	r.must(`op fail {%s}`, r.leaseOfParent())
	r.must("claim claims/p")
	wantOutput(t, r.board(), "map[loud:[gap]]")
	everyBoardReplays(t, r.fsm.View())
}

func TestALostResetLeavesAGapOnlyInAStepThatHasEmitted(t *testing.T) {
	r := withParent(t, "")
	r.emitText("earlier", "a")
	r.must(`op emit {%s pieces {step: "now" value: "1"} pieces {step: "now" resets: true lost: true}
		pieces {step: "earlier" resets: true lost: true} pieces {step: "quiet" resets: true lost: true}}`, r.leaseOfParent())
	wantOutput(t, r.board(), "map[earlier:[gap] now:[gap]]")
}
