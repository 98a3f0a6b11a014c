package client_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// wantAdvice matches the verdict, the notices and the words about stuck items, each in a line.
func (b *jobBoard) wantAdvice(q *wirepb.AdviceQuery, want string) {
	b.t.Helper()
	answer, _, err := b.Advice(b.t.Context(), q)
	b.wantError(err, nil)
	lines := []string{answer.Verdict.String()}
	for _, notice := range answer.Notices {
		lines = append(lines, notice.Text)
	}
	if stuck := answer.Stuck; stuck != nil {
		lines = append(lines, stuck.Message, stuck.Hint)
	}
	if got := strings.Join(lines, "\n"); !regexp.MustCompile("^VERDICT_" + want + "$").MatchString(got) {
		b.t.Errorf("%v\n got: %s\nwant: %s", q, got, want)
	}
}

func idleIn(language wirepb.AdviceQuery_Language, change func(*wirepb.AdviceQuery)) *wirepb.AdviceQuery {
	q := &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: "jobs/*", UntilEmpty: true, Language: language}
	if change != nil {
		change(q)
	}
	return q
}

func TestTheVerdictFollowsAQueueToItsEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const python, typescript = wirepb.AdviceQuery_LANGUAGE_PYTHON, wirepb.AdviceQuery_LANGUAGE_TYPESCRIPT
		type query = wirepb.AdviceQuery
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.wantAdvice(idleIn(python, nil), "DONE\nno item matches jobs/\\*, so the worker has done nothing; `raftboard claims -b jobs` lists the items")
		b.wantAdvice(idleIn(python, func(q *query) { q.HadJob = true }), "DONE")
		b.wantAdvice(idleIn(python, func(q *query) { q.Running = 1 }), "GO_ON")
		b.wantAdvice(idleIn(python, func(q *query) { q.UntilEmpty = false }), "GO_ON")

		b.enqueue(&boardpb.Item{Key: "jobs/theirs", Assignee: "ann"})
		b.wantAdvice(idleIn(python, nil), "DONE")
		b.enqueue(&boardpb.Item{Key: "jobs/a"})
		b.enqueue(&boardpb.Item{Key: "jobs/b", Needs: []string{"jobs/a"}})
		b.wantAdvice(idleIn(python, nil), "GO_ON")
		b.wantAdvice(idleIn(python, func(q *query) { q.LackingStore = 1 }), "NEEDS_STORE")

		lease, _, err := b.loop().Claim(t.Context(), "jobs/a", client.ClaimOptions{})
		b.wantError(err, nil)
		b.wantAdvice(idleIn(typescript, func(q *query) { q.IdleMs = 9999 }), "GO_ON")
		b.wantAdvice(idleIn(typescript, func(q *query) { q.IdleMs = 10_000 }), "GO_ON\nwaiting for jobs/a, which w1 holds; .* free in 5m0s; .* shorter ttlMs")

		_, err = lease.Park(t.Context(), "bad")
		b.wantError(err, nil)
		const stuck = "STUCK\nthe remaining items of jobs/\\* cannot succeed: 1 parked, 1 blocked by a parked item\nfix the cause, "
		b.wantAdvice(idleIn(python, nil), stuck+"and put jobs/a back with board.retry")
		b.wantAdvice(idleIn(typescript, nil), stuck+"run `raftboard retry -b jobs jobs/a` .*")
		b.wantAdvice(idleIn(0, nil), stuck+`run POST /items/retry with \{"key":"jobs/a",.*`)

		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Open: new(true)})
		b.wantAdvice(idleIn(python, nil), "GO_ON")
	})
}

func TestAWorkerHearsOfItemsBelowItsPattern(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "jobs/**", Mode: boardpb.Mode_MODE_LEASED}}}
		b := newJobBoard(t, 1, settings, "jobs/run/1", "jobs/item")
		for pattern, want := range map[string]string{
			"jobs/*":    `\njobs/\* is one level and leaves out 1 nested item; jobs/\*\* matches them too`,
			"jobs/run":  `\njobs/run is a single key, so this worker leaves out 1 unfinished item below it; .* jobs/run/\*\*`,
			"jobs/none": `\njobs/none is a single key, so this worker will take no item below it; .*`,
			"jobs/item": "", "jobs/run/*": "", "jobs/": "", "undeclared/*": "", "a//b": "",
		} {
			b.wantAdvice(&wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_START, Pattern: pattern, Language: wirepb.AdviceQuery_LANGUAGE_GO}, "UNSPECIFIED"+want)
		}
		waits := idleIn(wirepb.AdviceQuery_LANGUAGE_GO, func(q *wirepb.AdviceQuery) { q.Pattern, q.UntilEmpty = "jobs/r*", false })
		b.wantAdvice(waits, `GO_ON\njobs/r\* is one level and leaves out 1 nested item; jobs/r\*/\*\* matches them`)
		waits.HadJob = true
		b.wantAdvice(waits, "GO_ON")
		// A worker that polls for the end of its items is spared the second walk. It hears of nested ones at its start or its end.
		b.wantAdvice(idleIn(wirepb.AdviceQuery_LANGUAGE_GO, nil), "GO_ON")
	})
}

func TestTheItemOfAKilledWorkerComesBackInThirtySeconds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ ofWorker, ofNamespace, want time.Duration }{
		"by default":             {want: 30 * time.Second},
		"the worker's choice":    {ofWorker: 2 * time.Minute, ofNamespace: time.Minute, want: 2 * time.Minute},
		"the namespace's choice": {ofNamespace: time.Minute, want: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			settings := jobSettings(0, 0)
			settings.Namespaces[0].LeaseMs = c.ofNamespace.Milliseconds()
			b := newJobBoard(t, 1, settings, "jobs/a")
			killed := dial(t, b.cluster, "w2", b.cluster.Addrs()...)
			go func() {
				opts := client.WorkOptions{Pattern: "jobs/*", Duration: c.ofWorker}
				_ = killed.Board("jobs").Work(t.Context(), opts, func(ctx context.Context, _ *client.Lease) (client.Done, error) {
					<-ctx.Done()
					return client.Done{}, ctx.Err()
				})
			}()
			time.Sleep(10 * time.Minute) // a living worker keeps its item for much longer than a lease
			b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
			_ = killed.Close()

			var heard []string
			began := time.Now()
			opts := client.WorkOptions{UntilEmpty: true, OnNotice: func(n *wirepb.Notice) { heard = append(heard, n.Text) }}
			b.wantError(b.work(opts, succeeds, "jobs/a 2 done"), nil)
			if took := time.Since(began); took < c.want/2 || took > c.want+2*time.Second {
				t.Errorf("%s: the item came back after %v", name, took)
			}
			// The first notice comes after 10 s, and then one a minute.
			notices := int(1 + (time.Since(began)-10*time.Second)/time.Minute)
			if len(heard) != notices || !strings.Contains(heard[0], "jobs/a, which w2 holds") {
				t.Errorf("%s: the successor said %q", name, heard)
			}
		})
	}
}
