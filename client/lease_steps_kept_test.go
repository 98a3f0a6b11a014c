//go:build medium || long

package client_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"raftboard/client"
	"raftboard/client/worker/kept"
)

func TestAStepWhoseValueWasRefusedDoesNotRunAgain(t *testing.T) {
	value := fmt.Sprintf("%q", strings.Repeat("x", 600_000))
	for name, c := range map[string]struct {
		boardBytes  uint64
		valueBytes  uint64 // before and after the operator's change
		raisedBytes uint64
		retry       *client.RetryOptions
		runs        int
	}{
		"the limit is raised":     {raisedBytes: 1 << 20, retry: &client.RetryOptions{}, runs: 1},
		"the board gets room":     {boardBytes: 200_000, valueBytes: 1 << 20, raisedBytes: 1 << 20, runs: 1},
		"the limit stays":         {retry: &client.RetryOptions{}, runs: 2},
		"the steps are forgotten": {raisedBytes: 1 << 20, retry: &client.RetryOptions{ForgetSteps: true}, runs: 2},
	} {
		t.Run(name, func(t *testing.T) {
			withOwnTemp(t, func(t *testing.T) {
				settings := jobSettings(0, c.boardBytes)
				settings.MaxValueBytes = c.valueBytes
				b := newJobBoard(t, 1, settings, "jobs/a")
				var runs int
				var got []byte
				var refusal error
				work := func() error {
					return b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
						got, refusal = l.Step(ctx, "ask", func(context.Context) ([]byte, error) {
							if runs++; runs > 1 {
								return []byte(`"corrected"`), nil
							}
							return []byte(value), nil
						})
						return client.Done{}, refusal
					})
				}
				if work() == nil || !strings.Contains(fmt.Sprint(refusal), "is kept on") {
					t.Fatalf("the step ended with %v", refusal)
				}
				settings.MaxValueBytes, settings.MaxBoardBytes = c.raisedBytes, 10<<20
				res, err := b.client.SetBoard(t.Context(), "jobs", settings, 0)
				ok(t, "make room", res, err)
				if c.retry != nil {
					_, err := b.Retry(t.Context(), client.Selection{Keys: []string{"jobs/a"}}, *c.retry)
					mustBe(t, err, nil)
				}
				mustBe(t, work(), nil)
				left, _ := os.ReadDir(kept.Root())
				if want := map[int]string{1: value, 2: `"corrected"`}[c.runs]; runs != c.runs || string(got) != want || len(left) > 0 {
					t.Errorf("the step ran %d times, gave %.20s, and left %v", runs, got, left)
				}
			})
		})
	}
}
