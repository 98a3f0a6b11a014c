package workload

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/jepsen/internal/terms"
)

const (
	syncWaitAtMost   = 900 * time.Millisecond // below the patience of a first try
	syncLease        = 3 * time.Second
	provisionalLease = 12 * time.Second // a grant to a waiting claim needs a confirmation only if its lease is so long
	crashEvery       = 3 * time.Second
	lastStep         = "step-last" // every attempt stores it anew, so that no two attempts have the same result
)

// A syncWorker plays a worker of the TypeScript or Python package. It works in rounds: each is one request with all that its
// jobs have ready.
type syncWorker struct {
	syncLane
	slots   []*syncSlot
	crashes bool
	crashed time.Time  // when a slot last fell silent
	stale   []*syncJob // its jobs
	values  int        // how many values of steps it has made
}

// A syncSlot holds its jobs in a loop of its own.
type syncSlot struct {
	size     int
	loop     string // "" until it is opened
	opened   time.Time
	keepLoop context.CancelFunc
	jobs     []*syncJob
}

// A syncJob is one attempt.
type syncJob struct {
	terms.SyncGrant
	lease string
	paid  int
}

// A plannedPart is a part with the slot and the job that its outcome concerns.
type plannedPart struct {
	terms.SyncPart
	slot *syncSlot // nil if the job's slot has crashed
	job  *syncJob  // nil if the part only claims
}

func newSyncWorker(e Env, i int, canceller *client.Board) (*syncWorker, error) {
	web, err := e.dialHTTP(fmt.Sprintf("worker-%d", i+1), i%len(e.Cluster.Nodes()))
	w := &syncWorker{slots: []*syncSlot{{size: 1}, {size: 3}, {size: 1}}, crashes: i == 0}
	w.syncLane = syncLane{web: web, canceller: canceller, dice: e.dice(i), lease: syncLease}
	if i == 1 {
		w.lease = provisionalLease
	}
	return w, err
}

// run works until ctx ends. Slots crash, and the network plays tricks, only while the load lasts.
func (w *syncWorker) run(ctx, load context.Context) {
	defer w.web.close()
	var keepers sync.WaitGroup
	defer keepers.Wait()
	defer w.copies.Wait()
	pace := w.web.env.pace(len(w.slots))
	for rest(ctx, time.Duration(1+w.dice.Int64N(int64(pace)))) {
		for _, slot := range w.slots {
			w.openLoop(ctx, slot, &keepers)
		}
		w.isCalm = load.Err() != nil
		parts, wait := w.plan()
		for i, outcome := range w.send(ctx, parts, wait) {
			parts[i].take(outcome)
		}
		if w.isCalm {
			w.dropIdleLoops()
		} else if w.crashes {
			w.crashNowAndThen()
		}
	}
}

// openLoop gives a slot a loop if it has none, and renews that loop with whatever it holds. So a grant of which the worker
// knows nothing does not expire.
func (w *syncWorker) openLoop(ctx context.Context, slot *syncSlot, keepers *sync.WaitGroup) {
	if slot.loop != "" {
		return
	}
	slot.loop = w.web.call(ctx, post("/loops", members{"ttl_ms": loopTTL.Milliseconds()})).Loop
	slot.opened = time.Now()
	ctx, slot.keepLoop = context.WithCancel(ctx)
	renewal, node := httpRequest{method: http.MethodPut, path: "/loops/" + slot.loop}, w.web.node
	keepers.Go(func() {
		for rest(ctx, syncLease/4) {
			node = w.web.nodeAfter(node)
			asked := node
			keepers.Go(func() { // a dead node must not hold up the next renewal
				ctx, cancel := context.WithTimeout(ctx, syncLease)
				defer cancel()
				w.web.try(ctx, asked, renewal)
			})
		}
	})
}

func (s *syncSlot) dropLoop() {
	s.keepLoop()
	s.loop, s.jobs = "", nil
}

// dropIdleLoops lets orphaned grants expire, so that a run that has some does not last until its bound.
func (w *syncWorker) dropIdleLoops() {
	for _, slot := range w.slots {
		if len(slot.jobs) == 0 && time.Since(slot.opened) > syncLease {
			slot.dropLoop()
		}
	}
}

// crashNowAndThen lets a slot fall silent while it has a job that has paid for a step.
func (w *syncWorker) crashNowAndThen() {
	slot := w.slots[w.dice.IntN(len(w.slots))]
	hasPaid := slices.ContainsFunc(slot.jobs, func(j *syncJob) bool { return j.paid > 0 })
	if hasPaid && len(w.stale) == 0 && time.Since(w.crashed) > crashEvery {
		w.stale, w.crashed = slot.jobs, time.Now()
		slot.dropLoop()
	}
}

// plan returns the parts of the next request, and how long it waits for an item.
func (w *syncWorker) plan() (parts []plannedPart, wait time.Duration) {
	claim := func(slot *syncSlot) plannedPart {
		return plannedPart{SyncPart: terms.SyncPart{Claim: slot.size}, slot: slot}
	}
	if isIdle := !slices.ContainsFunc(w.slots, func(s *syncSlot) bool { return len(s.jobs) > 0 }); isIdle {
		slot := w.slots[w.dice.IntN(len(w.slots))]
		return []plannedPart{claim(slot)}, syncWaitAtMost - time.Duration(w.dice.Int64N(int64(syncWaitAtMost/2)))
	}
	for _, slot := range w.slots {
		if len(slot.jobs) == 0 && w.dice.IntN(3) == 0 { // slots that always claimed would seldom be idle together
			parts = append(parts, claim(slot))
		}
		for _, job := range slot.jobs {
			for _, part := range job.next(w.dice, w.newValue) {
				if endsSlot := ends(part) && len(slot.jobs) == 1; endsSlot && w.dice.IntN(4) > 0 {
					part.Claim = slot.size
				}
				parts = append(parts, plannedPart{part, slot, job})
			}
		}
	}
	if time.Since(w.crashed) > syncLease+time.Second { // the crashed slot had only been paused
		for _, job := range w.stale {
			parts = append(parts, plannedPart{SyncPart: job.pay(lastStep, w.newValue()), job: job})
		}
		w.stale = nil
	}
	return parts, 0
}

func (w *syncWorker) newValue() string {
	w.values++
	return fmt.Sprintf(`"%s made %d"`, w.web.name, w.values)
}

func ends(p terms.SyncPart) bool { return p.Do != terms.DoSteps && p.Do != terms.DoReport }

// take follows the outcome of a part.
func (p plannedPart) take(o partAnswer) {
	if p.slot == nil {
		return
	}
	if p.job != nil && (ends(p.SyncPart) || o.Outcome != "ok") {
		p.slot.jobs = slices.DeleteFunc(p.slot.jobs, func(j *syncJob) bool { return j == p.job })
	}
	for _, g := range o.Claims {
		p.slot.jobs = append(p.slot.jobs, &syncJob{SyncGrant: g.told(), lease: g.Lease})
	}
	if o.NoMore.Code == "loop_ended" || o.NoMore.Code == "not_found" {
		p.slot.dropLoop()
	}
}

// next returns what the job does in this round. It assumes that its steps get stored, because a refusal ends the job.
func (j *syncJob) next(dice *rand.Rand, newValue func() string) []terms.SyncPart {
	switch roll := dice.IntN(24); {
	case j.Steps == nil, roll == 0: // without its steps, the job cannot go on
		return []terms.SyncPart{j.part(terms.DoRelease)}
	case roll == 1:
		forget := j.part(terms.DoSteps)
		forget.Step = stepName(0)
		return []terms.SyncPart{forget, j.part(terms.DoFail)}
	case roll == 2:
		return []terms.SyncPart{j.pay(stepName(1), newValue()), j.part(terms.DoFail)}
	case roll < 6:
		j.paid++
		return []terms.SyncPart{j.withTotal(j.part(terms.DoReport))}
	}
	for i := range 2 {
		if j.Steps[stepName(i)] == "" {
			return []terms.SyncPart{j.pay(stepName(i), newValue())}
		}
	}
	last := j.pay(lastStep, newValue())
	var values []string
	for _, name := range slices.Sorted(maps.Keys(j.Steps)) {
		values = append(values, j.Steps[name])
	}
	j.paid += dice.IntN(2)
	complete := j.withTotal(j.part(terms.DoComplete))
	complete.Value = "[" + strings.Join(values, ",") + "]"
	return []terms.SyncPart{last, complete}
}

func (j *syncJob) part(do string) terms.SyncPart {
	return terms.SyncPart{Do: do, Key: j.Key, Generation: j.Generation}
}

func (j *syncJob) withTotal(p terms.SyncPart) terms.SyncPart {
	p.Total = j.paid
	return p
}

// pay runs a step, which costs a dollar.
func (j *syncJob) pay(name, value string) terms.SyncPart {
	j.paid++
	if j.Steps != nil {
		j.Steps[name] = value
	}
	p := j.withTotal(j.part(terms.DoSteps))
	p.Step, p.Value = name, value
	return p
}
