package metrics

import (
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Metrics of one node, to be observed from any goroutine.
type Metrics struct {
	registry *prometheus.Registry
	calls    *calls
	outcomes map[boardpb.Outcome]prometheus.Counter

	commit, apply, commands, store, fence prometheus.Observer
	forwarded, dropped, strangers         prometheus.Counter
}

// New makes the series of a node in a registry, which is for one node; nil is a new one. Version is
// the binary's, and now is asked at each scrape.
func New(registry *prometheus.Registry, version string, now func() Now) (*Metrics, error) {
	if registry == nil {
		registry = prometheus.NewRegistry()
	}
	r := &register{to: registry}
	outcomes := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "raftboard_outcomes_total",
		Help: "Commands of clients that were not refused, by outcome."}, []string{"outcome"})
	m := &Metrics{
		registry: registry, calls: newCalls(r), outcomes: map[boardpb.Outcome]prometheus.Counter{},
		commit:    r.seconds("raftboard_commit_duration_seconds", "From a command's proposal at the leader until it is applied there."),
		apply:     r.seconds("raftboard_fsm_apply_duration_seconds", "The state machine's time for the log entries it is given together."),
		store:     r.seconds("raftboard_disk_sync_duration_seconds", "Writing entries to the log, until they are on stable storage."),
		fence:     r.seconds("raftboard_read_fence_duration_seconds", "What a linearizable read waits until its state is new enough."),
		commands:  r.histogram("raftboard_batch_commands", "Commands in a log entry.", prometheus.ExponentialBuckets(1, 2, 12)),
		strangers: r.count("raftboard_auth_failures_total", "Calls that brought no credential which holds."),
		forwarded: r.count("raftboard_forwarded_total", "Commands that this node carried to the leader."),
		dropped:   r.count("raftboard_watch_dropped_total", "Watches ended because their reader was too slow."),
	}
	for number, name := range boardpb.Outcome_name {
		if number != 0 {
			m.outcomes[boardpb.Outcome(number)] = outcomes.WithLabelValues(word(name, "OUTCOME_"))
		}
	}
	r.add(outcomes)
	r.add(&state{now: now, version: version})
	return m, r.err
}

func word(name, prefix string) string { return strings.ToLower(strings.TrimPrefix(name, prefix)) }

// Handler answers scrapes.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
}

// Wrote observes a command of a client that was answered.
func (m *Metrics) Wrote(face Face, c *boardpb.Command, r *boardpb.Result, took time.Duration) {
	m.calls.answered(face, c.GetOp(), r.GetCode(), took)
	steps := c.GetWorkBatch().GetSteps()
	if len(steps) == 0 || len(steps) != len(r.GetResults()) {
		m.countOutcome(r)
		return
	}
	for i, step := range steps { // or a worker that batches would hide its completions and their refusals
		m.calls.count(face, armOf(step), r.Results[i].Code)
		m.countOutcome(r.Results[i])
	}
}

func (m *Metrics) countOutcome(r *boardpb.Result) {
	if r.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
		if outcome := m.outcomes[r.GetOutcome()]; outcome != nil {
			outcome.Inc()
		}
	}
}

// Read observes a query that was answered; refused is nil if it was not.
func (m *Metrics) Read(face Face, q *wirepb.ReadRequest, refused *boardpb.Result, took time.Duration) {
	m.calls.answered(face, q.GetQuery(), refused.GetCode(), took)
}

// Committed observes a command that was proposed here and applied.
func (m *Metrics) Committed(took time.Duration) { m.commit.Observe(took.Seconds()) }

// Applied observes entries that were applied together, with what the state machine answered.
func (m *Metrics) Applied(took time.Duration, answers []any) {
	m.apply.Observe(took.Seconds())
	for _, a := range answers {
		if entry, ok := a.(*fsm.Applied); ok && len(entry.Results) > 0 {
			m.commands.Observe(float64(len(entry.Results)))
		}
	}
}

// Stored observes a write to the log.
func (m *Metrics) Stored(took time.Duration) { m.store.Observe(took.Seconds()) }

// Fenced observes a linearizable read that may go on.
func (m *Metrics) Fenced(took time.Duration) { m.fence.Observe(took.Seconds()) }

// Stranger counts a call without a credential that holds.
func (m *Metrics) Stranger() { m.strangers.Inc() }

// Forwarded counts a command on its way to the leader.
func (m *Metrics) Forwarded() { m.forwarded.Inc() }

// Dropped counts a watch whose reader was too slow.
func (m *Metrics) Dropped() { m.dropped.Inc() }

// register makes series and remembers what could not be registered.
type register struct {
	to  prometheus.Registerer
	err error
}

func (r *register) add(c prometheus.Collector) {
	if err := r.to.Register(c); err != nil && r.err == nil {
		r.err = err
	}
}

func (r *register) count(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	r.add(c)
	return c
}

func (r *register) seconds(name, help string) prometheus.Observer {
	return r.histogram(name, help, secondsEdges())
}

func (r *register) histogram(name, help string, edges []float64) prometheus.Observer {
	h := prometheus.NewHistogram(both(name, help, edges))
	r.add(h)
	return h
}

// both makes a histogram a classic and a native one.
func both(name, help string, edges []float64) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{Name: name, Help: help, Buckets: edges,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 100}
}

// secondsEdges go from a quarter of a millisecond, which a sync takes, to the deadline of a call.
func secondsEdges() []float64 {
	return []float64{.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}
}
