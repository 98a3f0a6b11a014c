package transport_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// This test is not parallel, because it counts the allocations of the whole process.
func TestAnIdleWorkersQuestionsDoNotReadItsQueueAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocked = 3000
		g, ctx := guardedCluster(t), t.Context()
		_, token := g.token(workerNamed("ann"), 0)
		b := g.client(client.Config{Token: token}).Board("default")
		// With an item that comes after others, any blocked item may be stuck, so a count reads them all.
		items := []*boardpb.Item{{Key: "claims/first", Value: []byte("1")}}
		for i := range blocked {
			items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/a", i), Value: []byte("1"), Needs: []string{"claims/first"}})
		}
		items = append(items, &boardpb.Item{Key: "claims/last", Value: []byte("1"), After: []string{"claims/a*"}})
		_, err := b.PostAll(ctx, items, client.PostAllOptions{})
		wantError(t, "post", err, nil)
		for _, pattern := range []string{"claims/*", "claims/a*"} {
			allocations := testing.AllocsPerRun(5, func() {
				answer, _, err := b.Advice(ctx, &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: pattern, UntilEmpty: true})
				if err != nil || answer.Verdict != wirepb.Verdict_VERDICT_GO_ON {
					t.Errorf("%v, %v", answer, err)
				}
				_, _, err = b.Queue(ctx, pattern, client.ReadOptions{}) // as for a worker's progress
				wantError(t, "queue", err, nil)
			})
			if allocations > blocked {
				t.Errorf("the questions about %s take %.0f allocations, so they read the items", pattern, allocations)
			}
		}
	})
}

func TestAStuckWorkerHearsOnlyOfCausesWithinItsKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx := guardedCluster(t), t.Context()
		boardOf := func(name string, keys ...string) *client.Board {
			credential := workerNamed(name)
			credential.Keys = keys
			_, token := g.token(credential, 0)
			return g.client(client.Config{Token: token}).Board("default")
		}
		ann, bob := boardOf("ann"), boardOf("bob", "claims/a*")
		items := []*boardpb.Item{{Key: "claims/secret", Value: []byte("1")}, {Key: "claims/a", Value: []byte("1"), Needs: []string{"claims/secret"}}}
		_, err := ann.PostAll(ctx, items, client.PostAllOptions{})
		wantError(t, "post", err, nil)
		_, err = ann.Do(ctx, &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: "claims/secret"}}}})
		wantError(t, "cancel", err, nil)
		for _, b := range []*client.Board{ann, bob, ann} { // all three are answered from one count
			answer, _, err := b.Advice(ctx, &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: "claims/a*", UntilEmpty: true})
			if err != nil || answer.Verdict != wirepb.Verdict_VERDICT_STUCK || strings.Contains(answer.String(), "secret") != (b == ann) {
				t.Errorf("%v, %v", answer, err)
			}
		}
	})
}

func TestAWorkerWaitsForARunningPostAndEndsOnceItHasStalled(t *testing.T) {
	t.Parallel()
	for _, afresh := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g, ctx := guardedCluster(t), t.Context()
			_, token := g.token(workerNamed("ann"), 0)
			b := g.client(client.Config{Token: token}).Board("default")
			_, err := b.PostAll(ctx, []*boardpb.Item{{Key: "claims/report", Value: []byte("1"), After: []string{"claims/big/*"}}}, client.PostAllOptions{})
			wantError(t, "report", err, nil)
			rows := []*boardpb.Item{{Key: "claims/big/1", Value: []byte("1")}, {Key: "claims/big/2", Value: []byte("1")}}
			crash := errors.New("crash")
			_, err = b.PostAll(ctx, rows, client.PostAllOptions{Afresh: afresh, Ready: func(batch []*boardpb.Item, indexes []int) ([]*boardpb.Item, error) {
				if indexes[0] > 0 {
					return nil, crash
				}
				return batch[:1], nil
			}})
			wantError(t, "post", err, crash)
			_, err = b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: rows[0].Key}}}})
			wantError(t, "cancel", err, nil)
			wantVerdict := func(pattern string, want wirepb.Verdict, says string) {
				t.Helper()
				answer, _, err := b.Advice(ctx, &wirepb.AdviceQuery{Ask: wirepb.AdviceQuery_ASK_IDLE, Pattern: pattern, UntilEmpty: true})
				if err != nil || answer.Verdict != want || !strings.Contains(fmt.Sprint(answer.Notices), says) {
					t.Errorf("afresh %t, %s: %v, %v", afresh, pattern, answer, err)
				}
			}
			_, err = b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "worker", TtlMs: 600_000}}})
			wantError(t, "loop", err, nil)
			wantVerdict("claims/big/*", wirepb.Verdict_VERDICT_GO_ON, "")
			wantVerdict("claims/r*", wirepb.Verdict_VERDICT_GO_ON, "")
			time.Sleep(20 * time.Second)
			wantVerdict("claims/big/*", wirepb.Verdict_VERDICT_DONE, "only 1 of its 2 items")
			wantVerdict("claims/r*", wirepb.Verdict_VERDICT_STUCK, "")
		})
	}
}
