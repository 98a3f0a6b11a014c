// Command evaluation runs 5,000 prompts on two workers against a provider that limits its rate, answers
// some requests with 429 and hangs on others.
//
// It steers the run with the commands that you would type, and prints them. Halfway it pauses the queue,
// cancels one part and kills the leader. It retries the failures with one command, and a report runs last.
// worker.go has the whole code of a worker, and checks.go judges the run by the board's feed of events.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/examples/harness"
	boardpb "raftboard/fsm/pb"
)

const (
	prompts    = 5000
	question   = "What is %d plus %d?"
	allPrompts = "claims/eval/**"
	dropped    = "claims/eval/poetry/*"
	reportKey  = "claims/report"
)

func main() {
	harness.Main(harness.Example{Name: "evaluation", Member: worker, Host: host, OnlyWorkers: true})
}

func host(ctx context.Context, h *harness.Host) (harness.Verdict, error) {
	r := &run{h: h, provider: &provider{refused: map[int]int{}}}
	server := httptest.NewServer(r.provider)
	defer server.Close()
	defer server.CloseClientConnections() // Close would wait for the requests that hang
	r.url = server.URL
	for _, stage := range []func(context.Context) error{r.begin, r.interrupt, r.retry, r.finish} {
		if err := stage(ctx); err != nil {
			return harness.Verdict{}, err
		}
	}
	h.Say("provider", r.provider.String())
	return judge(ctx, h)
}

// run is one evaluation. Its methods are the stages.
type run struct {
	h        *harness.Host
	provider *provider
	url      string
}

func (r *run) begin(ctx context.Context) error {
	if err := writePrompts(r.h.Path("prompts.jsonl")); err != nil {
		return err
	}
	fmt.Println("\n# Keep all workers together at the provider's rate. While the queue is open, the workers stay and the report waits.")
	if err := r.commands(ctx,
		[]string{"queue", "limit", allPrompts, "--rate", fmt.Sprintf("%d/s", perSecond)},
		[]string{"queue", "open", allPrompts},
		[]string{"post", "--from", "prompts.jsonl", "--key", "claims/eval/{part}/{id}", "-q"},
		[]string{"post", reportKey, "{}", "--after", allPrompts},
	); err != nil {
		return err
	}
	if err := r.h.Start("ann", r.url); err != nil {
		return err
	}
	return r.h.Start("ben", r.url)
}

func (r *run) interrupt(ctx context.Context) error {
	if _, err := r.await(ctx, func(n *boardpb.NamespaceCounts) bool { return n.GetDone() >= prompts/2 }); err != nil {
		return err
	}
	fmt.Println("\n# Half is done. Pause the queue, and withdraw the rest of one part.")
	if err := r.commands(ctx,
		[]string{"queue", "pause", allPrompts},
		[]string{"cancel", dropped, "--reason", "these prompts are out of date"},
	); err != nil {
		return err
	}
	if err := r.h.KillLeader(ctx); err != nil {
		return err
	}
	fmt.Println("\n# The rule has survived the leader.")
	return r.commands(ctx, []string{"queue", "list"}, []string{"queue", "resume", allPrompts})
}

// retry puts the parked prompts back until none is left. One round is enough, unless the machine is so busy that
// healthy prompts exceed the time limit too.
func (r *run) retry(ctx context.Context) error {
	for {
		counts, err := r.await(ctx, func(n *boardpb.NamespaceCounts) bool { return n.GetReady()+n.GetDelayed()+n.GetHeld() == 0 })
		if err != nil || counts.GetParked() == 0 {
			return err
		}
		fmt.Println("\n# The prompts that hung have used up their attempts. The provider is repaired now, so retry them all.")
		r.provider.repair()
		if err := r.commands(ctx,
			[]string{"claims", allPrompts, "--parked", "--limit", "3"},
			[]string{"retry", allPrompts, "--note", "the provider is repaired"},
		); err != nil {
			return err
		}
	}
}

func (r *run) finish(ctx context.Context) error {
	fmt.Println("\n# No more work is coming. The report can start, and the workers exit after it.")
	if err := r.h.Run(ctx, "queue", "finish", allPrompts); err != nil {
		return err
	}
	if err := r.h.Join(ctx); err != nil {
		return err
	}
	return r.h.Run(ctx, "results", reportKey)
}

func (r *run) commands(ctx context.Context, lines ...[]string) error {
	for _, args := range lines {
		if err := r.h.Run(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

// await polls the counts of the prompts until reached accepts them. It gives up only if the counts stop changing.
func (r *run) await(ctx context.Context, reached func(*boardpb.NamespaceCounts) bool) (counts *boardpb.NamespaceCounts, err error) {
	const patience = 2 * time.Minute
	for changed := time.Now(); time.Since(changed) < patience; time.Sleep(100 * time.Millisecond) {
		queue, _, err := r.h.Board.Queue(ctx, allPrompts, client.ReadOptions{})
		if err != nil || reached(queue.GetCounts()) {
			return queue.GetCounts(), err
		}
		if !proto.Equal(counts, queue.GetCounts()) {
			counts, changed = queue.GetCounts(), time.Now()
		}
	}
	return nil, fmt.Errorf("the queue has not moved for %v: %v", patience, counts)
}

// writePrompts writes the file of prompts. It interleaves the five parts, so that each part is half done when half of the run is.
func writePrompts(path string) error {
	parts := []string{"algebra", "code", "history", "law", "poetry"}
	var file bytes.Buffer
	for id := 1; id <= prompts; id++ {
		a, b := id, id%97
		p := prompt{ID: id, Part: parts[id%len(parts)], Text: fmt.Sprintf(question, a, b), Expected: a + b}
		if err := json.NewEncoder(&file).Encode(p); err != nil {
			return err
		}
	}
	return os.WriteFile(path, file.Bytes(), 0o600)
}
