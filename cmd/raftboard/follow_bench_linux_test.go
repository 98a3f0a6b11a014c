package main

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

var (
	followJobs    = flag.Int("follow-jobs", 200, "the jobs of BenchmarkFollow/busy and /read")
	followSeconds = flag.Int("follow-seconds", 20, "how long each job of BenchmarkFollow emits")
)

// BenchmarkFollow times a piece from a job's Emit to its reader, which includes the time for which the worker holds it.
// The goals are 50 ms for idle, and one core for all nodes in busy.
func BenchmarkFollow(b *testing.B) {
	binary, err := exec.LookPath("raftboard")
	if err != nil {
		b.Fatal(err)
	}
	b.Run("idle", func(b *testing.B) { emitAndFollow(startJobCluster(b, binary), 1, 1, 10) })
	b.Run("busy", func(b *testing.B) { emitAndFollow(startJobCluster(b, binary), *followJobs, 1, 50) })
	b.Run("read", func(b *testing.B) { emitAndFollow(startJobCluster(b, binary), *followJobs, *followJobs, 50) })
}

// emitAndFollow has the jobs of one Go worker emit the time, and follows the first few. Numbers are not joined as strings are, so
// each piece is stored and read by itself.
func emitAndFollow(c jobCluster, jobs, readers, perSecond int) {
	ctx, board, pieces := c.b.Context(), c.Client.Board("default"), perSecond**followSeconds
	for i := range jobs {
		_, err := board.Set(ctx, fmt.Sprint("claims/", i), []byte("1"), client.SetOptions{})
		c.check(err)
	}
	var following sync.WaitGroup
	delays, failures := make([][]float64, readers), make([]error, readers)
	for i := range readers {
		following.Go(func() { delays[i], failures[i] = delaysOfPieces(ctx, board, fmt.Sprint("claims/", i)) })
	}
	before, _, _ := c.used()
	began := time.Now()
	c.check(board.Work(ctx, client.WorkOptions{Pattern: "claims/*", Concurrency: jobs, UntilEmpty: true, MaxAttempts: 1},
		func(ctx context.Context, lease *client.Lease) (done client.Done, err error) {
			pace := rate.NewLimiter(rate.Limit(perSecond), perSecond) // its burst lets a job catch up that was held back
			pace.AllowN(time.Now(), perSecond)
			for i := 0; i < pieces && err == nil; i++ {
				if err = pace.Wait(ctx); err == nil {
					err = lease.Emit(ctx, strconv.AppendInt(nil, time.Now().UnixMicro(), 10))
				}
			}
			return done, err
		}))
	following.Wait()
	after, _, _ := c.used()
	for i, err := range failures {
		if c.check(err); len(delays[i]) != pieces {
			c.b.Fatalf("%d of %d pieces arrived", len(delays[i]), pieces)
		}
	}
	all := slices.Sorted(slices.Values(slices.Concat(delays...)))
	c.b.ReportMetric(all[len(all)/2], "median-ms")
	c.b.ReportMetric(all[len(all)*99/100], "p99-ms")
	c.b.ReportMetric((after-before).Seconds()/time.Since(began).Seconds(), "node-cores")
}

func delaysOfPieces(ctx context.Context, board *client.Board, key string) (ms []float64, _ error) {
	for e, err := range board.Follow(ctx, key, client.RunOptions{}) {
		if err != nil {
			return nil, err
		}
		if micros, err := strconv.ParseInt(string(e.Value), 10, 64); err == nil && e.Kind == wirepb.FollowEvent_KIND_PIECE {
			ms = append(ms, time.Since(time.UnixMicro(micros)).Seconds()*1000)
		}
	}
	return ms, nil
}
