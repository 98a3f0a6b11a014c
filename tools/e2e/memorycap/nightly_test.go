//go:build deploy

package memorycap

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const (
	nightlyLimit  = 256 << 20
	nightlyBudget = 32 << 20
	pages         = 40
	flakyPages    = 10  // of those
	flakyFailures = 12  // of each
	releases      = 300 // pairs of a build and a deploy: cancelling them takes five steps
)

func TestANightlyPipelineRunsNoStepEarlyAndEveryBackupRestores(t *testing.T) {
	c := start(t, program(t), nightlyLimit, nightlyBudget)
	c.must("board", "settings", "keep_done=20")
	for number := 1; number <= 5; number++ {
		if !t.Run(fmt.Sprint("night ", number), func(t *testing.T) {
			tonight := *c
			tonight.t = t
			(&night{cluster: &tonight, succeeded: map[string]bool{}, writing: map[string]string{}}).runPipeline(number)
		}) {
			return
		}
	}
	c.wantWithinLimit()
}

// night is one run of the pipeline. Its jobs keep their own record of what has run, apart from the board's.
type night struct {
	*cluster
	mu        sync.Mutex
	succeeded map[string]bool
	writing   map[string]string // the item that has locked a path
}

func (n *night) runPipeline(number int) {
	stopWorkers := n.startWorkers()
	defer stopWorkers()
	n.postPipeline()
	n.awaitStatus("claims/fetch", "parked")
	n.awaitStatus("claims/quota", "delayed")

	n.must("cancel", "claims/release/*", "--reason", "the release is off")
	n.must("cancel", "claims/db-*")
	n.must("purge", "claims/db-backup", "--state", "cancelled")
	if out, err := n.run("retry", "claims/db-*", "--status", "cancelled"); err == nil || !strings.Contains(out, "retried 0 items") {
		n.t.Errorf("the retry of an item whose prerequisite never ran: %v\n%s", err, out)
	}

	n.fillArchive() // the pages now run on a cluster at its budget
	n.must("retry", "claims/fetch", "--note", "the source is back")
	n.awaitStatus("claims/report", "done")
	stopWorkers()
	if kept := n.items("claims/page-*"); len(kept) > 20 {
		n.t.Errorf("keep_done has left %d pages", len(kept))
	}
	n.restoreIntoNewCluster()
	if number == 3 {
		n.restartAll()
	}

	n.must("cancel", "claims/**")
	n.must("purge", "claims/**", "--state", "cancelled")
	n.must("purge", "claims/**", "--state", "done")
	n.must("board", "delete", "archive", "--yes")
}

// postPipeline posts the last step first. Nobody works under the name "absent", so what waits for its items must never run.
func (n *night) postPipeline() {
	n.must("post", "claims/report", "1", "--after", "claims/page-*", "--accept-gaps") // at the budget, keep_done spares no pages
	n.must("post", "claims/fetch", "1")
	n.must("post", "claims/quota", "1")
	n.must("post", "claims/db-backup", "1", "--for", "absent")
	n.must("post", "claims/db-drop", "1", "--needs", "claims/db-backup")
	var items []*boardpb.Item
	for i := range pages {
		items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/page-", i), Value: text(1000), Needs: []string{"claims/fetch"}})
	}
	for i := range releases {
		build := fmt.Sprint("claims/release/build-", i)
		items = append(items, &boardpb.Item{Key: build, Value: text(8), Assignee: "absent"},
			&boardpb.Item{Key: fmt.Sprint("claims/release/deploy-", i), Value: text(8), After: []string{build}})
	}
	for some := range slices.Chunk(items, 128) {
		_, err := n.board.Do(n.t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: some}}})
		check(n.t, err)
	}
}

func (n *night) startWorkers() (stop func()) {
	ctx, cancel := context.WithCancel(n.t.Context())
	var workers sync.WaitGroup
	workers.Go(func() {
		err := n.board.Work(ctx, client.WorkOptions{Pattern: "claims/**", Concurrency: 8, RetryAfter: time.Millisecond, MaxAttempts: 2 * flakyFailures}, n.job)
		if ctx.Err() == nil {
			n.t.Errorf("the workers have stopped: %v", err)
		}
	})
	return func() { cancel(); workers.Wait() }
}

func (n *night) job(ctx context.Context, l *client.Lease) (client.Done, error) {
	var err error
	switch key := l.Key(); {
	case key == "claims/fetch":
		if l.Retried() == nil {
			err = client.Permanent(errors.New("the source is down"))
		}
	case key == "claims/quota":
		_, err = l.Postpone(ctx, 20*time.Hour)
	case strings.HasPrefix(key, "claims/page-"):
		n.wantSucceeded(key, "claims/fetch")
		err = n.writePage(ctx, l)
	case key == "claims/report":
		for i := range pages {
			n.wantSucceeded(key, fmt.Sprint("claims/page-", i))
		}
	default:
		n.t.Errorf("%s ran, although what it waits for never did", key)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.succeeded[l.Key()] = err == nil
	return client.Done{Result: text(5000)}, err
}

func (n *night) wantSucceeded(step, earlier string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.succeeded[earlier] {
		n.t.Errorf("%s ran before %s", step, earlier)
	}
}

// writePage writes a checkpoint under a lock that it shares with other pages.
func (n *night) writePage(ctx context.Context, l *client.Lease) error {
	page, _ := strconv.Atoi(strings.TrimPrefix(l.Key(), "claims/page-"))
	path := fmt.Sprint("site/section-", page%4)
	if lock, answer, err := l.Lock([]string{path}, time.Minute); lock == nil {
		n.t.Errorf("%s got no lock: %v, %v", l.Key(), answer.GetOutcome(), err)
		return client.Permanent(errors.New("no lock"))
	}
	n.changeWriter(path, "", l.Key())
	defer n.changeWriter(path, l.Key(), "")
	if _, err := n.board.Set(ctx, fmt.Sprint("results/tester/page-", page), text(500), l.Attach(client.SetOptions{Overwrite: true})); err != nil {
		n.t.Errorf("%s wrote no checkpoint: %v", l.Key(), err)
	}
	if page < flakyPages && l.Attempt() <= flakyFailures {
		return fmt.Errorf("attempt %d: %s", l.Attempt(), text(420))
	}
	return nil
}

func (n *night) changeWriter(path, from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.writing[path] != from {
		n.t.Errorf("%s has the lock on %s together with %s", n.writing[path], path, from+to)
	}
	n.writing[path] = to
}

// fillArchive lets another board take all that is left of the memory budget. Messages stay in memory at any size.
func (n *night) fillArchive() {
	n.must("board", "create", "archive")
	archive := n.Client.BoardOf("archive", "")
	for i, size := 0, 60_000; size > 100; i++ {
		// Each text is another one, or a restored board would keep only one of them.
		message := &boardpb.Post{Under: &boardpb.Post_NoParent{NoParent: true}, Content: fmt.Sprintf("%d %s", i, text(size))}
		_, err := archive.Do(n.t.Context(), &boardpb.Command{Op: &boardpb.Command_Post{Post: message}})
		if isOverBudget(err, boardpb.FieldMemoryBudget) {
			size /= 2
		} else {
			check(n.t, err)
		}
	}
}

func (n *night) awaitStatus(key, status string) {
	n.t.Helper()
	check(n.t, n.Await(n.t.Context(), 2*time.Minute, key+" is not "+status, func() bool { return n.items(key)[key].Status == status }))
}

// itemState is what a restore must keep of an item.
type itemState struct {
	Status, Result string
	Attempts       uint32
	Delay          time.Duration // in whole hours
}

func (c *cluster) items(pattern string) map[string]itemState {
	items := map[string]itemState{}
	q := &wirepb.LeasesQuery{Pattern: pattern, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE, boardpb.LeaseState_LEASE_STATE_HELD,
		boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE}}
	for {
		page, _, err := c.board.Leases(c.t.Context(), q, client.ReadOptions{})
		check(c.t, err)
		for _, row := range page.Leases {
			if l := row.Lease; l.Posted {
				items[l.Key] = itemState{row.Status.Word(), l.ResultRef, l.Attempts, (time.Duration(row.FreeInMs) * time.Millisecond).Round(time.Hour)}
			}
		}
		if q.After = page.Next; q.After == "" {
			return items
		}
	}
}

func (n *night) restoreIntoNewCluster() {
	backup, saved := filepath.Join(n.t.TempDir(), "night.snap"), n.items("claims/**")
	n.must("snapshot", "save", backup)
	fresh := start(n.t, n.binary, nightlyLimit, nightlyBudget)
	fresh.must("snapshot", "restore", backup, "--new-cluster", "--yes")
	if diff := cmp.Diff(saved, fresh.items("claims/**")); diff != "" {
		n.t.Errorf("the restored items differ (-saved +restored):\n%s", diff)
	}
	if used := fresh.Status(n.t.Context()).GetMemory().GetUsedBytes(); used < nightlyBudget*95/100 {
		n.t.Errorf("the new cluster holds %d bytes, and the old one was full", used)
	}
	fresh.wantWithinLimit()
}
