//go:build workers

package workers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A reaction is what the provider does with a call.
type reaction string

const (
	accepted reaction = "accepted"
	refused  reaction = "refused" // the job fails when it reads this
	slow     reaction = "slow"    // it is accepted, but late enough for a job beside it to kill the worker
	hangs    reaction = "hangs"   // until the worker is dead
	kills    reaction = "kills"   // the worker is killed during this call, and restarted
)

// A queueScenario happens to all items of a worker. Those with "bad" in their names must be parked, and the others done.
type queueScenario struct {
	name     string
	items    string
	style    string // of the job: one-call, or paid, whose three steps add 100 tokens for each call
	options  string // TTL and RETRY_FOR in seconds, and SLOTS, as variables
	fair     bool
	provider func(call) reaction

	goodCalls, badCalls string // regular expressions for all calls of an item
	reason              string // and for why a bad item is parked
	pausedMs            int64  // of a bad item
	tokens              float64
}

// A call is the nth of its name for its item.
type call struct {
	item, name string
	nth        int
	hasCalled  func(item string) bool
}

// Unless its scenario sets MAX_ATTEMPTS, a worker allows two attempts, which keeps the pauses short.
func queueScenarios() []queueScenario {
	return []queueScenario{
		{name: "a short outage on three items", items: "a b c", style: "one-call", options: "RETRY_FOR=60 SLOTS=4", provider: refuseTwice, goodCalls: "ask ask ask"},
		{
			name: "bad items end when their pauses add up", items: "a bad-1 b c bad-2 d", style: "one-call", options: "RETRY_FOR=2 SLOTS=4",
			provider: refuseBadItems, goodCalls: "ask", badCalls: "ask ask ask ask", reason: "refused",
			pausedMs: 3000, // with the second before the try on another slot
		},
		{
			name: "one of two providers is down", items: "red/1 red/2 red/3 red/4 red/5 blue/1 blue/2 blue/3 blue/4 blue/5 blue/6 blue/last", style: "one-call",
			options: "RETRY_FOR=60", fair: true, provider: refuseRedTeam, goodCalls: "ask( ask)*",
		},
		// The command line's guard frees the items of its killed worker. Those of the other workers expire.
		{
			name: "one of four items kills its worker", items: "a b bad c", style: "one-call", options: "SLOTS=4 TTL=5",
			provider: killForBadItem, goodCalls: "ask ask", badCalls: "ask ask", reason: "crash",
		},
		{
			name: "additions outlast a crash after a step and a failed step", items: "a", style: "paid", options: "RETRY_FOR=60 TTL=5 MAX_ATTEMPTS=3",
			provider: interruptSteps, goodCalls: "1 after-1 after-1 2 after-1 2 after-2 3 after-3", tokens: 400,
		},
	}
}

func refuseTwice(c call) reaction {
	if c.nth <= 2 {
		return refused
	}
	return accepted
}

func refuseBadItems(c call) reaction {
	if isBad(c.item) {
		return refused
	}
	return accepted
}

// refuseRedTeam lasts until the blue team has finished, and for more attempts than the first red item has.
func refuseRedTeam(c call) reaction {
	switch {
	case path.Dir(c.item) == "red" && !c.hasCalled("blue/last"):
		return refused
	case c.item == "red/1":
		return refuseTwice(c)
	}
	return accepted
}

func killForBadItem(c call) reaction {
	switch {
	case isBad(c.item):
		return kills
	case c.nth == 1:
		return hangs
	}
	return slow
}

func interruptSteps(c call) reaction {
	switch {
	case c.nth == 1 && c.name == "after-1":
		return kills
	case c.nth == 1 && c.name == "2":
		return refused
	}
	return accepted
}

func isBad(item string) bool { return strings.Contains(item, "bad") }

func TestEveryWorkerParksOnlyBadItemsAndCountsEachCall(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup // the scenarios mostly wait, so together they take the turn of one parallel test
	for _, c := range queueScenarios() {
		all.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				q := newQueueStage(t, c)
				q.awaitEach("end all its items", func(w *worker) bool {
					q.restartDoomedWorkers()
					counts := q.queueOf(w).GetCounts()
					return counts.GetDone()+counts.GetParked() == uint64(len(q.keysOf(w)))
				})
				for _, w := range q.workers {
					q.judgeQueue(w)
				}
			})
		})
		if workersSystem().wine { // its one server takes minutes to start the workers of all scenarios at once
			all.Wait()
		}
	}
	all.Wait()
}

// A queueStage has one node, because its scenarios break only providers and workers.
type queueStage struct {
	*stage
	plan   queueScenario
	env    []string
	doomed sync.Map // the names of the workers that are to be killed
}

func newQueueStage(t *testing.T, c queueScenario) *queueStage {
	q := &queueStage{plan: c, stage: &stage{scenario: scenario{relayed: true, options: "MAX_ATTEMPTS=2 " + c.options},
		t: t, dir: t.TempDir(), asked: map[string][]string{}}}
	q.env = q.startCluster()
	provider := httptest.NewServer(q)
	t.Cleanup(provider.Close)
	for name := range workersSystem().commands() {
		w := &worker{name: name}
		w.first = q.keysOf(w)[0]
		for _, key := range q.keysOf(w) {
			_, err := q.board.Set(t.Context(), key, fmt.Appendf(nil, "%q", c.style+" "+provider.URL+"/"+key), client.SetOptions{})
			q.check(err)
		}
		if c.fair {
			_, err := q.board.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: &boardpb.QueueSet{Pattern: w.pattern(), Fair: new(true)}}})
			q.check(err)
		}
		q.start(w, q.env)
		q.workers = append(q.workers, w)
	}
	return q
}

func (q *queueStage) keysOf(w *worker) (keys []string) {
	for item := range strings.FieldsSeq(q.plan.items) {
		keys = append(keys, path.Join("claims", w.name, item))
	}
	return keys
}

func (q *queueStage) queueOf(w *worker) *wirepb.QueueAnswer {
	queue, _, err := q.board.QueueWithSums(q.t.Context(), w.pattern(), client.ReadOptions{})
	q.check(err)
	return queue
}

// ServeHTTP is the provider.
func (q *queueStage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, name := q.record(r)
	workerName, item, _ := strings.Cut(strings.TrimPrefix(key, "claims/"), "/")
	alike := slices.DeleteFunc(strings.Fields(q.callsOf(key)), func(other string) bool { return other != name })
	answer := q.plan.provider(call{item: item, name: name, nth: len(alike),
		hasCalled: func(item string) bool { return q.callsOf(path.Join("claims", workerName, item)) != "" }})
	var due <-chan time.Time
	switch answer {
	case accepted, refused:
		due = time.After(0)
	case slow:
		due = time.After(300 * time.Millisecond)
	case kills:
		q.doomed.Store(workerName, true)
	case hangs:
	}
	select {
	case <-due:
		_, _ = w.Write([]byte(answer))
	case <-r.Context().Done():
	case <-q.t.Context().Done():
	}
}

// restartDoomedWorkers spares a worker until all its items have begun, so that they are lost together.
func (q *queueStage) restartDoomedWorkers() {
	for _, w := range q.workers {
		allBegan := !slices.ContainsFunc(q.keysOf(w), func(key string) bool { return q.callsOf(key) == "" })
		if allBegan && q.doomed.CompareAndDelete(w.name, true) {
			w.kill()
			q.start(w, q.env)
		}
	}
}

func (q *queueStage) judgeQueue(w *worker) {
	for _, key := range q.keysOf(w) {
		l := q.item(key).GetLease()
		endedRight, calls := l.Status() == done, q.plan.goodCalls
		if isBad(key) {
			explained := regexp.MustCompile(q.plan.reason).MatchString(l.Reason)
			endedRight, calls = l.Status() == parked && explained && l.GetRetries().GetPausedMs() == q.plan.pausedMs, q.plan.badCalls
		}
		if !endedRight || !regexp.MustCompile("^"+calls+"$").MatchString(q.callsOf(key)) {
			q.t.Errorf("%s is %v (%s; %v) after the calls %s\n%s", key, l.Status(), l.Reason, l.Retries, q.callsOf(key), w.output())
		}
	}
	var tokens float64
	for _, sum := range q.queueOf(w).Sums {
		tokens += sum.Value
	}
	if tokens != q.plan.tokens {
		q.t.Errorf("%s has reported %v tokens, and the provider has billed %v\n%s", w.name, tokens, q.plan.tokens, w.output())
	}
}
