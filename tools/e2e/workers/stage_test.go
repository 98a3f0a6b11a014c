//go:build workers

package workers

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	wirepb "raftboard/transport/pb"
)

// A stage is a cluster, a provider and one worker of each kind.
type stage struct {
	scenario
	t       *testing.T
	dir     string
	cluster *localcluster.Cluster
	nodes   localcluster.Options
	board   *client.Board
	relay   relay
	workers []*worker

	released chan struct{}
	release  func()
	mu       sync.Mutex
	asked    map[string][]string // by item
	hungUp   sync.Map
}

func newStage(t *testing.T, c scenario) *stage {
	s := &stage{scenario: c, t: t, dir: t.TempDir(), released: make(chan struct{}), asked: map[string][]string{}}
	s.release = sync.OnceFunc(func() { close(s.released) })
	env, provider := s.startCluster(), httptest.NewServer(s)
	t.Cleanup(func() { s.release(); provider.Close() })
	post := func(key, style string) {
		_, err := s.board.Set(t.Context(), key, fmt.Appendf(nil, "%q", style+" "+provider.URL+"/"+key), client.SetOptions{})
		s.check(err)
	}
	for name := range workersSystem().commands() {
		w := &worker{name: name, first: "claims/" + name + "/first", second: "claims/" + name + "/second"}
		for i := range s.quickItems {
			post(fmt.Sprintf("claims/%s/early-%d", name, i), "quick")
		}
		post(w.first, cmp.Or(s.style, "plain"))
		post(w.second, "plain")
		s.start(w, env)
		s.workers = append(s.workers, w)
	}
	return s
}

// startCluster returns the variables by which a worker finds it.
func (s *stage) startCluster() (env []string) {
	o := localcluster.Options{Binary: "raftboard", Dir: s.dir, Nodes: 3, TLS: true, Auth: "token", As: "lead", HTTP: true, Say: func(_, _ string) {}}
	var grpc, web *relayPort
	if s.relayed {
		grpc, web = s.relay.listen(s.t), s.relay.listen(s.t)
		o.Nodes, o.TLS, o.Auth, o.Flags = 1, false, "off", []string{"--advertise-grpc", grpc.Addr().String()}
	}
	s.nodes = o
	var err error
	s.cluster, err = localcluster.Start(s.t.Context(), o)
	s.t.Cleanup(s.cluster.Close)
	s.check(err)
	if s.relayed {
		go grpc.serve(s.cluster.Nodes[0].GRPC)
		go web.serve(s.cluster.Nodes[0].HTTP)
	}
	s.check(s.cluster.AwaitLevel(s.t.Context()))
	if s.board = s.cluster.Client.Board("default"); s.relayed {
		return []string{"RAFTBOARD_ENDPOINTS=" + grpc.Addr().String(), "RAFTBOARD_URL=http://" + web.Addr().String()}
	}
	env = s.login("ann")
	if s.oneAddress {
		only := s.cluster.Nodes[0]
		env = append(env, "RAFTBOARD_ENDPOINTS="+only.GRPC, "RAFTBOARD_URL=https://"+only.HTTP)
	}
	return env
}

func (s *stage) login(name string, inviteFlags ...string) (env []string) {
	env = []string{"RAFTBOARD_CONFIG_DIR=" + workersSystem().drive + filepath.Join(s.dir, name)}
	line := workersSystem().start("raftboard") + ` login "$(raftboard invite "$0" --timeout 1m --data-dir "$@")"`
	out, err := s.command(env, line, append([]string{name, filepath.Join(s.dir, "node-1")}, inviteFlags...)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	return env
}

func (s *stage) command(env []string, line string, args ...string) *exec.Cmd {
	cmd := exec.Command("sh", append([]string{"-c", "exec " + line}, args...)...)
	cmd.Dir, cmd.Env = os.Getenv("WORKERS_DIR"), slices.Concat([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir}, workersSystem().env, env)
	return cmd
}

// ServeHTTP is the provider. The path of a call is its item's key and the name of its step.
func (s *stage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, call := s.record(r)
	answer := "answer-" + call
	if call == "result" {
		answer = "result-of-" + r.URL.RawQuery
	}
	if call == s.at && path.Base(key) == "first" {
		select {
		case <-s.released:
			answer = cmp.Or(s.answer, answer)
		case <-r.Context().Done():
			s.hungUp.Store(key, true)
		}
	}
	_, _ = w.Write([]byte(answer))
}

func (s *stage) record(r *http.Request) (key, call string) {
	key, call = path.Dir(r.URL.Path[1:]), path.Base(r.URL.Path)
	s.mu.Lock()
	s.asked[key] = append(s.asked[key], call)
	s.mu.Unlock()
	return key, call
}

func (s *stage) callsOf(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.asked[key], " ")
}

func (s *stage) hasHungUp(key string) bool {
	_, has := s.hungUp.Load(key)
	return has
}

// item is nil while the cluster does not answer.
func (s *stage) item(key string) *wirepb.GetAnswer {
	got, _, _ := s.board.Get(s.t.Context(), key, client.ReadOptions{})
	return got
}

func (s *stage) hasStep(key, name string) bool {
	got, _, _ := s.board.Steps(s.t.Context(), &wirepb.StepsQuery{Key: key, Names: []string{name}}, client.ReadOptions{})
	return len(got.GetSteps()) > 0
}

func (s *stage) check(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) await(w *worker, what string, holds func() bool) {
	s.t.Helper()
	for poll, began := time.Tick(50*time.Millisecond), time.Now(); !holds(); <-poll {
		if w.exited() && w.cmd.ProcessState.ExitCode() > 0 || time.Since(began) > workersSystem().patience {
			s.t.Fatalf("%s did not %s; its item is %v\n%s", w.name, what, s.item(w.first), w.output())
		}
	}
}

func (s *stage) awaitEach(what string, holds func(*worker) bool) {
	s.t.Helper()
	for _, w := range s.workers {
		s.await(w, what, func() bool { return holds(w) })
	}
}

type worker struct {
	name, first, second, log string
	line                     string // starts it, if the command for its name does not

	cmd   *exec.Cmd
	ended chan struct{}
}

func (s *stage) start(w *worker, env []string) {
	log, err := os.CreateTemp(s.dir, w.name)
	s.check(err)
	line := cmp.Or(w.line, workersSystem().commands()[w.name])
	w.log, w.ended, w.cmd = log.Name(), make(chan struct{}), s.command(env, line, w.pattern())
	w.cmd.Env = slices.Concat(w.cmd.Env, strings.Fields(s.options))
	w.cmd.Stdout, w.cmd.Stderr = log, log
	if workersSystem().wine && w.name != "typescript" { // there, Python can write only to a pipe of Linux, and Node only to a file
		pipe := io.MultiWriter(log)
		w.cmd.Stdout, w.cmd.Stderr, w.cmd.WaitDelay = pipe, pipe, time.Second
	}
	s.check(w.cmd.Start())
	go func() { _, _ = w.cmd.Wait(), log.Close(); close(w.ended) }()
	s.t.Cleanup(w.kill)
}

func (w *worker) pattern() string { return "claims/" + w.name + "/**" }

func (w *worker) kill() {
	_ = w.cmd.Process.Kill()
	<-w.ended
}

func (w *worker) exited() bool {
	select {
	case <-w.ended:
		return true
	default:
		return false
	}
}

func (w *worker) output() string {
	text, _ := os.ReadFile(w.log)
	return string(text[max(0, len(text)-2000):])
}
