//go:build workers

package workers

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// A longRun is a stage on which each worker has one job that waits many times. A person steers it from the command line.
type longRun struct {
	*stage
	workerEnv, personEnv []string
}

func TestOneRunSurvivesADeploySignalsCorrectionsAndKilledLeaders(t *testing.T) {
	t.Parallel()
	r := newLongRun(t)
	r.deploy("v1")
	r.run("post QUEUE/early paid --text --signal")
	r.run("post QUEUE/run null")
	r.awaitWait("late")

	// From here on, every run of the job passes other values for the children that it has already.
	r.deploy("v2")
	r.run("post QUEUE/late shipped --text --signal")
	const beforeAnswer = "plan price+v1 terms+v1 offer+paid+shipped"
	r.awaitCalls(beforeAnswer)
	r.killLeader(r.release)

	r.answer("red")
	r.awaitWait("close")
	calls := beforeAnswer + " letter+red review-red+v2"
	r.awaitCalls(calls)

	// The first correction finds the job unfinished.
	r.run("retry QUEUE/colour --status done --dependents")
	r.answer("green")
	r.awaitWait("close")
	r.run("post QUEUE/close null --signal")
	calls += " letter+green review-green+v2 summary+green"
	r.awaitResult(beforeAnswer+" letter+green review-green+v2 summary+green", calls)

	// The second finds it done. The next leader must know how far the job has gone back.
	r.run("retry QUEUE/colour --status done --dependents")
	r.killLeader(func() {})
	r.answer("blue")
	calls += " letter+blue review-blue+v2 summary+blue"
	r.awaitResult(beforeAnswer+" letter+blue review-blue+v2 summary+blue", calls)
}

func newLongRun(t *testing.T) *longRun {
	s := &stage{t: t, dir: t.TempDir(), released: make(chan struct{}), asked: map[string][]string{}}
	s.release = sync.OnceFunc(func() { close(s.released) })
	r := &longRun{stage: s, workerEnv: s.startCluster(), personEnv: s.login("boss", "--role", "orchestrator")}
	model := httptest.NewServer(r)
	t.Cleanup(func() { s.release(); model.Close() })
	r.workerEnv = append(r.workerEnv, "MODEL="+model.URL)
	return r
}

// ServeHTTP is the model. It answers with its prompt, so a result shows what it was made from. It holds the offer until it is released.
func (r *longRun) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	_, prompt := r.record(request)
	if strings.HasPrefix(prompt, "offer") {
		<-r.released
	}
	_, _ = w.Write([]byte(prompt))
}

// deploy stops the workers, and starts those of another release.
func (r *longRun) deploy(release string) {
	for _, w := range r.workers {
		r.check(w.cmd.Process.Signal(workersSystem().stop))
	}
	r.awaitEach("stop", (*worker).exited)
	r.workers = []*worker{
		{name: "python", line: `env PYTHONPATH=from-wheel python long_run.py "$0"`},
		{name: "typescript", line: `node long-run.js "$0"`},
	}
	for _, w := range r.workers {
		w.first = "claims/" + w.name + "/run"
		r.start(w, append(r.workerEnv, "RELEASE="+release))
	}
}

// killLeader calls meanwhile when the leader is dead, and returns when the cluster is whole again.
func (r *longRun) killLeader(meanwhile func()) {
	leader, err := r.cluster.Leader(r.t.Context())
	r.check(err)
	leader.Kill()
	meanwhile()
	r.awaitWait("colour")
	r.check(r.cluster.Restart(leader))
	r.check(r.cluster.AwaitBack(r.t.Context(), leader))
}

// run runs a command of the person for each worker's queue.
func (r *longRun) run(line string) {
	r.t.Helper()
	for _, w := range r.workers {
		r.outputOf(w, line)
	}
}

func (r *longRun) outputOf(w *worker, line string) string {
	r.t.Helper()
	line = "raftboard " + strings.ReplaceAll(line, "QUEUE", "claims/"+w.name) + " --timeout 1m"
	var messages strings.Builder
	cmd := r.command(r.personEnv, line)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s%s\n%s", line, err, out, &messages, w.output())
	}
	return strings.TrimSpace(string(out))
}

func (r *longRun) answer(colour string) {
	r.t.Helper()
	r.awaitWait("colour")
	r.run("answer QUEUE/colour@1 " + colour)
}

func (r *longRun) awaitWait(name string) {
	r.t.Helper()
	r.awaitEach("wait at "+name, func(w *worker) bool {
		return r.item(w.first).GetLease().GetWait() == name
	})
}

// awaitCalls fails unless the model has had exactly these calls from each worker.
func (r *longRun) awaitCalls(want string) {
	r.t.Helper()
	r.awaitEach("make the calls "+want, func(w *worker) bool { return len(r.callsOf(w.first)) >= len(want) })
	for _, w := range r.workers {
		if got := r.callsOf(w.first); got != want {
			r.t.Fatalf("%s has paid for\n%s\nand not for\n%s\n%s", w.name, got, want, w.output())
		}
	}
}

func (r *longRun) awaitResult(want, calls string) {
	r.t.Helper()
	for _, w := range r.workers {
		if got := r.outputOf(w, "results QUEUE/run --text --wait 1m"); got != want {
			r.t.Fatalf("the result of %s is\n%s\nand not\n%s", w.name, got, want)
		}
	}
	r.awaitCalls(calls)
}
