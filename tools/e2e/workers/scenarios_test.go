//go:build workers

package workers

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/tools/e2e/replace"
)

const (
	allCalls  = "1 2 3 4 5 6 result"
	ready     = boardpb.ItemStatus_ITEM_STATUS_READY
	done      = boardpb.ItemStatus_ITEM_STATUS_DONE
	parked    = boardpb.ItemStatus_ITEM_STATUS_PARKED
	cancelled = boardpb.ItemStatus_ITEM_STATUS_CANCELLED
)

// A scenario happens to the first of a worker's two items.
type scenario struct {
	name    string
	at      string // the provider holds this call until trouble has returned, or has released it
	answer  string // to that call, in place of the usual one
	options string // TTL and DRAIN_TIMEOUT in seconds, as variables
	relayed bool   // one node without TLS behind a relay, in place of a secured cluster
	trouble func(*stage)

	style      string // how the job writes its steps: plain, blocking, objects, one-name, or breaks-off to return a part when stopped
	quickItems int    // that the worker finishes beforehand
	oneAddress bool   // the workers are told only of the first node

	calls    string // that the provider gets in all
	attempts uint64
	status   boardpb.ItemStatus
	reason   string // a regular expression
	drains   bool   // the worker exits, and leaves its second item alone
}

func TestEveryWorkerMeetsEveryScenario(t *testing.T) {
	t.Parallel()
	large, unencodable := strings.Repeat("x", 600_000), "\xff"
	const tooLarge, noJSON = `too.large|600\d\d\d bytes`, `JSON|UTF-8`
	for _, c := range []scenario{
		{name: "killed in step 4", at: "4", options: "TTL=8", trouble: replaceWorkers, calls: "1 2 3 4 4 5 6 result", attempts: 2, status: done},
		{name: "cancel", at: "4", trouble: cancelItems, calls: "1 2 3 4", attempts: 1, status: cancelled},
		{name: "SIGTERM or Ctrl-C", at: "4", trouble: terminate, calls: allCalls, attempts: 1, status: done, drains: true},
		{name: "lost answer to a step", at: "4", relayed: true, trouble: loseAnswers("answer-4"), calls: allCalls, attempts: 1, status: done},
		{name: "lost answer to the result", at: "result", relayed: true, trouble: loseAnswers("result-of"), calls: allCalls, attempts: 1, status: done},
		{name: "killed leader", at: "4", trouble: killLeader, calls: allCalls, attempts: 1, status: done},
		{name: "outage in a step", at: "4", trouble: outage, calls: allCalls, attempts: 1, status: done},
		{name: "outage that outlasts the lease", at: "result", options: "TTL=8", trouble: outage, calls: allCalls, attempts: 1, status: done},
		{name: "step too large", at: "4", answer: large, calls: "1 2 3 4", attempts: 1, status: parked, reason: tooLarge},
		{name: "result too large", at: "result", answer: large, calls: allCalls, attempts: 1, status: parked, reason: tooLarge},
		{name: "step cannot be encoded", at: "4", answer: unencodable, calls: "1 2 3 4", attempts: 1, status: parked, reason: noJSON},
		{name: "result cannot be encoded", at: "result", answer: unencodable, calls: allCalls, attempts: 1, status: parked, reason: noJSON},
		{name: "replaced nodes", at: "4", trouble: replaceNodes, calls: allCalls, attempts: 1, status: done},
		{name: "the only address dies", at: "4", oneAddress: true, trouble: killFirstNode, calls: allCalls, attempts: 1, status: done},
		{name: "blocking job", at: "4", style: "blocking", quickItems: 20, trouble: answerLate, calls: allCalls, attempts: 1, status: done},
		{
			name: "steps that are not plain JSON", at: "4", style: "objects", options: "TTL=8", trouble: replaceWorkers,
			calls: "1 2 3 4 4 5 6 result", attempts: 2, status: done,
		},
		{name: "one name for all steps", at: "1", style: "one-name", calls: "1", attempts: 1, status: parked, reason: "its own name"},
		{name: "deadline for draining", at: "4", options: "DRAIN_TIMEOUT=1", trouble: outlastDraining, calls: "1 2 3 4", attempts: 1, status: ready, drains: true},
		{
			name: "job returns a part when stopped", at: "4", style: "breaks-off", options: "DRAIN_TIMEOUT=1", trouble: outlastDraining,
			calls: "1 2 3 4", attempts: 1, status: ready, drains: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStage(t, c)
			s.awaitEach("reach the call "+c.at, func(w *worker) bool { return strings.HasSuffix(s.callsOf(w.first), c.at) })
			if c.trouble != nil {
				c.trouble(s)
			}
			s.release()
			s.awaitEach("end its first item", func(w *worker) bool { return w.exited() || s.item(w.first).GetLease().Status().Unclaimable() })
			s.awaitEach("go on or exit", func(w *worker) bool { return w.exited() || s.item(w.second).GetLease().Status() == done })
			for _, w := range s.workers {
				s.judge(w)
			}
		})
	}
}

func (s *stage) judge(w *worker) {
	item := s.item(w.first)
	l, calls := item.GetLease(), s.callsOf(w.first)
	endedRight := l.Status() == s.status && regexp.MustCompile(s.reason).MatchString(l.Reason)
	paidRight := l.Generation == s.attempts && calls == s.calls
	if !endedRight || !paidRight {
		s.t.Errorf("%s: the item is %v (%s) after %d attempts and the calls %s\n%s", w.name, l.Status(), l.Reason, l.Generation, calls, w.output())
	}
	const result = `"result-of-answer-1answer-2answer-3answer-4answer-5answer-6"`
	if s.status == done && (string(item.Entry.Value) != result || item.Entry.Version != 2) {
		s.t.Errorf("%s: the result is %v", w.name, item.Entry)
	}
	switch next := s.callsOf(w.second); {
	case s.drains && (next != "" || !w.exited() || !w.cmd.ProcessState.Success()):
		s.t.Errorf("%s did not drain: it made the calls %q, and ended with %v\n%s", w.name, next, w.cmd.ProcessState, w.output())
	case !s.drains && (next != allCalls || s.item(w.second).Lease.Attempts != 1):
		s.t.Errorf("%s made the calls %q for its next item, %v\n%s", w.name, next, s.item(w.second).Lease, w.output())
	}
}

func replaceWorkers(s *stage) {
	login := append(s.login("bob"), "RAFTBOARD_ENDPOINTS="+s.cluster.Nodes[1].GRPC) // naming a node keeps the login
	for _, w := range s.workers {
		w.kill()
	}
	s.awaitEach("hang up", func(w *worker) bool { return s.hasHungUp(w.first) })
	for _, w := range s.workers {
		s.start(w, login)
	}
}

func cancelItems(s *stage) {
	_, err := s.board.Cancel(s.t.Context(), client.Selection{Pattern: "claims/*/first"}, client.CancelOptions{})
	s.check(err)
	// Nothing can interrupt the thread in which Python waits for the provider.
	s.awaitEach("stop its job", func(w *worker) bool { return s.hasHungUp(w.first) || strings.HasPrefix(w.name, "python") })
}

func terminate(s *stage) {
	for _, w := range s.workers {
		said := w.output()
		s.check(w.cmd.Process.Signal(workersSystem().stop))
		s.await(w, "say that it stops", func() bool { return w.output() != said })
	}
}

// outlastDraining holds the provider's answers until the workers have given their items back.
func outlastDraining(s *stage) {
	terminate(s)
	s.awaitEach("give its item back without counting the attempt", func(w *worker) bool {
		l := s.item(w.first).GetLease()
		return l.Status() == ready && l.GetAttempts() == 0
	})
}

// answerLate takes longer than the shortest lease that the board gives a worker with quick items.
func answerLate(s *stage) { s.outlast(13 * time.Second) }

func (s *stage) outlast(trouble time.Duration) {
	over := time.Now().Add(trouble)
	s.awaitEach("outlast the trouble", func(*worker) bool { return time.Now().After(over) })
}

func replaceNodes(s *stage) {
	s.check(replace.AllNodes(s.t.Context(), s.cluster, s.nodes))
	s.board = s.cluster.Client.Board("default")
}

func killFirstNode(s *stage) { s.cluster.Nodes[0].Kill() }

func killLeader(s *stage) {
	leader, err := s.cluster.Leader(s.t.Context())
	s.check(err)
	leader.Kill()
}

// outage lasts longer than any client lets one call take, and than the command line's default lease.
func outage(s *stage) {
	for _, n := range s.cluster.Nodes {
		n.Kill()
	}
	s.release()
	s.outlast(16 * time.Second)
	for _, n := range s.cluster.Nodes {
		s.check(s.cluster.Restart(n))
	}
}

// loseAnswers lets the board apply the requests that carry a text, and breaks their connections before an answer passes.
func loseAnswers(text string) func(*stage) {
	return func(s *stage) {
		s.relay.swallowAnswersTo(text)
		s.release()
		s.awaitEach("store "+text, func(w *worker) bool {
			return s.item(w.first).GetLease().Status() == done || s.hasStep(w.first, s.at)
		})
		if n := s.relay.cut(); n < len(s.workers) {
			s.t.Errorf("only %d connections lost an answer", n)
		}
	}
}
