//go:build deploy

package memorycap

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// Each wait keeps a record of each item, so these numbers ask for five million records.
const waitingJobs, awaitedItems = 1000, 5000

const itemsAtOnce = 90

func TestManyWaitsForOnePatternStayUnderTheCap(t *testing.T) {
	c := startForJobs(t, program(t), 1, 512<<20)
	check(t, c.postSmall("claims/pre/first"))
	for i := range waitingJobs {
		check(t, c.postSmall(fmt.Sprint("claims/job/", i)))
	}
	var answers, wrongAnswers, posted atomic.Int64
	stop := c.work("claims/job/*", func(ctx context.Context, l *client.Lease) (client.Done, error) {
		got, err := l.WaitFor(ctx, "all", []string{"claims/pre/*"}, client.WaitOptions{Partial: true})
		if err != nil {
			return client.Done{}, err
		}
		answers.Add(1)
		if int64(len(got.Failed)) != 1+posted.Load() {
			wrongAnswers.Add(1)
		}
		return client.Done{}, nil
	})
	c.await("the jobs did not begin to wait", func() bool { return c.counts("claims/job/*").GetBlocked() == waitingJobs })

	// One post takes most of the budget, and the cancel behind it must wait until all its records are stored.
	var keys []string
	for i := range itemsAtOnce {
		keys = append(keys, fmt.Sprint("claims/pre/", i))
	}
	check(t, c.postSmall(keys...))
	posted.Add(itemsAtOnce)
	c.cancelAndTime("claims/pre/first")
	for i := itemsAtOnce; i < awaitedItems; i++ {
		if err := c.postSmall(fmt.Sprint("claims/pre/", i)); !isOverBudget(err, boardpb.FieldMemoryBudget) {
			check(t, err)
			posted.Add(1)
		}
	}
	t.Logf("%d of %d items were posted", posted.Load(), awaitedItems)
	c.wantWithinReserve()
	c.cancelAndTime("claims/pre/0")

	c.restartAll()
	c.wantWithinReserve()
	c.cancelAndTime("claims/pre/*")
	c.await("the jobs did not end", func() bool { return c.counts("claims/job/*").GetDone() == waitingJobs })
	stop()
	if wrongAnswers.Load() > 0 || answers.Load() < waitingJobs {
		t.Errorf("%d of %d answers lack items", wrongAnswers.Load(), answers.Load())
	}
	c.wantWithinLimit()
}

func (c *jobCluster) postSmall(keys ...string) error {
	post := &boardpb.Enqueue{}
	for _, key := range keys {
		post.Items = append(post.Items, &boardpb.Item{Key: key, Value: []byte("1")})
	}
	_, err := c.board.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}})
	return err
}

// work runs a worker until the function that it returns is called, or the test ends.
func (c *jobCluster) work(pattern string, job func(context.Context, *client.Lease) (client.Done, error)) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := c.board.Work(ctx, client.WorkOptions{Pattern: pattern, Concurrency: 8}, job); ctx.Err() == nil {
			c.t.Errorf("the worker has ended: %v", err)
		}
	}()
	stop = func() {
		cancel()
		<-ended
	}
	c.t.Cleanup(stop)
	return stop
}

// counts is nil while the node does not answer.
func (c *jobCluster) counts(pattern string) *boardpb.NamespaceCounts {
	queue, _, _ := c.board.Queue(c.t.Context(), pattern, client.ReadOptions{})
	return queue.GetCounts()
}

func (c *jobCluster) wantWithinReserve() {
	c.t.Helper()
	used, budget := uint64(c.metric(c.Nodes[0], "raftboard_memory_used_bytes")), c.Status(c.t.Context()).GetMemory().GetBudgetBytes()
	if c.t.Logf("the boards count %d MiB, and the budget is %d MiB", used>>20, budget>>20); used > budget+budget/4 {
		c.t.Error("that is beyond the reserve")
	}
}

func (c *jobCluster) cancelAndTime(pattern string) {
	c.t.Helper()
	// A cancel waits for the records of earlier posts, which takes longer than a call's default time on a busy machine.
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	began := time.Now()
	_, err := c.board.Cancel(ctx, client.Selection{Pattern: pattern}, client.CancelOptions{})
	check(c.t, err)
	c.t.Logf("cancel %s took %.2f s", pattern, time.Since(began).Seconds())
}
