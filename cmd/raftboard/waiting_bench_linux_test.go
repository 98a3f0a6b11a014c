package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
)

func threeNodes(b *testing.B) *scale {
	s := &scale{b: b}
	binary, err := os.Executable()
	s.check(err)
	s.Cluster, err = localcluster.Start(b.Context(), localcluster.Options{Binary: binary, Dir: b.TempDir(), Nodes: 3, As: "scale",
		Flags: []string{"--log-level=warn"}, Say: func(string, string) {}})
	s.check(err)
	return s
}

// nodesCPU reads the scheduler's counts, because clock ticks are too coarse for an idle process.
func (s *scale) nodesCPU() (sum time.Duration) {
	for _, node := range s.Nodes {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", node.PID()))
		s.check(err)
		for _, thread := range threads {
			text, err := os.ReadFile(thread)
			s.check(err)
			var used time.Duration
			_, err = fmt.Sscan(string(text), &used)
			s.check(err)
			sum += used
		}
	}
	return sum
}

func plainItems(prefix string, n int) (items []*boardpb.Item) {
	for i := range n {
		items = append(items, &boardpb.Item{Key: fmt.Sprint(prefix, i), Value: []byte("1")})
	}
	return items
}

// BenchmarkIdleWaits compares the CPU time of idle clusters that run side by side. One has 100,000 waiting jobs and
// 250 schedules, one has as many items that are merely ready, and one is empty.
func BenchmarkIdleWaits(b *testing.B) {
	const jobs = 100_000
	waiting, ready, empty := threeNodes(b), threeNodes(b), threeNodes(b)
	defer func() { waiting.Close(); ready.Close(); empty.Close() }()
	for _, s := range []*scale{waiting, ready} {
		_, err := s.Client.Board("default").PostAll(b.Context(), append(plainItems("claims/job-", jobs), plainItems("claims/gate", 1)...), client.PostAllOptions{})
		s.check(err)
	}
	waiting.suspendAll(jobs)
	for i := range 250 {
		_, err := waiting.Client.Board("default").AddTrigger(b.Context(), &boardpb.TriggerAdd{Name: fmt.Sprint("s", i), Post: fmt.Sprintf("claims/s%d-", i),
			Schedule: &boardpb.Schedule{Cron: fmt.Sprintf("%d 0 29 2 *", i%60), Tz: "Europe/Oslo"}})
		waiting.check(err)
	}
	measure := func(name string, span time.Duration) {
		w, r, e := waiting.nodesCPU(), ready.nodesCPU(), empty.nodesCPU()
		waiting.letPass(span)
		w, r, e = waiting.nodesCPU()-w, ready.nodesCPU()-r, empty.nodesCPU()-e
		b.ReportMetric(w.Seconds(), name+"-cpu-s")
		b.ReportMetric(w.Seconds()/r.Seconds(), name+"-x-ready")
		b.ReportMetric(w.Seconds()/e.Seconds(), name+"-x-empty")
	}
	measure("after-load", 7*time.Minute) // the snapshots of the load end, and its garbage is collected
	measure("idle", 6*time.Minute)
}

// suspendAll lets half of the jobs sleep, and the others wait for one item.
func (s *scale) suspendAll(jobs int64) {
	ctx, stop := context.WithCancel(s.b.Context())
	defer stop()
	var begun, ended atomic.Int64
	board := s.Client.Board("default")
	err := board.Work(ctx, client.WorkOptions{Pattern: "claims/job-*", Concurrency: 256}, func(ctx context.Context, lease *client.Lease) (_ client.Done, err error) {
		if begun.Add(1)%2 == 0 {
			err = lease.Sleep(ctx, "rest", 24*time.Hour)
		} else {
			_, err = lease.WaitFor(ctx, "gate", []string{"claims/gate0"}, client.WaitOptions{})
		}
		if ended.Add(1) == jobs {
			stop()
		}
		return client.Done{}, err
	})
	if ctx.Err() == nil {
		s.check(err)
	}
	queue, _, err := board.Queue(s.b.Context(), "claims/job-*", client.ReadOptions{})
	if s.check(err); queue.Counts.Blocked+queue.Counts.Delayed != uint64(jobs) {
		s.b.Fatalf("not all jobs wait: %v", queue.Counts)
	}
}

// BenchmarkChildren compares the CPU time of three nodes and a worker for a parent of 10,000 children with that for one of 1,000.
func BenchmarkChildren(b *testing.B) {
	var few, many time.Duration
	for range b.N {
		few, many = few+costOfParent(b, 1000), many+costOfParent(b, 10_000)
	}
	b.ReportMetric(many.Seconds()/float64(b.N), "cpu-s")
	b.ReportMetric(many.Seconds()/few.Seconds(), "x-cpu")
}

func costOfParent(b *testing.B, children int) time.Duration {
	s := threeNodes(b)
	defer func() { s.Close() }()
	board, runs, results := s.Client.Board("default"), 0, 0
	_, err := board.PostAll(b.Context(), plainItems("claims/parent", 1), client.PostAllOptions{})
	s.check(err)
	before := s.nodesCPU() + platform.CPUTime()
	s.check(board.Work(b.Context(), client.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, func(ctx context.Context, lease *client.Lease) (client.Done, error) {
		if lease.Key() != "claims/parent0" {
			return client.Done{Result: []byte("1")}, nil
		}
		runs++
		if _, err := board.PostAll(ctx, plainItems("claims/child-", children), client.PostAllOptions{Child: true}); err != nil {
			return client.Done{}, err
		}
		got, err := lease.WaitFor(ctx, "children", []string{"claims/child-*"}, client.WaitOptions{})
		if err == nil {
			results = len(got.Results)
		}
		return client.Done{}, err
	}))
	if runs != 2 || results != children {
		b.Fatalf("the parent ran %d times, and got %d of %d results", runs, results, children)
	}
	return s.nodesCPU() + platform.CPUTime() - before
}
