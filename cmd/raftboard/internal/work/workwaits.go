package work

import (
	"context"
	"fmt"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/internal/format/attempttext"
	wirepb "raftboard/transport/pb"
)

// lookAtWaitsEvery is longer than the first pause between retries, which needs no explanation.
const lookAtWaitsEvery = 2 * time.Second

// watchWaits says which failed items an idle worker waits for, until when, and how to end the wait.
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
	counts  string          // at the last read; a queue that stands still is read only once
	said    map[string]bool // the waits of that read which have had their line

	question, countsAtQuestion string // as above, for the people whom jobs have asked
}

func (w *waitWatcher) look(ctx context.Context) {
	w.display.mu.Lock()
	p := w.display.latest
	w.display.mu.Unlock()
	counts, queue := workCounts(p), p.Queue.GetCounts()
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
		id := fmt.Sprint(wait.Failure, wait.RidesOut, wait.NeedSecondSlot > 0)
		said[id] = w.said[id] || w.explain(wait)
	}
	w.counts, w.said = counts, said
}

// lookAtQuestions says whose answer a worker with --until-empty stays for.
func (w *waitWatcher) lookAtQuestions(ctx context.Context, counts string) {
	if !w.display.untilEmpty || counts == w.countsAtQuestion {
		return
	}
	question := w.display.a.console.AskedText(ctx, w.board, w.pattern)
	if question != "" && question != w.question {
		w.display.sayLost(question) // a quiet worker would seem to hang
	}
	w.question, w.countsAtQuestion = question, counts
}

// explain prints nothing, and returns false, if the items only stand in line.
func (w *waitWatcher) explain(wait *wirepb.RetryWait) bool {
	text := "waiting: " + attempttext.Waiting(wait) + "; " + w.display.a.console.Worded(attempttext.HowToEnd(wait))
	switch {
	case wait.RidesOut: // a quiet worker would seem to hang, since it makes no call in all that time
		w.display.sayLost(text)
	case wait.Pausing+wait.NeedSecondSlot > 0:
		w.display.say(text)
	default:
		return false
	}
	return true
}
