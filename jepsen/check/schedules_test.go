//go:build medium || long

package check_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

// scheduleRun is the history of a schedule that is due every two seconds.
type scheduleRun struct {
	history.History
	trace *traceOf
	rev   uint64
	last  *boardpb.Event
}

func (r *scheduleRun) add(s *boardpb.Schedule) *scheduleRun {
	r.rev++
	op := &boardpb.TriggerAdd{Name: "poll", Post: "claims/poll-", Schedule: s}
	r.trace.do("", 0, &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: op}}, ok(r.rev, 0))
	return r
}

func (r *scheduleRun) pause(paused bool) *scheduleRun {
	return r.add(&boardpb.Schedule{Paused: &paused})
}

func (r *scheduleRun) tell(e *boardpb.Event) *scheduleRun {
	r.rev++
	e.Rev, r.last = r.rev, e
	r.Feed = append(r.Feed, history.Told{Watcher: "pages", Board: theBoard, Event: e})
	return r
}

// post posts the item of a second of the run, and lets a worker claim it.
func (r *scheduleRun) post(second, missed int) *scheduleRun {
	due := r.Run.Began.Add(time.Duration(second) * time.Second)
	key := "claims/poll-" + due.Format("2006-01-02T15-04-05Z")
	input := fmt.Sprintf(`{"trigger":"poll","due":%q,"missed":%d}`, due.Format(time.RFC3339), missed)
	r.Ops = append(r.Ops, history.Op{ID: r.rev, Kind: history.ClaimNext, Outcome: history.OK, Result: history.Result{Key: key, Value: input}})
	return r.tell(&boardpb.Event{Kind: boardpb.Kind_KIND_POST, Key: key, WallMs: due.UnixMilli()})
}

func (r *scheduleRun) end(how boardpb.Kind) *scheduleRun {
	return r.tell(&boardpb.Event{Kind: how, Key: r.last.Key})
}

func (r *scheduleRun) done() *scheduleRun { return r.end(boardpb.Kind_KIND_COMPLETE) }

func (r *scheduleRun) jumpAhead() *scheduleRun {
	r.Faults = append(r.Faults, history.Fault{Name: "clock"})
	return r.post(3600, 1798).done()
}

func TestEachDueTimePostsOnceOrIsCounted(t *testing.T) {
	for _, c := range []struct {
		name, want string
		goOn       func(*scheduleRun)
	}{
		{"the next time", "", func(r *scheduleRun) { r.done().post(4, 0) }},
		{"missed times", "", func(r *scheduleRun) { r.done().post(8, 2) }},
		{"after a parked item", "", func(r *scheduleRun) { r.end(boardpb.Kind_KIND_PARK).post(4, 0) }},
		{"a pause drops times", "", func(r *scheduleRun) { r.done().pause(true).pause(true).pause(false).post(8, 0) }},
		{"a clock that was ahead", "", func(r *scheduleRun) { r.done().jumpAhead().post(6, 0) }},
		{"twice under one key", "Y1", func(r *scheduleRun) { r.done().post(4, 0).done().post(4, 0) }},
		{"twice under two keys", "Y1", func(r *scheduleRun) { r.done().post(4, 0).done().post(4, 0).last.Key += "-2" }},
		{"again after a rewind", "Y1", func(r *scheduleRun) { r.done().post(4, 0).done().jumpAhead().post(2, 0) }},
		{"a time is dropped", "Y2", func(r *scheduleRun) { r.done().post(6, 0) }},
		{"a time is counted twice", "Y2", func(r *scheduleRun) { r.done().post(4, 1) }},
		{"a time that is not due", "Y2", func(r *scheduleRun) { r.done().post(5, 0) }},
		{"another time in the input", "Y2", func(r *scheduleRun) { r.done().post(4, 0); r.Ops[1].Result.Value = r.Ops[0].Result.Value }},
		{"during a pause", "Y3", func(r *scheduleRun) { r.done().pause(true).post(4, 0) }},
		{"beside the last item", "Y3", func(r *scheduleRun) { r.end(boardpb.Kind_KIND_FAIL).post(4, 0) }},
		{"too early", "Y3", func(r *scheduleRun) { r.done().post(4, 0).last.WallMs-- }},
		{"silent after the heal", "Y4", func(r *scheduleRun) { r.done() }},
		{"silenced by a clock", "Y4", func(r *scheduleRun) { r.done().jumpAhead() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &scheduleRun{trace: newTrace().lead(2)}
			r.Run = history.Run{Board: theBoard, Workload: "schedules", Began: time.Unix(1e9, 0).UTC(), Healed: 3 * time.Second, Ended: time.Minute}
			c.goOn(r.add(&boardpb.Schedule{EveryMs: 2000}).post(2, 0))
			r.Applied = r.trace.records
			isOfOthers := func(f check.Finding) bool { return !strings.HasPrefix(f.Checker, "Y") }
			fires(t, c.want, slices.DeleteFunc(check.Whole(&r.History).Findings, isOfOthers))
		})
	}
}
