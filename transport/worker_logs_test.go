package transport_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func textOfLog(log *wirepb.LogsAnswer) string {
	var text strings.Builder
	for _, piece := range log.Pieces {
		if piece.Dropped > 0 {
			fmt.Fprintf(&text, "[%d]", piece.Dropped)
		}
		text.WriteString(piece.Text)
	}
	return text.String()
}

func TestALogNeedsTheScopeOfItsItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, now := guardedCluster(t), t.Context(), client.ReadOptions{}
		ann, bob := g.teammate("ann"), g.teammate("bob", "claims/b")
		ann.do(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/b" value: "1"}}`, `claim {keys: "claims/a" keys: "claims/b"}`,
			`report {attempts {key: "claims/a" generation: 1 output {data: "private\n"} progress: "private"}
				attempts {key: "claims/b" generation: 1 shares_key: "claims/a" shares_generation: 1}}`)
		if _, _, err := bob.Logs(ctx, &wirepb.LogsQuery{Key: "claims/a"}, now); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("bob reads the log of claims/a: %v", err)
		}
		for m, want := range map[teammate]bool{ann: true, bob: false} {
			for _, seen := range []string{fmt.Sprint(m.Logs(ctx, &wirepb.LogsQuery{Key: "claims/b"}, now)), fmt.Sprint(m.Why(ctx, "claims/b", now)),
				fmt.Sprint(m.Leases(ctx, &wirepb.LeasesQuery{Pattern: "claims/b"}, now))} {
				if strings.Contains(seen, "private") != want {
					t.Errorf("the log of the batch should show: %t, in %s", want, seen)
				}
			}
		}
	})
}

func TestFollowLogsGoesThroughRetriesToTheLastWords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann := guardedCluster(t).teammate("ann")
		ann.do(`enqueue {items {key: "claims/a" value: "1"}}`)
		var text strings.Builder
		ended := make(chan error)
		go func() {
			ended <- ann.FollowLogs(t.Context(), &wirepb.LogsQuery{Key: "claims/a"}, func(log *wirepb.LogsAnswer) error {
				text.WriteString(textOfLog(log))
				return nil
			})
		}()
		time.Sleep(time.Second)
		ann.do(`claim {key: "claims/a"}`, `with_report {attempts {key: "claims/a" generation: 1 output {data: "one "} last: true}} fail {key: "claims/a" generation: 1}`,
			`claim {key: "claims/a"}`, `report {attempts {key: "claims/a" generation: 2 output {offset: 7 data: "two "}}}`, `cancel_items {items {pattern: "claims/a"}}`)
		time.Sleep(11 * time.Second)
		ann.do(`report {attempts {key: "claims/a" generation: 2 output {offset: 11 data: "bye"} last: true}}`)
		if err := <-ended; err != nil || text.String() != "one [7]two bye" {
			t.Errorf("got %q, %v", text.String(), err)
		}
	})
}

func printed(key string, offset uint64, text string) *boardpb.AttemptReport {
	return &boardpb.AttemptReport{Key: key, Generation: 1, Output: []*boardpb.Output{{Offset: offset, Data: []byte(text)}}}
}

func (c caller) logOf(key string) *wirepb.LogsAnswer {
	c.t.Helper()
	answer, err := c.board.Read(c.ctx, &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Logs{Logs: &wirepb.LogsQuery{Key: key}}})
	if err != nil {
		c.t.Fatal(err)
	}
	return answer.GetLogs()
}

func TestNoLogKeepsItsCompletionOut(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(ctx context.Context, e *transport.Exchange) (string, error) {
			if slices.ContainsFunc(e.Texts, func(text transport.Text) bool { return text.Text == "hang" }) {
				<-ctx.Done()
			}
			return noPasswords(e), nil
		}}))
		w := as(t, c, "w1", c.Leader())
		loop := w.openLoop()
		w.ok(&boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: "default", Settings: &boardpb.BoardSettings{MaxValueBytes: 1 << 20}}}})
		w.ok(&boardpb.Command{Board: "default", Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Keys: []string{"claims/a", "claims/b", "claims/c", "claims/d"}}}})
		w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: []*boardpb.AttemptReport{
			printed("claims/a", 0, "hun"), printed("claims/b", 0, "\xffhun\x1b[1mter2")}}}})
		long := strings.Repeat("x", 30_000)
		for want, report := range map[string]*boardpb.AttemptReport{"hun[4]": printed("claims/a", 3, "ter2"), "[12]fine": printed("claims/b", 12, "fine"),
			"[4]": printed("claims/c", 0, "hang"), long: printed("claims/d", 0, long)} {
			w.ok(&boardpb.Command{Board: "default", Loop: loop, WithReport: &boardpb.Report{Attempts: []*boardpb.AttemptReport{report}},
				Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: report.Key, Generation: 1, Result: []byte(`"` + strings.Repeat("r", 1_040_000) + `"`)}}})
			if log := w.logOf(report.Key); textOfLog(log) != want || log.Attempts[0].Rejected != (want != long) {
				t.Errorf("%s: got %.300v, want %.20q", report.Key, log, want)
			}
		}
	})
}

func TestAHookSeesARawLogThatIsNotValidText(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var seen atomic.Bool
		c := clustertest.Start(t, hooked(transport.Hooks{AfterRead: func(_ context.Context, e *transport.Exchange) error {
			seen.Store(slices.ContainsFunc(e.Texts, func(text transport.Text) bool { return strings.Contains(text.Text, "private") }))
			return nil
		}}))
		w := as(t, c, "w1", c.Leader())
		w.ok(&boardpb.Command{Board: "default", Loop: w.openLoop(), Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}})
		w.ok(&boardpb.Command{Board: "default", Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: []*boardpb.AttemptReport{
			printed("claims/a", 0, "\xa5 private\nthe last line\n")}}}})
		_, err := w.board.Read(w.ctx, &wirepb.ReadRequest{Board: "default", Query: &wirepb.ReadRequest_Logs{Logs: &wirepb.LogsQuery{Key: "claims/a", Raw: true}}})
		if err != nil || !seen.Load() {
			t.Errorf("the hook did not see the log: %v", err)
		}
	})
}
