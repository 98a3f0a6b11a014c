//go:build medium || long

package fsm

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/node/schedule"
)

// modelSchedule is due at the multiples of a period, so that the model needs no calendar.
type modelSchedule struct {
	name, times string
	periodMs    int64

	paused    bool
	throughMs int64 // the items so far stand for all due times up to here
	lastItem  string
	lastPos   uint64 // its place in the order of posting, because another schedule may use the key again
	posted    map[int64]bool
}

// scheduleWalk runs schedules beside other triggers, retention and a cap, under leaders whose commands come late, twice or never.
type scheduleWalk struct {
	*scheduleRig
	dice        *rand.Rand
	seen        map[string]int
	schedules   []*modelSchedule
	proposed    []*boardpb.Command
	wrongClocks bool  // if so, missed times cannot be counted exactly
	clockOffMs  int64 // how wrong the leader's clock is
	limit       int   // the budget of a log entry; 0 is the real one
}

func TestNoDueTimePostsTwiceAndNoneIsLost(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *triggerWalks) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &scheduleWalk{scheduleRig: newScheduleRig(t), dice: rand.New(rand.NewPCG(seed, 6)), seen: seen,
				wrongClocks: seed%2 == 1, limit: []int{0, limits.ChangeWork, 8 * limits.ChangeWork}[seed%3]}
			w.walk()
		})
	}
	for _, what := range []string{"on time", "missed", "rewind", "ignored", "last_item", "full", "after parked", "after removed", "shared key"} {
		if seen[what] == 0 {
			t.Errorf("no walk met the case %q", what)
		}
	}
}

func (w *scheduleWalk) walk() {
	w.setCap(1 << 30)
	w.must("append facts/ballast %s", jsonOf("", 60_000))
	w.must(`op trigger_add {name: "check" on: "claims/s-*" post: "claims/check-" event: TRIGGER_EVENT_DONE}`)
	w.must(`op trigger_add {name: "stall" on: "claims/s-*" post: "claims/notify-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 5000}`)
	w.schedules = []*modelSchedule{{name: "a", times: "every_ms: 1000", periodMs: 1000}, {name: "b", times: "every_ms: 60000", periodMs: 60_000},
		{name: "c", times: `cron: "*/2 * * * *" tz: "Europe/Oslo"`, periodMs: 120_000}}
	for _, s := range w.schedules {
		s.posted, s.throughMs = map[int64]bool{}, w.wall()
		w.add(s)
	}
	for range 600 {
		w.step()
	}
	w.calmDown()
	everyBoardReplays(w.t, w.fsm.View())
}

func (w *scheduleWalk) oneOf(options ...int64) int64 { return options[w.dice.IntN(len(options))] }

func (w *scheduleWalk) step() {
	s := w.schedules[w.dice.IntN(len(w.schedules))]
	switch n := w.dice.IntN(100); {
	case n < 20:
		w.now += 100
		w.wallShift += w.oneOf(400, 900, 900, 30_000, 60_000, 60_000, 3_600_000)
	case n < 40:
		w.lead()
	case n < 45:
		w.proposed = append(w.proposed, w.due()...)
	case n < 53 && len(w.proposed) > 0:
		w.deliver(w.proposed[max(0, len(w.proposed)-1-w.dice.IntN(8))])
	case n < 78:
		w.work(s)
	case n < 82:
		w.run("purge claims/* %s", []string{"done", "parked"}[n%2])
	case n < 88:
		w.elect(w.oneOf(0, 0, 0, 5000, -5000, -200_000, -scheduleDayMs, scheduleYearMs, -scheduleYearMs))
	case n < 90:
		w.fsm, w.twin = w.restored(), w.fsm
		machineOf(w.fsm).state.Budget().Limit, machineOf(w.twin).state.Budget().Limit = w.limit, w.limit
	case n < 93:
		w.setCap(w.oneOf(65_536, 1<<30, 1<<30))
	case n < 97:
		w.setPaused(s, n == 93)
	case n < 98:
		w.add(s)
	default:
		w.run(`op queue_set {pattern: "claims/s-*" paused: %t}`, w.dice.IntN(4) == 0)
	}
}

func (w *scheduleWalk) add(s *modelSchedule) {
	w.must(`op trigger_add {name: %q post: "claims/s-" schedule {%s}}`, s.name, s.times)
}

func (w *scheduleWalk) setCap(bytes int64) {
	w.settle()
	w.must("board.set default max_board=%d claims/* leased keep:1 ; facts/** append", bytes)
}

func (w *scheduleWalk) setPaused(s *modelSchedule, paused bool) {
	if w.must(`op trigger_add {name: %q schedule {paused: %t}}`, s.name, paused); s.paused && !paused {
		s.throughMs = w.wall()
	}
	s.paused = paused
}

func (w *scheduleWalk) elect(clockOffMs int64) {
	if w.planner = (schedule.Planner{}); w.wrongClocks {
		w.wallShift, w.clockOffMs = w.wallShift-w.clockOffMs+clockOffMs, clockOffMs
	}
	w.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
}

func (w *scheduleWalk) work(s *modelSchedule) {
	w.settle()
	l := w.board().Lease(s.lastItem)
	switch {
	case l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD:
		w.run([]string{"complete %s gen=%d", "complete %s gen=%d", "fail %s gen=%d park", "release %s gen=%d"}[w.dice.IntN(4)], l.Key, l.Generation)
	case l.Pending() && w.dice.IntN(4) == 0:
		w.run(`op cancel_items {items {pattern: %q}}`, l.Key)
	case l.Pending():
		w.run("claim %s", l.Key)
	}
}

// lead does one round of the leader. Each due time must then have its item, or the schedule must say what holds it up.
func (w *scheduleWalk) lead() {
	for _, c := range w.due() {
		w.proposed = append(w.proposed, c)
		w.deliver(c)
	}
	for t := range w.board().Triggers {
		if s := w.named(t.Name); s != nil && !s.paused && !w.wrongClocks {
			heldUp := schedule.StatusOf(w.board(), t, w.wall()).HeldUp
			if w.seen[heldUp]++; w.owes(s) != (heldUp != "") {
				w.t.Fatalf("at %d, %s has posted through %d, and is held up by %q", w.wall(), s.name, s.throughMs, heldUp)
			}
		}
	}
}

func (w *scheduleWalk) owes(s *modelSchedule) bool {
	return w.wall()/s.periodMs != s.throughMs/s.periodMs
}

func (w *scheduleWalk) named(name string) *modelSchedule {
	for _, s := range w.schedules {
		if s.name == name {
			return s
		}
	}
	return nil
}

func (w *scheduleWalk) deliver(c *boardpb.Command) {
	s := w.named(c.GetScheduleDue().Name)
	last := w.board().Lease(s.lastItem)
	switch key := w.apply(c).Key; {
	case c.GetScheduleDue().Rewind:
		w.seen["rewind"]++
	case key == "":
		w.seen["ignored"]++
	case s.paused || last.Pending() && last.PostedPos == s.lastPos:
		w.t.Fatalf("%s posted while it was paused (%t), or beside %v", s.name, s.paused, last)
	default:
		w.note("after parked", last.GetState() == boardpb.LeaseState_LEASE_STATE_PARKED)
		w.note("after removed", s.lastItem != "" && !last.GetPosted())
		w.note("shared key", !strings.HasSuffix(key, "Z"))
		w.checkItem(s, key)
	}
}

func (w *scheduleWalk) note(what string, happened bool) {
	if happened {
		w.seen[what]++
	}
}

func (w *scheduleWalk) checkItem(s *modelSchedule, key string) {
	var input struct {
		Due    time.Time
		Missed int64
	}
	if err := json.Unmarshal([]byte(w.valueAt(key, w.board().Lease(key).PostedVersion)), &input); err != nil {
		w.t.Fatal(err)
	}
	due := input.Due.UnixMilli()
	switch {
	case s.posted[due]:
		w.t.Fatalf("%s posted %v twice", s.name, input.Due)
	case due%s.periodMs != 0, due > w.board().Wall(), !strings.Contains(key, input.Due.UTC().Format("2006-01-02T15-04-05Z")):
		w.t.Fatalf("at %d, %s posted %s for %v", w.wall(), s.name, key, input.Due)
	case !w.wrongClocks && input.Missed+1 != due/s.periodMs-s.throughMs/s.periodMs:
		w.t.Fatalf("%s had posted through %d, and now %+v", s.name, s.throughMs, input)
	}
	w.note("on time", input.Missed == 0)
	w.note("missed", input.Missed > 0)
	s.posted[due], s.throughMs, s.lastItem = true, due, key
	s.lastPos = w.board().Lease(key).PostedPos
}

// calmDown ends all trouble. Whatever came before, each schedule must then post its newest time.
func (w *scheduleWalk) calmDown() {
	w.elect(0)
	w.setCap(1 << 30)
	for _, s := range w.schedules {
		w.setPaused(s, false)
	}
	w.lead()
	for range 3 {
		for _, s := range w.schedules {
			w.settle()
			w.run(`op cancel_items {items {pattern: %q}}`, s.lastItem)
		}
		w.wallShift += 180_000
		w.lead()
		for _, s := range w.schedules {
			if w.owes(s) {
				w.t.Fatalf("at %d, %s has posted only through %d", w.wall(), s.name, s.throughMs)
			}
		}
	}
}
