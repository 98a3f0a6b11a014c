package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var (
	scaleBoards  = flag.Int("scale-boards", state.MaxBoards-2, "boards that BenchmarkScale makes, beside the default one and one that it writes to")
	scaleEntries = flag.Int("scale-entries", 1_000_000, "entries of 256 bytes that it writes")
	scaleWindow  = flag.Duration("scale-window", 20*time.Second, "how long it measures each load")
)

const (
	scaleSpread  = 16 // boards that share the entries
	scaleAtOnce  = 32 // calls of the filling that are under way
	scaleRate    = 20 // writes a second while watchers listen: the machine is to have time left
	scaleReaders = 900
	scaleStalled = 100
)

// scale is three node processes on this machine, and what is asked of them from outside.
type scale struct {
	*localcluster.Cluster
	b reporter
}

// reporter is a benchmark, or a test that runs one at a small size.
type reporter interface {
	testing.TB
	ReportMetric(n float64, unit string)
}

func startScale(b reporter) *scale {
	b.Helper()
	binary, err := os.Executable()
	if err != nil {
		b.Fatal(err)
	}
	c, err := localcluster.Start(context.Background(), localcluster.Options{Binary: binary, Dir: b.TempDir(), Nodes: 3, As: "scale",
		Flags: []string{"--log-level=warn"}, Say: func(string, string) {}})
	b.Cleanup(c.Close)
	if err != nil {
		b.Fatal(err)
	}
	return &scale{Cluster: c, b: b}
}

func (s *scale) pids() (out []int) {
	for _, n := range s.Nodes {
		out = append(out, n.PID())
	}
	return out
}

// ask gets a page of a node's admin port.
func (s *scale) ask(n *localcluster.Node, path string) []byte {
	s.b.Helper()
	resp, err := http.Get("http://" + n.Admin + path)
	if err != nil {
		s.b.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		s.b.Fatal(resp.Status, err)
	}
	return page
}

// memory is what a node holds, in bytes: live objects after a collection, and pages of the process
// before it. Both are means of the three.
func (s *scale) memory() (live, resident float64) {
	s.b.Helper()
	for _, n := range s.Nodes {
		resident += s.metric(n, "process_resident_memory_bytes") / float64(len(s.Nodes))
		s.ask(n, "/debug/pprof/heap?gc=1")
		live += s.metric(n, "go_memstats_heap_alloc_bytes") / float64(len(s.Nodes))
	}
	return live, resident
}

func (s *scale) metric(n *localcluster.Node, name string) float64 {
	s.b.Helper()
	for line := range bytes.Lines(s.ask(n, "/metrics")) {
		if value, ok := bytes.CutPrefix(line, []byte(name+" ")); ok {
			x, err := strconv.ParseFloat(string(bytes.TrimSpace(value)), 64)
			if err != nil {
				s.b.Fatal(err)
			}
			return x
		}
	}
	s.b.Fatalf("%s has no metric %s", n.Name, name)
	return 0
}

// open makes a board under load.
func (s *scale) open() *bench.Board {
	s.b.Helper()
	b, err := bench.OpenBoard(context.Background(), bench.Target{Endpoints: s.Endpoints(0), As: "scale", Connections: 8, Callers: 1, Size: 256})
	if err != nil {
		s.b.Fatal(err)
	}
	return b
}

func (s *scale) load() bench.Load {
	return bench.Load{Callers: 1, Rate: scaleRate, Warmup: 3 * time.Second, Duration: *scaleWindow, Nodes: s.pids, Kind: bench.Kind}
}

// did reports a sample that has to be without errors.
func (s *scale) did(what string, got *bench.Sample, err error) {
	s.b.Helper()
	if err = errors.Join(err, got.Failed()); err != nil {
		s.b.Fatal(what, err)
	}
	s.b.ReportMetric(got.Millis(50), "ms-p50-"+what)
	s.b.ReportMetric(got.Millis(99), "ms-p99-"+what)
}

// writes measures one writer with nobody beside it.
func (s *scale) writes(what string) *bench.Sample {
	s.b.Helper()
	b := s.open()
	defer b.Close(context.Background())
	work, err := b.Work(context.Background(), "set")
	if err != nil {
		s.b.Fatal(err)
	}
	got, err := s.load().Run(context.Background(), work)
	s.did(what, got, err)
	return got
}

// BenchmarkScale shows on three node processes what many small things cost: those who watch, boards,
// entries. Loops with leases are the workload hold of raftboard bench. CPU time says more than
// latencies where nodes, load and others share a few cores.
func BenchmarkScale(b *testing.B) {
	b.Run("watchers", scaleWatchers)
	b.Run("boards", scaleManyBoards)
	b.Run("entries", scaleManyEntries)
}

// scaleWatchers has one writer: alone, with 900 who read, and with 100 more who never do.
func scaleWatchers(b *testing.B) {
	s := startScale(b)
	s.writes("alone")
	for _, stalled := range []int{0, scaleStalled} {
		board := s.open()
		if err := board.Stall(context.Background(), stalled); err != nil {
			b.Fatal(err)
		}
		var live []float64
		load := s.load()
		load.Nodes = func() []int { // it is called when the window begins, and when it is over
			now, _ := s.memory()
			live = append(live, now/(1<<20))
			return s.pids()
		}
		writes, events, err := load.Fanout(context.Background(), scaleReaders, board.Feed())
		if err != nil {
			b.Fatal(err)
		}
		beside := fmt.Sprintf("-%d-stalled", stalled)
		s.did("write"+beside, writes, nil)
		s.did("event"+beside, events, nil)
		b.ReportMetric(writes.NodeCPU()/1000, "cpu-ms/write"+beside)
		b.ReportMetric(live[0], "MiB-begin"+beside)
		b.ReportMetric(live[1], "MiB-end"+beside)
		if err := board.Close(context.Background()); err != nil {
			b.Fatal(err)
		}
	}
}

// scaleManyBoards makes as many boards as there may be, and writes to one more.
func scaleManyBoards(b *testing.B) {
	s := startScale(b)
	few := s.writes("few")
	live, _ := s.memory()
	makers := make([]*client.Client, 2) // the board of the cluster keeps 10,000 idempotency keys of each
	for i := range makers {
		var err error
		if makers[i], err = client.Dial(client.Config{Endpoints: s.Endpoints(0), As: fmt.Sprintf("maker-%d", i)}); err != nil {
			b.Fatal(err)
		}
		defer makers[i].Close()
	}
	began := time.Now()
	s.all(*scaleBoards, func(ctx context.Context, i int) error {
		_, err := makers[i%len(makers)].CreateBoard(ctx, fmt.Sprintf("run-%05d", i), state.DefaultSettings())
		return err
	})
	b.ReportMetric(float64(*scaleBoards)/time.Since(began).Seconds(), "boards/s")
	with, _ := s.memory()
	b.ReportMetric((with-live)/float64(*scaleBoards), "B/board")
	many := s.writes("many")
	b.ReportMetric(few.NodeCores(), "cores-few")
	b.ReportMetric(many.NodeCores(), "cores-many")
	s.restart("log")
}

// all does n things, some at once.
func (s *scale) all(n int, do func(ctx context.Context, i int) error) {
	s.b.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // a busy disk is no failure
	defer cancel()
	some, ctx := errgroup.WithContext(ctx)
	some.SetLimit(scaleAtOnce)
	for i := range n {
		some.Go(func() error { return do(ctx, i) })
	}
	if err := some.Wait(); err != nil {
		s.b.Fatal(err)
	}
}

// scaleManyEntries fills 16 boards, and kills a node and starts it again.
func scaleManyEntries(b *testing.B) {
	s := startScale(b)
	live, _ := s.memory()
	boards := make([]*client.Board, scaleSpread)
	for i := range boards {
		boards[i] = s.Client.Board(fmt.Sprintf("part-%d", i))
		if _, err := s.Client.CreateBoard(context.Background(), fmt.Sprintf("part-%d", i), state.DefaultSettings()); err != nil {
			b.Fatal(err)
		}
	}
	value := fmt.Appendf(nil, `"%0254d"`, 7)
	began := time.Now()
	s.all(*scaleEntries/state.MaxTxn, func(ctx context.Context, i int) error {
		var ops []*boardpb.TxnOp
		for n := range state.MaxTxn {
			set := &boardpb.Set{Key: fmt.Sprintf("results/scale/%d-%d", i, n), Value: value}
			ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: set}})
		}
		_, err := boards[i%scaleSpread].Txn(ctx, nil, ops)
		return err
	})
	entries := float64(*scaleEntries / state.MaxTxn * state.MaxTxn)
	b.ReportMetric(entries/time.Since(began).Seconds(), "entries/s")
	with, resident := s.memory()
	b.ReportMetric((with-live)/entries, "B/entry")
	b.ReportMetric(resident/(1<<20), "MiB-node")
	s.restart("log")
	for _, n := range s.Nodes { // a node takes one by itself once its log has grown by half of the state, or 256 MiB
		if err := snapshotOf(n); err != nil {
			b.Fatal(err)
		}
	}
	s.restart("snapshot")
}

// snapshotOf lets one node take a snapshot.
func snapshotOf(n *localcluster.Node) error {
	c, err := client.Dial(client.Config{Endpoints: []string{n.GRPC}, As: "scale"})
	if err != nil {
		return err
	}
	defer c.Close()
	_, _, err = c.Cluster().Snapshot(context.Background(), io.Discard)
	return err
}

// restart kills a node that does not lead, and measures until it takes part again: from its log, or
// from a snapshot.
func (s *scale) restart(from string) {
	s.b.Helper()
	ctx := context.Background()
	leader := s.Status(ctx).GetLeader().GetName()
	victim := s.Nodes[0]
	if victim.Name == leader {
		victim = s.Nodes[1]
	}
	victim.Kill()
	began := time.Now()
	if err := s.Restart(victim); err != nil {
		s.b.Fatal(err)
	}
	if err := s.Await(ctx, 5*time.Minute, victim.Name+" did not come back", func() bool {
		resp, err := http.Get("http://" + victim.Admin + "/readyz")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}); err != nil {
		s.b.Fatal(err)
	}
	took := time.Since(began)
	spent, err := bench.CPUTime(victim.PID())
	if err != nil {
		s.b.Fatal(err)
	}
	s.b.ReportMetric(took.Seconds(), "s-restart-"+from)
	s.b.ReportMetric(spent.Seconds(), "cpu-s-restart-"+from)
}
