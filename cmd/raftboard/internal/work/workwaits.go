package work

import (
	"context"
	"fmt"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/queuetext"
	wirepb "raftboard/transport/pb"
)

// lookAtWaitsEvery is how often watchWaits looks at the queue. It is longer than the first pause between retries, because so
// short a pause needs no explanation.
const lookAtWaitsEvery = 2 * time.Second

// watchWaits runs in the background. While the worker is idle, it prints which failed items wait for a retry, until when,
// and how to end that wait.
func (d *workDisplay) watchWaits(ctx context.Context, b *client.Board, pattern string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	watcher := waitWatcher{display: d, board: b, pattern: pattern}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-time.After(lookAtWaitsEvery):
				watcher.look(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

type waitWatcher struct {
	display *workDisplay
	board   *client.Board
	pattern string
	counts  string          // the queue's counts at the last read, so that a queue that stands still is read only once
	said    map[string]bool // the groups of waiting items in that read that have been explained

	question         string // the last line about a question to a person
	countsAtQuestion string // the queue's counts when that line was read
}

func (w *waitWatcher) look(ctx context.Context) {
	w.display.mu.Lock()
	p := w.display.latest
	w.display.mu.Unlock()
	counts := workCounts(p)
	queue := p.Queue.GetCounts()
	if p.Running == 0 && queue.GetBlocked() > 0 {
		w.lookAtQuestions(ctx, counts)
	}
	if p.Running > 0 || counts == w.counts {
		return
	}
	if queue.GetReady()+queue.GetDelayed() == 0 {
		w.counts, w.said = "", nil
		return
	}
	answer, _, err := w.board.Workers(ctx, &wirepb.WorkersQuery{Pattern: w.pattern, WindowMs: 1000, Limit: 1}, client.ReadOptions{})
	if err != nil { // the worker warns of trouble with the cluster, and the next look asks again
		return
	}
	said := map[string]bool{}
	for _, wait := range answer.GetRetryWaits().GetGroups() {
		// Explain each group once. A group is the items that have failed for the same reason and wait in the same way.
		id := fmt.Sprint(wait.Failure, wait.RidesOut, wait.NeedSecondSlot > 0)
		said[id] = w.said[id] || w.explain(wait)
	}
	w.counts, w.said = counts, said
}

// lookAtQuestions is for a worker with --until-empty that cannot exit because a job has asked a person a question. It prints
// who must answer.
func (w *waitWatcher) lookAtQuestions(ctx context.Context, counts string) {
	if !w.display.untilEmpty || counts == w.countsAtQuestion {
		return
	}
	question := w.display.a.console.AskedText(ctx, w.board, w.pattern)
	if question != "" && question != w.question {
		w.display.sayLost(question) // also under --quiet, or the worker would seem to hang
	}
	w.question, w.countsAtQuestion = question, counts
}

// explain says why a group of failed items waits, if some are between two retries or their last try must run elsewhere. Otherwise it
// returns false: they wait only for a free worker, or the board has a notice about them.
func (w *waitWatcher) explain(wait *wirepb.RetryWait) bool {
	if wait.Pausing+wait.NeedSecondSlot == 0 {
		return false
	}
	w.display.say("waiting: " + queuetext.Waiting(wait) + "; " + w.display.a.console.Worded(queuetext.HowToEnd(wait)))
	return true
}
