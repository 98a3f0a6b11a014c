package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/internal/concurrent"
	"raftboard/transport/clustertest"
)

// The Go client, the gateway and the Python client each have their own way to wait for a claim. These
// tests and client/python/tests/test_waiting.py hold them to one table of cases.
func waitingCases(t *testing.T) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("../../client/testdata/waiting_claims.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		About string
		Cases map[string][]string
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("the table has %d cases: %v", len(table.Cases), err)
	}
	return table.Cases
}

// waitingClaim asks for a lease of an hour. Its kind is key, keys or next.
type waitingClaim struct {
	kind, target string
	wait         time.Duration
}

// waitingCaller is a claim under way at the interface that is tested.
type waitingCaller struct {
	answer       func() string // the outcome or the code
	cancel, kill func()
}

// waitingCase runs the steps of one case on a board of its own.
type waitingCase struct {
	*testing.T
	board  *client.Board
	start  func(waitingClaim) waitingCaller
	caller waitingCaller
}

func (c *waitingCase) run(steps []string) {
	ctx, held := c.Context(), map[string]*client.Lease{}
	other, err := c.board.OpenLoop(ctx, client.LoopOptions{TTL: time.Hour})
	if err != nil || len(steps) == 0 {
		c.Fatalf("%d steps: %v", len(steps), err)
	}
	for _, step := range steps {
		verb, rest, _ := strings.Cut(step, " ")
		args, res := strings.Fields(rest), &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
		switch fmt.Sprint(verb, "/", len(args)) {
		// Another member acts on KEY.
		case "post/1", "post-needing/2":
			res, err = other.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: args[0], Value: []byte("1"), Needs: args[1:]}}})
		case "hold/1":
			held[args[0]], res, err = other.Claim(ctx, args[0], client.ClaimOptions{Duration: time.Hour})
		case "release/1":
			res, err = other.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: &boardpb.Release{
				Key: args[0], Generation: held[args[0]].Generation()}}})
		case "complete/1":
			res, err = held[args[0]].Complete(ctx, nil, "")
		case "park/1":
			res, err = held[args[0]].Park(ctx, "it is broken")
		case "delete/1":
			res, err = other.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: args[0]}}})
		case "post-for/2":
			res, err = other.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: args[0], Value: []byte("1"), Assignee: args[1]}}})
		case "withdraw/1":
			_, err = c.board.Cancel(ctx, client.Selection{Pattern: args[0]}, client.CancelOptions{})

		// It changes the rule of PATTERN.
		case "pause/1", "resume/1":
			res, err = other.SetQueue(ctx, &boardpb.QueueSet{Pattern: args[0], Paused: new(verb == "pause")})
		case "open/1", "finish/1":
			res, err = other.SetQueue(ctx, &boardpb.QueueSet{Pattern: args[0], Open: new(verb == "open")})
		case "limit-to-one/1":
			res, err = other.SetQueue(ctx, &boardpb.QueueSet{Pattern: args[0], MaxRunning: new(uint32(1))})

		// The caller begins a claim (KIND TARGET SECONDS), gives it up, dies, or gets its answer.
		case "claim/3":
			claim := waitingClaim{kind: args[0], target: args[1]}
			if claim.wait, err = time.ParseDuration(args[2] + "s"); err == nil {
				c.caller = c.start(claim)
			}
		case "cancel/0":
			c.caller.cancel()
		case "kill/0":
			c.caller.kill()
		case "answer/1":
			if got := c.caller.answer(); got != args[0] {
				c.Fatalf("%s: got %s", step, got)
			}

		// Within a minute, the line for KEY has N claims, or KEY has STATUS and ATTEMPTS.
		case "line/2":
			c.await(step, args[1], func() string { return c.line(args[0]) })
		case "item/3":
			c.await(step, args[1]+" "+args[2], func() string {
				record := c.record(args[0])
				return fmt.Sprint(record.Status().Word(), " ", record.GetAttempts())
			})
		// The lease of KEY has its whole hour.
		case "lasts/1":
			if record := c.record(args[0]); record.GetExpiresTMs()-record.GetAcquiredTMs() < time.Hour.Milliseconds() {
				c.Fatalf("%s: got %v", step, record)
			}
		default:
			c.Fatalf("unknown step %q", step)
		}
		if err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
			c.Fatalf("%s: %v, %v", step, res, err)
		}
	}
}

func (c *waitingCase) await(step, want string, look func() string) {
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	for got := look(); got != want; got = look() {
		if concurrent.Sleep(ctx, 100*time.Millisecond) != nil {
			c.Fatalf("%s: got %s", step, got)
		}
	}
}

func (c *waitingCase) line(key string) string {
	why, _, err := c.board.Why(c.Context(), key, client.ReadOptions{})
	if err != nil {
		c.Fatal(err)
	}
	return strconv.Itoa(strings.Count(why.String(), " in the line"))
}

func (c *waitingCase) record(key string) *boardpb.Lease {
	got, _, err := c.board.Get(c.Context(), key, client.ReadOptions{})
	if err != nil {
		c.Fatal(err)
	}
	return got.GetLease()
}

// inVirtualTime runs every case on a node of its own, with claim in a goroutine. Its context ends when the caller cancels or dies.
func inVirtualTime(t *testing.T, claim func(context.Context, *gatewaytest.Cluster, *client.Client, waitingClaim) string) {
	for name, steps := range waitingCases(t) {
		t.Run(name, func(t *testing.T) {
			gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, cluster *gatewaytest.Cluster) {
				start := func(asked waitingClaim) waitingCaller {
					conn, answer := cluster.Dial("caller"), make(chan string, 1)
					ctx, cancel := context.WithCancel(t.Context())
					go func() { answer <- claim(ctx, cluster, conn, asked) }()
					return waitingCaller{answer: func() string { return <-answer }, cancel: cancel, kill: func() { _ = conn.Close(); cancel(); <-answer }}
				}
				(&waitingCase{T: t, board: cluster.Dial("other").Board("default"), start: start}).run(steps)
			})
		})
	}
}

func TestWaitingClaimsOfTheGoClient(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, _ *gatewaytest.Cluster, conn *client.Client, claim waitingClaim) string {
		loop, err := conn.Board("default").OpenLoop(ctx, client.LoopOptions{TTL: time.Hour})
		if err != nil {
			return err.Error()
		}
		var res *boardpb.Result
		switch opts := (client.ClaimOptions{Duration: time.Hour, Wait: claim.wait}); claim.kind {
		case "key":
			_, res, err = loop.Claim(ctx, claim.target, opts)
		case "keys":
			_, res, err = loop.ClaimAll(ctx, strings.Split(claim.target, ","), opts)
		case "next":
			_, res, err = loop.ClaimNext(ctx, claim.target, opts)
		default:
			return "unknown kind " + claim.kind
		}
		res, err = client.SplitOutcome(res, err)
		if refused, ok := errors.AsType[*client.Error](err); ok {
			return exitcode.EnumWord(refused.Result.Code.String(), "CODE_")
		}
		return exitcode.EnumWord(res.GetOutcome().String(), "OUTCOME_")
	})
}

func TestWaitingClaimsOverHTTP(t *testing.T) {
	inVirtualTime(t, func(ctx context.Context, cluster *gatewaytest.Cluster, _ *client.Client, claim waitingClaim) string {
		target := strconv.Quote(claim.target)
		if claim.kind == "keys" {
			target = "[" + strings.ReplaceAll(target, ",", `","`) + "]"
		}
		body := fmt.Sprintf(`{%q:%s,"ttl_ms":3600000,"wait_ms":%d}`, claim.kind, target, claim.wait.Milliseconds())
		request, err := http.NewRequestWithContext(ctx, "POST", cluster.URL(0)+"/v1/boards/default/claims", strings.NewReader(body))
		if err != nil {
			return err.Error()
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := cluster.HTTP.Do(request)
		if err != nil {
			return err.Error()
		}
		var answer struct{ Code, Outcome string }
		if err := errors.Join(json.NewDecoder(response.Body).Decode(&answer), response.Body.Close()); err != nil {
			return err.Error()
		}
		return cmp.Or(answer.Code, answer.Outcome)
	})
}

// answerOf reads the word with which a command begins its refusal.
func answerOf(process *background) (word string) {
	for line := range process.lines {
		if first, _, found := strings.Cut(line, ": "); found && word == "" && !strings.Contains(first, " ") && first != "warning" {
			word = first
		}
	}
	if process.ends() == 0 {
		return "ok"
	}
	return word
}
