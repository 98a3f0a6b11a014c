package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/dayhistory"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const wholeDayMs = dayhistory.Minutes * dayhistory.MinuteMs

// forgetfulQueue keeps one done item.
func forgetfulQueue(t *testing.T, level uint32) *queueRig {
	r := pipelineAt(t, level, 1, "")
	r.passMinutes(0)
	return r
}

func (r *queueRig) passMinutes(n int64) {
	r.now += n * dayhistory.MinuteMs
	r.loop = ""
	r.loop = r.must("op loop_open {ttl_ms: 86400000}").Loop
}

func (r *queueRig) postAndFinish(key string) {
	r.t.Helper()
	r.must("enqueue %s 1", key)
	r.ends("complete", r.must("claim %s", key))
}

func (r *queueRig) dropEvents() {
	r.twin = nil
	r.finishJob(r.command("board.compact default %d", r.board().Rev()+1))
}

// doneToday drops the events first, so that only the history can answer.
func (r *queueRig) doneToday(pattern string) (done uint64) {
	r.dropEvents()
	day, _ := insight.ActivityOf(r.board(), pattern, wholeDayMs, 0, 0)
	for _, p := range day.Points {
		done += p.Done
	}
	return done
}

func (r *queueRig) sizeOfDay() (records, bytes int) {
	_ = r.board().Export(func(record *boardpb.SnapshotRecord) error {
		if record.GetUsage().GetDay() != nil {
			records, bytes = records+1, bytes+proto.Size(record)
		}
		return nil
	})
	return records, bytes
}

func TestTheDayGivesBackEachMinuteAfterItemsAndEventsAreGone(t *testing.T) {
	t.Parallel()
	r, dice := forgetfulQueue(t, MaxLevel), rand.New(rand.NewPCG(1, 2))
	want := map[string][]insight.Point{}
	for minute := range 200 {
		if r.now += dayhistory.MinuteMs; minute == 100 {
			r.twin = r.restored()
		}
		for _, pattern := range []string{"claims/a/**", "claims/b/**", "claims/*"} {
			p := insight.Point{Posted: 1 + dice.Uint64N(2)}
			key := r.postMany(int(p.Posted), &boardpb.Item{Key: fmt.Sprint(strings.TrimRight(pattern, "*"), minute, "-%d")})[0]
			switch grant := r.must(`op claim {key: %q duration_ms: 86400000}`, key); dice.IntN(6) {
			case 0:
				r.ends("complete", grant)
				p.Done = 1
			case 1:
				r.must(`op fail {key: %q generation: %d park: true}`, key, grant.Generation)
				p.Failed, p.Parked = 1, 1
			case 2:
				r.must(`op cancel_items {items {pattern: %q}}`, key)
				p.Cancelled = 1
			case 3:
				r.must(`op release {key: %q generation: %d retry_after_ms: 90000}`, key, grant.Generation)
			case 4:
				r.ends("release", grant)
				r.must("delete %s", key)
			}
			items, _ := state.ParsePattern(pattern)
			c := r.board().CountStatuses("", items.Match)
			p.Waiting, p.Held = c.Ready+c.Delayed, c.Held
			want[pattern] = append(want[pattern], p)
		}
	}
	r.dropEvents()
	for pattern, points := range want {
		got, _ := insight.ActivityOf(r.restored().View().Board("default"), pattern, 500*dayhistory.MinuteMs, 500, 0)
		if !slices.EqualFunc(got.Points, points, func(a, b insight.Point) bool { a.WallMs, a.SpanMs = 0, 0; return a == b }) {
			t.Errorf("%s: got %v, want %v", pattern, got.Points, points)
		}
	}
	if a, b := r.fsm.View().MemoryUsed(), r.restored().View().MemoryUsed(); a != b {
		t.Errorf("the board counts %d bytes, and %d after a restart", a, b)
	}
}

func TestTheDaysHistoryHasAFixedSize(t *testing.T) {
	t.Parallel()
	r := forgetfulQueue(t, MaxLevel)
	if records, _ := r.sizeOfDay(); records != 0 {
		t.Errorf("a board without items has %d records", records)
	}
	var sizes []int
	for day := range 2 {
		for minute := range dayhistory.Minutes + 1 {
			r.now += dayhistory.MinuteMs
			r.postAndFinish(fmt.Sprint("claims/steady/", day, "-", minute))
		}
		_, bytes := r.sizeOfDay()
		sizes = append(sizes, bytes)
	}
	if t.Log(sizes); sizes[1] != sizes[0] || sizes[1] > 16<<10 {
		t.Error("one run takes too many bytes after its first and its second day")
	}
	for night := range 3 {
		r.passMinutes(dayhistory.Minutes + 2)
		for i := range 200 {
			r.now += 1000
			r.postAndFinish(fmt.Sprintf("claims/n%d-%d/%d", night, i%100, i))
		}
		if records, _ := r.sizeOfDay(); records > 2*(dayhistory.MaxSeries+1) {
			t.Errorf("%d records", records)
		}
		if all, own := r.doneToday("claims/**"), r.doneToday(fmt.Sprintf("claims/n%d-0/**", night)); all != 200 || own != 2 {
			t.Errorf("night %d has %d done items, and %d in its first run", night, all, own)
		}
		r.twin = r.restored()
	}
}

// A token may ask for any pattern within its keys.
func TestTheDayCountsNoItemOutsideThePattern(t *testing.T) {
	r := forgetfulQueue(t, MaxLevel)
	for run := range dayhistory.MaxSeries + 2 {
		r.postAndFinish(fmt.Sprintf("claims/%d/mine", run))
		r.postAndFinish(fmt.Sprintf("claims/%d/theirs", run))
	}
	r.passMinutes(5)
	for pattern, want := range map[string]uint64{"": 68, "claims/0/**": 2, "claims/0/m*": 0, "claims/33/**": 0, "claims/3*/**": 0} {
		if got := r.doneToday(pattern); got != want {
			t.Errorf("%q has %d done items, want %d", pattern, got, want)
		}
	}
}

func TestTheDayBeginsAtLevel5AndSurvivesSettingsClocksAndARestore(t *testing.T) {
	r := forgetfulQueue(t, state.Level4)
	r.postAndFinish("claims/a/old")
	r.do(levelOf(state.Level5))
	for i, shift := range []int64{0, -5 * dayhistory.MinuteMs, 0} {
		r.wallShift = shift
		r.passMinutes(1)
		r.postAndFinish(fmt.Sprint("claims/a/", i))
	}
	r.must("board.set default claims/** leased")
	if got := r.finishJob(r.upload()); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		t.Fatal(got)
	}
	if r.passMinutes(1); r.doneToday("") != 3 {
		t.Errorf("%d done items, want 3", r.doneToday(""))
	}
}

func TestARunKnowsItsTimesAfterRetention(t *testing.T) {
	r := forgetfulQueue(t, MaxLevel)
	wantTimes := func(began, ended int64) {
		t.Helper()
		if runs, _, _ := insight.RunsOf(r.board(), "", "", 0, false); runs[0].BeganWallMs != began || runs[0].EndedWallMs != ended {
			t.Errorf("got %+v, want %d to %d", runs[0], began, ended)
		}
	}
	for range 2 { // the second run has the name of the first
		r.passMinutes(60)
		r.postMany(4, &boardpb.Item{Key: "claims/a/%d"})
		wantTimes(0, 0)
		r.passMinutes(1)
		r.finishNext("claims/**")
		began := r.board().Wall()
		for range 3 {
			wantTimes(began, 0)
			r.passMinutes(1)
			r.finishNext("claims/**")
		}
		wantTimes(began, r.board().Wall())
		r.must("purge claims/** done")
	}
	r.postAndFinish("claims/a/last")
	if runs, _, _ := insight.RunsOf(r.board(), "", "", 0, false); runs[0].Removed != 8 {
		t.Errorf("got %+v, want 8 removed items", runs[0])
	}
}
