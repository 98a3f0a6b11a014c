package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node/schedule"
)

const scheduleDayMs, scheduleYearMs = 86_400_000, 365 * 86_400_000

// scheduleRig adds the leader's part to a state machine.
type scheduleRig struct {
	*queueRig
	planner schedule.Planner
}

func newScheduleRig(t testing.TB) *scheduleRig { return &scheduleRig{queueRig: newRoomyQueue(t)} }

func (r *scheduleRig) wall() int64 { return 1_700_000_000_000 + r.now + r.wallShift }

func (r *scheduleRig) due() []*boardpb.Command { return r.planner.Due(r.fsm.View(), r.wall()) }

// postsAfter moves the clock, and then finishes and purges what gets posted. It returns the inputs.
func (r *scheduleRig) postsAfter(ms int64) (inputs string) {
	r.wallShift += ms
	for _, c := range r.due() {
		if key := r.apply(c).Key; key != "" {
			grant := r.must("claim %s", key)
			inputs += string(grant.Value)
			r.must("complete %s gen=%d", key, grant.Generation)
			r.must("purge %s done", key)
		}
	}
	return inputs
}

func (r *scheduleRig) status() (s schedule.Status) {
	for t := range r.board().Triggers {
		s = schedule.StatusOf(r.board(), t, r.wall())
	}
	return s
}

const addNightly = `op trigger_add {name: "n" post: "claims/n-" schedule {cron: "0 22 * * *" tz: "Europe/Oslo"}}`

func TestAClockThatWasAYearAheadNeitherSilencesAScheduleNorRepeatsATime(t *testing.T) {
	r := newScheduleRig(t)
	r.must(addNightly)
	if got := r.postsAfter(scheduleYearMs); !strings.Contains(got, `"due":"2024-11-13T22:00:00+01:00","missed":364`) {
		t.Fatal(got)
	}
	for range 2 * limits.MaxDueSpans { // each leaves a span
		r.postsAfter(2 * scheduleDayMs)
	}
	r.postsAfter(-r.wallShift)
	const lastPosted = 365 + 4*limits.MaxDueSpans
	for day := 1; day < lastPosted+3; day++ {
		wasAhead := day >= 365 && day <= lastPosted
		switch got := r.postsAfter(scheduleDayMs); {
		case !wasAhead && !strings.Contains(got, `"missed":0`):
			t.Fatalf("day %d posted %q", day, got)
		case wasAhead && day%2 == 1 && got != "":
			t.Fatalf("day %d was posted again: %s", day, got)
		}
	}
}

func TestAClockThatWasBehindBringsUpNoTimeFromBeforeASchedule(t *testing.T) {
	r := newScheduleRig(t)
	r.must(addNightly)
	if got := r.postsAfter(-scheduleYearMs) + r.postsAfter(scheduleYearMs); got != "" {
		t.Error(got)
	}
	if got := r.postsAfter(scheduleDayMs); !strings.Contains(got, `"missed":0`) {
		t.Errorf("the next day posted %q", got)
	}
}

func TestAScheduleThatIsHeldUpSaysWhyAndFillsNoLog(t *testing.T) {
	r := newScheduleRig(t)
	r.must("board.set default max_board=65536 claims/* leased ; facts/** append")
	r.must(addNightly)
	r.fill()
	wantHeldUp := func(cause string) {
		t.Helper()
		if got, due := r.status(), r.due(); got.HeldUp != cause || len(due) > 0 {
			t.Fatalf("got %+v and the commands %v, want %q and none", got, due, cause)
		}
	}
	r.postsAfter(scheduleDayMs)
	wantHeldUp("full")
	r.must("board.set default max_board=1000000 claims/* leased ; facts/** append ; results/*/** owned")
	r.wallShift += 10_000
	r.apply(r.due()[0])
	wantHeldUp("")
	r.wallShift += scheduleDayMs
	wantHeldUp("last_item")
	r.finishNext("claims/*")
	r.must("board.close default")
	wantHeldUp("")
}

func TestAnImportChecksSchedules(t *testing.T) {
	for name, change := range map[string]func(*boardpb.Trigger){
		"":                   func(*boardpb.Trigger) {},
		"no schedule":        func(t *boardpb.Trigger) { t.Schedule = nil },
		"no progress":        func(t *boardpb.Trigger) { t.Progress = nil },
		"no interval":        func(t *boardpb.Trigger) { t.Schedule = &boardpb.Schedule{} },
		"no JSON":            func(t *boardpb.Trigger) { t.Schedule.Value = []byte("{") },
		"a mark before 1970": func(t *boardpb.Trigger) { t.Progress.MarkMs = -1 },
		"spans that overlap": func(t *boardpb.Trigger) { t.Progress.Posted = append(t.Progress.Posted, t.Progress.Posted...) },
		"another event":      func(t *boardpb.Trigger) { t.Event, t.On = boardpb.TriggerEvent_TRIGGER_EVENT_WRITE, "plan" },
	} {
		r := newScheduleRig(t)
		r.must(addNightly)
		got := forge(t, r.rig, func(one *boardpb.SnapshotRecord) {
			if one.GetTrigger() != nil {
				change(one.GetTrigger())
			}
		})
		if taken := got.Outcome == boardpb.Outcome_OUTCOME_OK; taken != (name == "") {
			t.Errorf("%q: %v", name, got)
		}
	}
}

func TestAScheduleThatTheLeaderCannotReadIsHeldUp(t *testing.T) {
	r := newScheduleRig(t)
	r.must(`op trigger_add {name: "n" post: "claims/n-" schedule {cron: "@daily" tz: "Mars/Olympus"}}`)
	if got := r.postsAfter(scheduleYearMs); got != "" || r.status().HeldUp != "unreadable" {
		t.Errorf("it posted %q, and stands at %+v", got, r.status())
	}
}

func TestAScheduleKeepsItsZoneThroughAnInterval(t *testing.T) {
	for level, want := range map[uint32]string{state.Level6: "T22:00:00Z", state.Level7: "T22:00:00+01:00"} {
		r := &scheduleRig{queueRig: newRoomyQueueAt(t, level)}
		r.must(addNightly)
		r.must(`op trigger_add {name: "n" post: "claims/n-" schedule {every_ms: 60000}}`)
		got := forge(t, r.rig, func(one *boardpb.SnapshotRecord) {
			if one.GetTrigger() != nil && state.RecordLevel(one) != level {
				t.Errorf("at level %d, the stored interval needs level %d", level, state.RecordLevel(one))
			}
		})
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Errorf("at level %d, the interval cannot be imported: %v", level, got)
		}
		r.must(`op trigger_add {name: "n" post: "claims/n-" schedule {cron: "0 22 * * *"}}`)
		if next := r.status().Next[0]; !strings.HasSuffix(next, want) {
			t.Errorf("at level %d, it is due at %s", level, next)
		}
	}
}

func with250Schedules(b *testing.B, times string) *scheduleRig {
	r := newScheduleRig(b)
	for i := range 250 {
		c := r.command(`op trigger_add {name: "s%d" post: "claims/s-" schedule {%s}}`, i, times)
		c.GetTriggerAdd().Schedule.Value = fmt.Appendf(nil, "%q", strings.Repeat("x", limits.MaxScheduleValueBytes-2))
		r.apply(c)
	}
	return r
}

// BenchmarkSchedulesAfterAYear makes 250 schedules with one prefix and the largest values due at once.
func BenchmarkSchedulesAfterAYear(b *testing.B) {
	for name, times := range map[string]string{"every second": "every_ms: 1000", "every minute": `cron: "* * * * *" tz: "Europe/Oslo"`} {
		b.Run(name, func(b *testing.B) {
			var planning, applying int64
			for b.Loop() {
				r := with250Schedules(b, times)
				r.wallShift += scheduleYearMs
				began := processorTime(b)
				commands := r.due()
				planning = max(planning, processorTime(b)-began)
				for some := range slices.Chunk(commands, 32) { // as many as a leader has on their way at once
					entry, began := r.entry(some...), processorTime(b)
					r.fsm.Apply(entry)
					applying = max(applying, processorTime(b)-began)
				}
				if r.board().Counts()[0].Ready != 250 {
					b.Fatal(r.board().Counts()[0])
				}
			}
			b.ReportMetric(float64(planning)/1e6, "leader-cpu-ms")
			b.ReportMetric(float64(applying)/1e6, "worst-entry-cpu-ms")
		})
	}
}

// BenchmarkSchedulesNotDue is what the leader does once a second, with the tick that makes it look at all of them.
func BenchmarkSchedulesNotDue(b *testing.B) {
	r := with250Schedules(b, `cron: "0 22 * * *" tz: "Europe/Oslo"`)
	r.due()
	for b.Loop() {
		if r.apply(tickCommand()); len(r.due()) > 0 {
			b.Fatal("a schedule is due")
		}
	}
}

func TestANewItemUnderTheKeyOfTheLastOneHoldsUpNoSchedule(t *testing.T) {
	for level, want := range map[uint32]string{state.Level6: "last_item", MaxLevel: ""} {
		r := &scheduleRig{queueRig: newRoomyQueueAt(t, level)}
		r.must(addNightly)
		r.wallShift += scheduleDayMs
		key := r.apply(r.due()[0]).Key
		r.finishItem(key)
		r.must("purge %s done", key)
		r.must("enqueue %s 1", key)
		r.wallShift += scheduleDayMs
		if heldUp, posted := r.status().HeldUp, r.postsAfter(0); heldUp != want || (posted == "") != (want != "") {
			t.Errorf("at level %d, the schedule is held up by %q, and posts %q", level, heldUp, posted)
		}
	}
}
