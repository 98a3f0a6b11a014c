//go:build workers

package workers

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
)

// The prices are in cents. Each call of the scripted model costs one, and the dearest job, a lookup, makes two.
const (
	budgetCents, jobCents   = 12, 2
	greedyEvery, greedyRuns = 20, 6 // every twentieth customer asks for more than its budget pays for, at five cents a run
)

// A service is client/examples/service on a secured cluster. The test stands between it and its model, and keeps the bill.
type service struct {
	*stage
	web, model string
	operator   []string // the variables of a login
	workerEnv  []string

	billed    sync.Map    // *atomic.Int64 by customer
	cutsShort atomic.Bool // a report that begins now stops after its first words, until its worker hangs up
	cut       sync.Map    // the customers of such reports
	resets    atomic.Int64
	finished  atomic.Int64
}

// A run is what one reader has got.
type run struct {
	customer, id string
	text, result string
	state        string
	err          error
	reading      atomic.Bool // it has had a piece, and no end
	ended        atomic.Bool
}

func TestTheServiceExampleServesItsCustomersThroughAKilledWorkerAndLeader(t *testing.T) {
	customers, err := strconv.Atoi(cmp.Or(os.Getenv("CUSTOMERS"), "1000"))
	s := newService(t)
	s.check(err)
	for i := range customers {
		_, err := s.board.Append(t.Context(), "findings/"+customerName(i)+"/sea", fmt.Appendf(nil, `"tides and rents at %s"`, customerName(i)), client.AppendOptions{})
		s.check(err)
	}

	// The workers start afterwards, so that no post is refused.
	var runs []*run
	var readers sync.WaitGroup
	modest, began := int64(0), time.Now()
	for i := range customers {
		n := greedyRuns
		if !isGreedy(customerName(i)) {
			n, modest = 1, modest+1
		}
		for range n {
			r := s.startRun(customerName(i))
			runs = append(runs, r)
			readers.Go(func() { r.err = s.read(r) })
		}
	}
	writer, researcher := s.startWriter(), s.startResearcher()

	s.until("a tenth of the runs is done", func() bool { return s.finished.Load() >= modest/10 })
	s.cutsShort.Store(true)
	s.until("readers are in the middle of a report", func() bool {
		return slices.ContainsFunc(runs, func(r *run) bool {
			_, cut := s.cut.Load(r.customer)
			return cut && r.reading.Load() && !isGreedy(r.customer)
		})
	})
	writer.kill()
	researcher.kill()
	s.cutsShort.Store(false)
	s.workers = slices.DeleteFunc(s.workers, (*worker).exited)
	s.startWriter()
	s.startResearcher()

	s.until("a third of the runs is done", func() bool { return s.finished.Load() >= modest/3 })
	leader, err := s.cluster.Leader(t.Context())
	s.check(err)
	leader.Kill()

	s.until("the modest customers are served", func() bool {
		return !slices.ContainsFunc(runs, func(r *run) bool { return !isGreedy(r.customer) && !r.ended.Load() })
	})
	t.Logf("%d runs of %d customers took %v", s.finished.Load(), customers, time.Since(began).Round(time.Second))
	s.check(s.cluster.Restart(leader))
	for i := 0; i < customers; i += greedyEvery {
		s.until(customerName(i)+" has spent its budget", func() bool { return s.hasStopped(customerName(i)) })
		if status, _ := s.post(customerName(i)); status != http.StatusPaymentRequired {
			t.Errorf("a further run of %s was answered with %d", customerName(i), status)
		}
	}
	s.wantBillsWithinBudget()

	s.operate(`queue limit 'jobs/*/**' --each --budget usd=1/30d`)
	s.until("all runs are done", func() bool { return s.finished.Load() == int64(len(runs)) })
	readers.Wait()
	s.wantOwnReports(runs)
	s.wantOneTraceEach(runs)
	if s.resets.Load() == 0 {
		t.Error("no reader got a reset, although a worker died in the middle of a report")
	}
}

func customerName(i int) string { return fmt.Sprintf("c%05d", i) }

func customersIn(text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(`\bc\d{5}\b`).FindAllString(text, -1))))
}

func isGreedy(customer string) bool {
	n, _ := strconv.Atoi(customer[1:])
	return n%greedyEvery == 0
}

func newService(t *testing.T) *service {
	s := &service{stage: &stage{t: t, dir: t.TempDir()}}
	s.workerEnv = s.startCluster()
	s.operator = s.login("boss", "--role", "operator")
	s.operate(`board settings 'jobs/**:mode=leased'`)
	s.operate(fmt.Sprintf(`queue limit 'jobs/*/**' --each --running 2 --budget usd=0.%02d/30d --per-job usd=0.%02d`, budgetCents, jobCents))

	biller := httptest.NewServer(s)
	t.Cleanup(biller.Close)
	s.workerEnv = append(s.workerEnv, "OPENAI_BASE_URL="+biller.URL, "OPENAI_API_KEY=none",
		"PYTHONPATH="+os.Getenv("PYTHONPATH"), "SPANS="+filepath.Join(s.dir, "spans"))
	s.model = s.serve("model", "python scripted_model.py %s")
	s.web = s.serve("web", "python traced.py uvicorn app:app --no-access-log --port %s")
	return s
}

func (s *service) operate(line string) {
	s.t.Helper()
	if out, err := s.command(s.operator, "raftboard "+line+" --timeout 1m").CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

func (s *service) launch(name, line string) *worker {
	w := &worker{name: name, line: line}
	s.start(w, s.workerEnv)
	s.workers = append(s.workers, w)
	return w
}

func (s *service) startWriter() *worker { return s.launch("writer", "python traced.py reports") }

func (s *service) startResearcher() *worker {
	return s.launch("researcher", "node --import ./traced.js lookups.ts")
}

// serve starts a server on a free port, and returns its URL.
func (s *service) serve(name, line string) string {
	free := httptest.NewServer(nil)
	free.Close()
	host := free.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(host)
	s.launch(name, fmt.Sprintf(line, port))
	s.until(name+" listens", func() bool {
		conn, err := net.Dial("tcp", host)
		return err == nil && conn.Close() == nil
	})
	return free.URL
}

// until fails if a program of the service ends, or if no run ends for two minutes.
func (s *service) until(what string, holds func() bool) {
	s.t.Helper()
	finished, since := s.finished.Load(), time.Now()
	for poll := time.Tick(50 * time.Millisecond); !holds(); <-poll {
		if now := s.finished.Load(); now > finished {
			finished, since = now, time.Now()
		}
		if slices.ContainsFunc(s.workers, (*worker).exited) || time.Since(since) > 2*time.Minute {
			for _, w := range s.workers {
				s.t.Logf("%s:\n%s", w.name, w.output())
			}
			out, _ := s.command(s.operator, `raftboard queue list 'jobs/*/**'`).CombinedOutput()
			s.t.Fatalf("after %d runs, it did not come about that %s\n%s", finished, what, out)
		}
	}
}

// ServeHTTP bills a call of the model, and passes it on.
func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil { // the worker was killed while it sent the prompt
		return
	}
	customers := customersIn(string(body))
	if len(customers) != 1 {
		s.t.Errorf("a prompt names the customers %q: %.500s", customers, body)
		return
	}
	bill, _ := s.billed.LoadOrStore(customers[0], new(atomic.Int64))
	bill.(*atomic.Int64).Add(1)
	answer, err := http.Post(s.model+r.URL.Path, "application/json", bytes.NewReader(body))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	text, _ := io.ReadAll(answer.Body)
	_ = answer.Body.Close()
	w.Header().Set("Content-Type", answer.Header.Get("Content-Type"))
	if chunks := bytes.SplitAfter(text, []byte("\n\n")); len(chunks) > 5 && s.cutsShort.Load() {
		_, _ = w.Write(slices.Concat(chunks[:5]...))
		_ = http.NewResponseController(w).Flush()
		s.cut.Store(customers[0], true)
		<-r.Context().Done()
		return
	}
	_, _ = w.Write(text)
}

func (s *service) request(customer, method, path, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, s.web+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Customer": {customer}, "Content-Type": {"application/json"}}
	return http.DefaultClient.Do(request)
}

func (s *service) post(customer string) (status int, id string) {
	answer, err := s.request(customer, "POST", "/runs", fmt.Sprintf(`{"topics":["tides at %s","rents at %[1]s"]}`, customer))
	s.check(err)
	var posted struct{ Run string }
	_ = json.NewDecoder(answer.Body).Decode(&posted)
	s.check(answer.Body.Close())
	return answer.StatusCode, posted.Run
}

func (s *service) startRun(customer string) *run {
	status, id := s.post(customer)
	if status != http.StatusOK {
		s.t.Fatalf("a run of %s was answered with %d\n%s", customer, status, s.workers[1].output())
	}
	return &run{customer: customer, id: id}
}

func (r *run) key() string { return "jobs/" + r.customer + "/runs/" + r.id }

// read does what a browser's script would. It never reconnects, since the service's own stream must outlive the leader.
func (s *service) read(r *run) error {
	defer s.finished.Add(1)
	defer r.ended.Store(true)
	defer r.reading.Store(false)
	answer, err := s.request(r.customer, "GET", "/runs/"+r.id, "")
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		var event struct{ Kind, Key, Value, State, Result string }
		data, isData := strings.CutPrefix(lines.Text(), "data:")
		if !isData {
			continue
		}
		if err := json.Unmarshal([]byte(data), &event); err != nil {
			return err
		}
		switch {
		case event.Key != r.key():
		case event.Kind == "piece":
			r.text += event.Value
			r.reading.Store(true)
		case event.Kind == "reset":
			r.text = ""
			s.resets.Add(1)
		case event.Kind == "end":
			r.state, r.result = event.State, event.Result
		}
	}
	return lines.Err()
}

// hasStopped tells whether a customer's budget is spent, and its last job has ended.
func (s *service) hasStopped(customer string) bool {
	row, _, err := s.board.Group(s.t.Context(), "jobs/*/**", customer, client.ReadOptions{})
	return err == nil && !row.Rule.HasBudgetLeft() && row.Running == 0
}

func (s *service) wantBillsWithinBudget() {
	most := int64(0)
	for customer, bill := range s.billed.Range {
		cents := bill.(*atomic.Int64).Load()
		if most = max(most, cents); cents >= budgetCents+jobCents {
			s.t.Errorf("%s has cost %d cents", customer, cents)
		}
	}
	s.t.Logf("the highest bill is %d cents, of a budget of %d", most, budgetCents)
}

func (s *service) wantOwnReports(runs []*run) {
	for _, r := range runs {
		switch {
		case r.err != nil || r.state != "done":
			s.t.Fatalf("%s has ended as %q: %v", r.key(), r.state, r.err)
		case r.text != r.result:
			s.t.Fatalf("the reader of %s has\n%s\nand the report is\n%s", r.key(), r.text, r.result)
		case !strings.Contains(r.result, "tides and rents at "+r.customer) || len(customersIn(r.result)) > 1:
			s.t.Fatalf("the report of %s is not made from its customer's findings alone:\n%s", r.key(), r.result)
		}
	}
}

// wantOneTraceEach reads the spans, which are lines of a language, a trace, a key and a name.
func (s *service) wantOneTraceEach(runs []*run) {
	text, err := os.ReadFile(filepath.Join(s.dir, "spans"))
	s.check(err)
	traceOf, keysOf := map[string]string{}, map[string]map[string]string{} // the inner map has the language of each key
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		language, trace, key, isPost := fields[0], fields[1], fields[2], fields[3] == "post"
		if isPost {
			continue
		}
		if other := cmp.Or(traceOf[key], trace); other != trace {
			s.t.Fatalf("%s is in the traces %s and %s", key, other, trace)
		}
		if traceOf[key] = trace; keysOf[trace] == nil {
			keysOf[trace] = map[string]string{}
		}
		keysOf[trace][key] = language
	}
	for _, r := range runs {
		keys := keysOf[traceOf[r.key()]]
		languages := strings.Join(slices.Sorted(maps.Values(keys)), " ")
		if languages != "python typescript typescript" || !slices.Equal(customersIn(fmt.Sprint(keys)), []string{r.customer}) {
			s.t.Fatalf("the trace of %s has the items %v", r.key(), keys)
		}
	}
	if len(keysOf) != len(runs) {
		s.t.Errorf("%d runs have made %d traces", len(runs), len(keysOf))
	}
}
