package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/cmd/raftboard/bench"
	"raftboard/cmd/raftboard/internal/boards"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var queueJobs = flag.Int("queue-jobs", 1_000_000, "jobs that BenchmarkQueue passes through one board")

const queueBacklog = 100_000

// BenchmarkQueue shows on three node processes that the queue does not slow down with its size or its
// age. Each part reports a ratio of two measurements from the same run.
func BenchmarkQueue(b *testing.B) {
	b.Run("claim", benchClaimBehindBacklog)
	b.Run("post", benchPostFromFile)
	b.Run("life", benchLongLife)
}

func (s *scale) check(err error) {
	s.b.Helper()
	if err != nil {
		s.b.Fatal(err)
	}
}

func (s *scale) queueBoard(name string, settings *boardpb.BoardSettings) (*client.Board, *client.Loop) {
	c, err := client.Dial(client.Config{Endpoints: s.Endpoints(0), As: "scale"})
	s.check(err)
	s.b.Cleanup(func() { s.check(c.Close()) })
	_, err = c.CreateBoard(s.b.Context(), name, settings)
	s.check(err)
	loop, err := c.Board(name).OpenLoop(s.b.Context(), client.LoopOptions{})
	s.check(err)
	return c.Board(name), loop
}

func (s *scale) postItems(board *client.Board, prefix string, n int, value []byte) {
	items := make([]*boardpb.Item, n)
	for i := range items {
		items[i] = &boardpb.Item{Key: fmt.Sprint(prefix, i), Value: value}
	}
	_, err := board.PostAll(s.b.Context(), items, client.PostAllOptions{})
	s.check(err)
}

// finishOne claims and completes an item, and returns how long the claim took.
func finishOne(ctx context.Context, loop *client.Loop, pattern string, result []byte) (time.Duration, error) {
	began := time.Now()
	lease, answer, err := loop.ClaimNext(ctx, pattern, client.ClaimOptions{})
	took := time.Since(began)
	if lease == nil {
		return 0, errors.Join(err, errors.New(answer.GetMessage()))
	}
	_, err = lease.Complete(ctx, result, "")
	return took, err
}

// benchClaimBehindBacklog claims on two boards in turn, so both meet the same noise.
func benchClaimBehindBacklog(b *testing.B) {
	const claims = 2000
	s := startScale(b)
	var loops [2]*client.Loop
	for i, name := range []string{"empty", "busy"} {
		board, loop := s.queueBoard(name, nil)
		if loops[i] = loop; name == "busy" {
			s.postItems(board, "claims/cpu-", queueBacklog, []byte("1"))
		}
		s.postItems(board, "claims/gpu-", claims, []byte("1"))
	}
	var total [2]time.Duration
	for i := range 2 * claims {
		took, err := finishOne(b.Context(), loops[i%2], "claims/gpu-*", nil)
		s.check(err)
		total[i%2] += took
	}
	b.ReportMetric(total[0].Seconds()*1000/claims, "ms-behind-none")
	b.ReportMetric(total[1].Seconds()/total[0].Seconds(), "x-behind-backlog")
}

// benchPostFromFile times the whole command, with rows about as large as the values of the set workload.
func benchPostFromFile(b *testing.B) {
	s := startScale(b)
	file := []byte("id,text\n")
	for i := range queueBacklog {
		file = fmt.Appendf(file, "%d,%s\n", i, strings.Repeat("x", 232))
	}
	rows, err := bench.Run(b.Context(), bench.Options{Workloads: []string{"set"}, Callers: []int{64}, Connections: 8, Watchers: 1, Loops: 1,
		Size: 256, Warmup: 5 * time.Second, Duration: 10 * time.Second, As: "scale", Endpoints: s.Endpoints(0), Progress: func(string) {}})
	s.check(err)
	s.check(rows[0].Failed())
	post := exec.Command("raftboard", "post", "--from=-", "--format=csv", "--key=claims/{id}", "--as=scale", "--endpoints="+strings.Join(s.Endpoints(0), ","))
	post.Stdin = bytes.NewReader(file)
	began := time.Now()
	if out, err := post.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	rate := queueBacklog / time.Since(began).Seconds()
	b.ReportMetric(rate, "rows/s")
	b.ReportMetric(rate/rows[0].Rate(), "x-set-64")
}

// BenchmarkAppendFrom times whole commands on the same rows. Each load gets a new board, and appends run twice.
func BenchmarkAppendFrom(b *testing.B) {
	s := startScale(b)
	seconds := func(rows int, want string, args ...string) float64 {
		file := []byte("id,text\n")
		for i := range rows {
			file = fmt.Appendf(file, "%d,%s\n", i, strings.Repeat("x", 232))
		}
		cmd := exec.Command("raftboard", append(args, "--from=-", "--format=csv", "--as=scale", "--endpoints="+strings.Join(s.Endpoints(0), ","))...)
		cmd.Stdin = bytes.NewReader(file)
		began := time.Now()
		if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, fmt.Appendf(nil, want, rows)) {
			b.Fatalf("%v: %s", err, out)
		}
		return time.Since(began).Seconds()
	}
	for _, load := range []struct{ name, key string }{{"one-key", "findings/all"}, {"own-keys", "findings/{id}"}} {
		var post, first, again [2]float64
		for i, rows := range []int{queueBacklog / 10, queueBacklog} {
			board := fmt.Sprint(load.name, rows)
			s.queueBoard(board, nil)
			s.queueBoard(board+"-post", nil)
			post[i] = seconds(rows, "posted %d items", "post", "--key=claims/{id}", "-b", board+"-post")
			first[i] = seconds(rows, "appended %d rows", "append", load.key, "-b", board)
			again[i] = seconds(rows, "appended 0 rows; %d already", "append", load.key, "-b", board)
		}
		b.ReportMetric(queueBacklog/first[1], load.name+"-rows/s")
		b.ReportMetric(post[1]/first[1], load.name+"-x-post")
		b.ReportMetric(again[1], load.name+"-again-s")
		b.ReportMetric(again[1]/again[0], load.name+"-again-x-tenth")
	}
}

// benchLongLife passes jobs with 1 KB of input and 1 KB of result through a board of the default size.
func benchLongLife(b *testing.B) {
	const workers, roundsPerTenth = 64, 20
	s := startScale(b)
	settings := state.DefaultSettings()
	s.check(boards.ChangeSettings(testApp().console, settings, []string{"keep_done=10000"}))
	board, loop := s.queueBoard("life", settings)
	value := fmt.Appendf(nil, "%q", strings.Repeat("x", 1022))
	perRound := *queueJobs / 10 / roundsPerTenth
	var rate, live, resident [10]float64
	for tenth := range 10 {
		var working time.Duration
		var lives, residents []float64
		for round := range roundsPerTenth {
			began := time.Now()
			s.postItems(board, fmt.Sprintf("claims/%d-%d-", tenth, round), perRound, value)
			var taken atomic.Int64
			var group errgroup.Group
			for range workers {
				group.Go(func() (err error) {
					for err == nil && taken.Add(1) <= int64(perRound) {
						_, err = finishOne(b.Context(), loop, "claims/*", value)
					}
					return err
				})
			}
			s.check(group.Wait())
			if working += time.Since(began); round%4 == 3 {
				l, r := s.memory()
				lives, residents = append(lives, l), append(residents, r)
			}
		}
		slices.Sort(lives)
		slices.Sort(residents)
		rate[tenth], live[tenth], resident[tenth] = float64(perRound*roundsPerTenth)/working.Seconds(), lives[len(lives)/2], residents[len(residents)/2]
		b.Logf("tenth %d: %.0f jobs/s, %.0f MiB live, %.0f MiB resident", tenth+1, rate[tenth], live[tenth]/(1<<20), resident[tenth]/(1<<20))
	}
	b.ReportMetric(rate[9]/rate[2], "x-rate")
	b.ReportMetric(live[9]/live[2], "x-live")
	b.ReportMetric(resident[9]/resident[2], "x-resident")
}
