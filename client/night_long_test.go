//go:build long

package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestANightOfEightHours(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		redBudget, sizes := 1_000_000.0, map[string]int{"red": 1200, "blue": 1700}
		outage, morning := 2*time.Hour, 8*time.Hour
		if raceEnabled { // the same events come closer together, because the detector would need most of an hour
			redBudget, sizes = 150_000, map[string]int{"red": 180, "blue": 200}
			outage, morning = 16*time.Minute, 2*time.Hour // the work ends after 90 minutes, and the notice takes 15 more
		}
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3, Configure: func(_ int, c *transport.Config) {
			c.Timing.Commit, c.Timing.Heartbeat, c.Timing.Election = time.Second, 3*time.Second, 3*time.Second // idle messages would take most of the test's time
		}})
		b := jobBoardOn(t, cluster, &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "claims/**", Mode: boardpb.Mode_MODE_LEASED}}})
		setBudget := func(team string, tokens float64) {
			b.rule(&boardpb.QueueSet{Pattern: "claims/team-" + team + "/*", Budgets: []*boardpb.QueueBudget{{Name: "tokens", Limit: &tokens}}})
		}
		b.rule(&boardpb.QueueSet{Pattern: "claims/team-*/*", Fair: new(true)})
		setBudget("red", redBudget)
		setBudget("blue", 9_000_000)
		res, err := b.AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "night", Event: boardpb.TriggerEvent_TRIGGER_EVENT_STALLED, On: "claims/team-*/*", Post: "claims/notify/"})
		ok(t, "add the trigger", res, err)
		for _, team := range []string{"red", "blue"} {
			var items []*boardpb.Item
			for n := range sizes[team] {
				items = append(items, &boardpb.Item{Key: fmt.Sprintf("claims/team-%s/%d", team, n)})
			}
			b.postAll(items...)
		}

		var mu sync.Mutex
		var causes []string
		began, billed, paid, calls := time.Now(), map[string]float64{}, map[string]int{}, 0
		isBad := func(n int) bool { return n%50 == 17 }
		provider := func(host, key string) (tokens float64, _ error) {
			mu.Lock()
			defer mu.Unlock()
			parts, at := strings.Split(strings.TrimPrefix(key, "claims/team-"), "/"), time.Since(began)
			n, _ := strconv.Atoi(parts[1])
			switch calls++; {
			case outage <= at && at < outage+20*time.Minute:
				return 0, errors.New("503")
			case host == "poor" && at > outage/4:
				return 0, client.PauseWorker(5*time.Minute, errors.New("429"))
			case calls%40 == 0:
				return 0, client.PauseWorker(5*time.Second, errors.New("429"))
			case isBad(n):
				return 0, client.Permanent(errors.New("400"))
			}
			tokens = float64(900 + n*37%201)
			billed[parts[0]] += tokens
			paid[key]++
			return tokens, nil
		}
		ctx, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		defer workers.Wait()
		defer stop()
		for _, host := range []string{"good", "gpu", "poor"} {
			opts := client.WorkOptions{Pattern: "claims/team-*/*", Concurrency: 4, MaxAttempts: 3, RetryFor: 30 * time.Minute, TimeLimit: 10 * time.Minute,
				Duration: time.Minute, Loop: client.LoopOptions{Process: &boardpb.Process{Host: host}}}
			workers.Go(func() {
				b.wantError(b.agent(host).Work(ctx, opts, func(_ context.Context, l *client.Lease) (client.Done, error) {
					if host == "gpu" && l.Slot() == 2 {
						return client.Done{}, errors.New("no CUDA device")
					}
					tokens, err := provider(host, l.Key())
					if err != nil {
						return client.Done{}, err
					}
					time.Sleep(time.Duration(tokens) * 60 * time.Millisecond)
					return client.Done{}, l.Progress("", map[string]float64{"tokens": tokens})
				}), nil)
			})
		}
		workers.Go(func() {
			b.wantError(b.Work(ctx, client.WorkOptions{Pattern: "claims/notify/*"}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				var notice struct{ Cause string }
				input, err := l.Input(ctx)
				err = errors.Join(err, json.Unmarshal(input, &notice))
				mu.Lock()
				defer mu.Unlock()
				causes = append(causes, notice.Cause)
				return client.Done{}, err
			}), nil)
		})

		for _, at := range []time.Duration{outage / 2, outage + 17*time.Minute} { // the second falls between a notice and the end of its stall
			time.Sleep(time.Until(began.Add(at)))
			leader := b.cluster.Leader()
			t.Logf("node %d is killed after %v", leader, at)
			b.cluster.Kill(leader)
			time.Sleep(time.Minute)
			b.cluster.Restart(leader)
		}
		check := func(team string, finished bool) (spent float64) {
			for n := range sizes[team] {
				l := b.item(fmt.Sprintf("claims/team-%s/%d", team, n))
				want := map[bool]boardpb.ItemStatus{true: boardpb.ItemStatus_ITEM_STATUS_PARKED, false: boardpb.ItemStatus_ITEM_STATUS_DONE}[isBad(n)]
				if l.Status() != want && (finished || l.Status() != boardpb.ItemStatus_ITEM_STATUS_READY) {
					t.Fatalf("want %v: %v", want, l)
				}
			}
			rules, _, err := b.Rules(t.Context(), "claims/team-"+team+"/*", client.ReadOptions{})
			b.wantError(err, nil)
			row := rules.Rules[slices.IndexFunc(rules.Rules, func(r *wirepb.RuleRow) bool { return len(r.Rule.Budgets) > 0 })]
			mu.Lock()
			defer mu.Unlock()
			if spent = float64(row.Rule.Budgets[0].Spent[0].Units); spent != billed[team] || !slices.Equal(causes, []string{"outage", "budget"}) {
				t.Errorf("the provider billed %v, the notices were %q, and the rule is %v", billed, causes, row)
			}
			return spent
		}
		time.Sleep(time.Until(began.Add(morning)))
		check("blue", true)
		if spent := check("red", false); spent < redBudget || spent > 1.01*redBudget {
			t.Errorf("red has spent %v", spent)
		}
		setBudget("red", 3*redBudget)
		time.Sleep(morning / 8)
		check("red", true)
		for key, times := range paid {
			if times > 1 {
				t.Errorf("%s was paid for %d times", key, times)
			}
		}
	})
}
