//go:build long

package client_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// soakSize is a tenth under the race detector, which needs each path once and is very slow with thousands of goroutines.
func soakSize(n int) int {
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return n / 10
	}
	return n
}

// T-75: a thousand loops hold five leases each while the leader changes.
func TestT75ThousandsOfLeasesLiveThroughALeaderChangeAndRenewalsCostFewEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		loops, each := soakSize(1000), 5
		var leases []*client.Lease
		for i := range loops {
			l := openLoop(t, c, client.LoopOptions{TTL: 20 * time.Second, Nonce: fmt.Sprint(i)})
			var keys []string
			for n := range each {
				keys = append(keys, fmt.Sprintf("claims/%d-%d", i, n))
			}
			got, res, err := l.ClaimAll(ctx, keys, client.ClaimOptions{Duration: 20 * time.Second})
			if err != nil || len(got) != each {
				t.Fatalf("loop %d: %v, %v", i, res, err)
			}
			leases = append(leases, got...)
		}
		applied := func() (most uint64) {
			st, err := c.Cluster().Status(ctx, false)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range st.Nodes {
				most = max(most, n.Applied)
			}
			return most
		}
		before := applied()
		time.Sleep(time.Minute)
		// Nine rounds, of four commands each; a tick a second; and the deadlines of the leases, which are
		// corrected 256 an entry and once in two or three rounds.
		if entries := int(applied() - before); entries > 60+9*4*2+5*loops*each/state.ExpiriesPerEntry {
			t.Errorf("%d log entries within a minute, for %d loops with %d leases", entries, loops, loops*each)
		}
		old := cluster.Leader()
		cluster.Kill(old)
		cluster.Leader(old)
		time.Sleep(30 * time.Second)
		cluster.Restart(old)
		time.Sleep(90 * time.Second)
		lost := 0
		for _, l := range leases {
			if isLost(l) {
				lost++
			}
		}
		stats, _, err := c.Board("default").Stats(ctx, client.ReadOptions{})
		if err != nil || lost > 0 || stats.Counters.Expiries > 0 {
			t.Errorf("%d leases were lost, the board counts %d expiries, %v", lost, stats.GetCounters().GetExpiries(), err)
		}
	})
}

func TestThirtyThousandWritesWithoutALoopEachHappenOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		writes := soakSize(30_000)
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		b := dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
		concurrently(t, 1500, writes, func(i int) error {
			if (i+1)%soakSize(7000) == 0 {
				cluster.Net.Reset("w1") // loses the answers that are on their way
			}
			_, err := b.Do(t.Context(), anAppend())
			return err
		})
		if res, err := b.Do(t.Context(), anAppend()); int(res.GetVersion()) != writes+1 {
			t.Errorf("after %d appends: %v, %v", writes, res, err)
		}
	})
}

// SPEC 5.2 test 1: in each of 1,000 rounds 8 agents write what they read the same version of.
// One is told its new version, seven that it is taken; nothing is overwritten.
func TestBB3OfEightWritersOfOneVersionOneWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		var agents []*client.Board
		for w := range 8 {
			agents = append(agents, dial(t, cluster, fmt.Sprintf("w%d", w), cluster.Addrs()...).Board("default"))
		}
		for version := range uint64(soakSize(1000)) {
			seen := make([]*client.Observation, len(agents))
			var wg sync.WaitGroup
			for w, b := range agents {
				wg.Go(func() {
					seen[w] = useTool(t, ctx, b, "bb_write", map[string]any{"key": "draft", "content": fmt.Sprintf("round %d by w%d", version, w),
						"expected_version": version, "summary": "a round"})
				})
			}
			wg.Wait()
			winner := -1
			for w, s := range seen {
				switch {
				case s.Version != version+1 || s.Outcome != "ok" && s.Outcome != "version_conflict":
					t.Fatalf("round %d, w%d: %+v", version, w, s)
				case s.Outcome == "ok" && winner >= 0:
					t.Fatalf("round %d: w%d and w%d both wrote", version, winner, w)
				case s.Outcome == "ok":
					winner = w
				}
			}
			got, _, err := agents[0].Content(ctx, &wirepb.ContentQuery{Key: "draft"}, client.ReadOptions{})
			if want := fmt.Sprintf("round %d by w%d", version, winner); err != nil || winner < 0 || got.Content != want || got.Version != version+1 {
				t.Fatalf("round %d: %q at %d, %v; want %q", version, got.GetContent(), got.GetVersion(), err, want)
			}
		}
	})
}

// SPEC 5.2 test 3: 8 agents append 500 times each, a tenth of the answers is lost, and every
// item is there once.
func TestBB4FourThousandAppendsWithLostAnswersAreFourThousandItems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		flaky := &losing{rand: rand.New(rand.NewPCG(5, 2))}
		var wg sync.WaitGroup
		for w := range 8 {
			name := fmt.Sprintf("w%d", w)
			c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: name, Dialer: flaky.dialer(cluster.Dialer(name)), Timeout: 5 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			wg.Go(func() {
				for n := range 500 {
					seen, err := c.Board("default").UseTool(ctx, "bb_append",
						fmt.Appendf(nil, `{"key":"facts/log","content":"%s %d","summary":"one"}`, name, n))
					if err != nil || seen.Outcome != "ok" {
						t.Errorf("%s %d: %+v, %v", name, n, seen, err)
						return
					}
				}
			})
		}
		wg.Wait()
		flaky.off.Store(true)
		lost := flaky.lost.Load()
		if lost < 100 {
			t.Fatalf("only %d answers were lost", lost)
		}
		seen := map[string]int{}
		b := dial(t, cluster, "reader", cluster.Addrs()...).Board("default")
		for from, more := uint64(0), true; more; {
			part, _, err := b.Content(ctx, &wirepb.ContentQuery{Key: "facts/log", FromLine: from + 1, ToLine: from + 500}, client.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.SplitSeq(part.Content, "\n") {
				seen[line]++
			}
			from += 500
			more = from < part.Lines
			if part.Version != 4000 || part.Lines != 4000 {
				t.Fatalf("version %d, %d lines", part.Version, part.Lines)
			}
		}
		if len(seen) != 4000 {
			t.Errorf("%d different items, want 4000", len(seen))
		}
		for line, n := range seen {
			if n != 1 {
				t.Errorf("%q is there %d times", line, n)
			}
		}
	})
}

func TestIdleWorkersBlockNeitherWritesNorRenewals(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ workers, patterns int }{{1100, 1100}, {soakSize(3000), 1}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
			c := dial(t, cluster, "w1", cluster.Addrs()...)
			b, l := c.Board("default"), openLoop(t, c, client.LoopOptions{})
			lease := claim(t, t.Context(), l, "claims/held", 3*time.Second)
			ctx, stop := context.WithCancel(t.Context())
			var workers sync.WaitGroup
			defer workers.Wait()
			defer stop()
			var busy, failures atomic.Int64
			for i := range size.workers {
				opts := client.WorkOptions{Pattern: fmt.Sprintf("claims/p%d-*", i%size.patterns), OnError: func(error) { failures.Add(1) }}
				workers.Go(func() {
					err := b.Work(ctx, opts, func(context.Context, *client.Lease) (client.Done, error) {
						busy.Add(1)
						<-ctx.Done()
						return client.Done{}, nil
					})
					if err != nil {
						t.Error(err)
					}
				})
			}
			for range 4 {
				time.Sleep(3 * time.Second)
				writeAtOnce(t, b)
			}
			concurrently(t, 100, size.workers, func(i int) error {
				_, err := l.Set(ctx, fmt.Sprintf("claims/p%d-%d", i%size.patterns, i), []byte("1"), client.SetOptions{})
				return err
			})
			time.Sleep(20 * time.Second)
			if isLost(lease) || int(busy.Load()) != size.workers || failures.Load() > 0 {
				t.Errorf("%+v: lease lost %v, %d workers have an item, %d errors", size, isLost(lease), busy.Load(), failures.Load())
			}
		})
	}
}

// F-19: every node writes the same board to the last byte but for who wrote it when, and
// what was written folds to the digest the live board has.
func TestEveryNodeExportsTheBoardAndItReplaysToTheSameDigest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		op := dial(t, cluster, "op", cluster.Addrs()...)
		b := op.Board("default")
		for i := range uint64(300) {
			res, err := b.Append(ctx, fmt.Sprintf("facts/%d", i%40), fmt.Appendf(nil, `{"n": %d, "text": %q}`, i, strings.Repeat("é\n", 1000)), client.AppendOptions{})
			ok(t, "append", res, err)
			if i == 150 {
				dead := cluster.Leader()
				cluster.Kill(dead)
				cluster.WaitReady()
				cluster.Restart(dead)
			}
		}
		cluster.WaitReady()
		live, _, err := b.Describe(ctx, client.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var first string
		for _, addr := range cluster.Addrs() {
			var out bytes.Buffer
			head, err := dial(t, cluster, "op", addr).Board("default").Export(ctx, &out)
			if err != nil || head.Digest != hex.EncodeToString(live.Digest) || head.Rev != live.Head.Rev {
				t.Fatalf("%s: %+v, %v; the live board has digest %x at rev %d", addr, head, err, live.Digest, live.Head.Rev)
			}
			_, records, _ := strings.Cut(out.String(), "\n")
			records = records[:strings.LastIndex(records[:len(records)-1], "\n")]
			if first == "" {
				first = records
			}
			if records != first {
				t.Errorf("%s writes other lines than the first node", addr)
			}
			if got := fold(t, out.String()); got != head.Digest {
				t.Errorf("%s: replayed to digest %s, want %s", addr, got, head.Digest)
			}
			exportsRefusedWhenDamaged(t, out.String())
		}
		if _, err := op.Board("nowhere").Export(ctx, &bytes.Buffer{}); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("a board that is not there: %v", err)
		}
	})
}
