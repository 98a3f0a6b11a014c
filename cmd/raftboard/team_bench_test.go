package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	"raftboard/cmd/raftboard/bench"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/mcp"
	"raftboard/internal/concurrent"
)

var (
	teamAgents = flag.Int("team-agents", 200, "agents that BenchmarkTeam connects")
	teamLocks  = flag.Int("team-locks", 10_000, "locks beside which it takes one more")
	teamRounds = flag.Int("team-rounds", 5, "how often it reaches each agent, and rounds of 200 locks")
	teamWindow = flag.Duration("team-window", 30*time.Second, "how long it measures each kind of idle agents")
)

// BenchmarkTeam shows on three node processes how soon a waiting agent hears of something, what idle agents cost
// the nodes, and what a lock costs beside many others.
// The agents run in this process and talk over pipes, so the figures leave out their hosts. The goals for 200 waiting agents
// are a p99 under 100 ms, and 5 % of a core.
func BenchmarkTeam(b *testing.B) {
	if *teamAgents < 1 || *teamLocks < 1 || *teamRounds < 1 || *teamWindow <= 0 {
		b.Fatal("-team-agents, -team-locks, -team-rounds and -team-window must be above 0")
	}
	b.Run("reach", func(b *testing.B) {
		startSteering(b, *teamRounds).team(*teamAgents).reach(time.Second, 10*time.Millisecond)
	})
	b.Run("idle", func(b *testing.B) { startSteering(b, 1).idle(*teamAgents, *teamWindow) })
	b.Run("lock", func(b *testing.B) { startSteering(b, *teamRounds).lockBeside(*teamLocks, 200) })
}

func TestTheTeamBenchmarkAddsUpAtASmallSize(t *testing.T) {
	t.Parallel()
	got := &reportedMetrics{T: t, byUnit: map[string]float64{}}
	s := startSteering(got, 1)
	s.team(2).reach(0, 0)
	s.lockBeside(10, 2)
	for _, unit := range []string{"send-bb_inbox-p99-ms", "send-bb_claim-p99-ms", "cancel-bb_inbox-p99-ms", "cancel-bb_claim-p99-ms", "x-file", "x-directory"} {
		if !(got.byUnit[unit] > 0) {
			t.Errorf("%s is %v", unit, got.byUnit[unit])
		}
	}
}

// benchTeam is a lead with the Go client, and agents that each have an MCP bridge and its connections.
type benchTeam struct {
	*steeringBench
	lead   *client.Board
	agents []*benchAgent
}

type benchAgent struct {
	name    string
	session *sdk.ClientSession
}

func (s *steeringBench) team(agents int) *benchTeam {
	t := &benchTeam{steeringBench: s, agents: make([]*benchAgent, agents)}
	t.lead, _ = s.roomyBoard("team")
	var bridges sync.WaitGroup
	s.b.Cleanup(bridges.Wait)
	s.all(agents, func(ctx context.Context, i int) (err error) {
		a := &benchAgent{name: fmt.Sprint("agent-", i)}
		t.agents[i] = a
		stdin, toBridge := io.Pipe()
		fromBridge, stdout := io.Pipe()
		bridges.Go(func() {
			bridge := mcp.Bridge{Client: client.Config{Endpoints: s.Endpoints(i % len(s.Nodes)), As: a.name}, Board: t.lead.Name()}
			err := bridge.Serve(s.b.Context(), stdin, stdout)
			if stdout.CloseWithError(err); err != nil {
				s.b.Error(err)
			}
		})
		host := sdk.NewClient(&sdk.Implementation{Name: "bench"}, nil)
		if a.session, err = host.Connect(s.b.Context(), &sdk.IOTransport{Reader: fromBridge, Writer: toBridge}, nil); err == nil {
			_, err = a.call(ctx, "bb_claim", map[string]any{"next": noItems}) // the bridge connects, and opens its loop
		}
		return err
	})
	return t
}

// noItems matches nothing, so a claim by it waits.
const noItems = "claims/none-*"

func (a *benchAgent) call(ctx context.Context, tool string, args map[string]any) (text string, err error) {
	res, err := a.session.CallTool(ctx, &sdk.CallToolParams{Name: tool, Arguments: args})
	if err != nil {
		return "", err
	}
	for _, c := range res.Content {
		if part, is := c.(*sdk.TextContent); is {
			text += part.Text
		}
	}
	if res.IsError {
		err = fmt.Errorf("%s of %s: %s", tool, a.name, text)
	}
	return text, err
}

// await waits in a tool again and again, until an answer contains a text.
func (a *benchAgent) await(ctx context.Context, tool, want string) error {
	args := map[string]any{"wait": 50}
	if tool == "bb_claim" {
		args["next"] = noItems
	}
	for {
		if text, err := a.call(ctx, tool, args); err != nil || strings.Contains(text, want) {
			return err
		}
	}
}

// each runs something for every agent, until it returns or stop is called.
func (t *benchTeam) each(run func(ctx context.Context, i int, a *benchAgent) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.b.Context())
	var running sync.WaitGroup
	for i, a := range t.agents {
		running.Go(func() {
			if err := run(ctx, i, a); err != nil && ctx.Err() == nil {
				t.b.Error(err)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// reach measures the time from the start of a send or a cancel until the agent has its tool's answer.
func (t *benchTeam) reach(settle, gap time.Duration) {
	for _, tool := range []string{"bb_inbox", "bb_claim"} {
		for _, what := range []string{"send", "cancel"} {
			var took []time.Duration
			for round := range t.rounds {
				took = append(took, t.reachEach(what, tool, round, settle, gap)...)
			}
			slices.Sort(took)
			for name, percent := range map[string]int{"p50": 50, "p99": 99} {
				t.b.ReportMetric(took[len(took)*percent/100].Seconds()*1000, fmt.Sprintf("%s-%s-%s-ms", what, tool, name))
			}
			t.b.Logf("%s to an agent in %s: the slowest of %d took %v", what, tool, len(took), took[len(took)-1])
		}
	}
}

// reachEach reaches one agent after the other. Each then waits again, so that all the others are waiting at every moment.
func (t *benchTeam) reachEach(what, tool string, round int, settle, gap time.Duration) (took []time.Duration) {
	ctx, cancel := context.WithTimeout(t.b.Context(), 5*time.Minute)
	defer cancel()
	prefix := fmt.Sprintf("claims/%s-%d-", tool, round)
	want := func(i int) string { return fmt.Sprint(prefix, i) }
	if what == "cancel" {
		t.postItems(t.lead, prefix, len(t.agents), []byte("1"))
	} else if tool == "bb_claim" {
		want = func(int) string { return "unread" } // the line of news holds no text of others
	}
	t.all(len(t.agents), func(ctx context.Context, i int) error {
		_, err := t.agents[i].call(ctx, "bb_inbox", nil) // nothing old may end a wait
		if err == nil && what == "cancel" {
			_, err = t.agents[i].call(ctx, "bb_claim", map[string]any{"key": want(i)})
		}
		return err
	})
	type answer struct {
		agent int
		at    time.Time
		err   error
	}
	answers := make(chan answer, len(t.agents))
	defer t.each(func(ctx context.Context, i int, a *benchAgent) error {
		err := a.await(ctx, tool, want(i))
		answers <- answer{i, time.Now(), err}
		return a.await(ctx, tool, "\x00")
	})()
	t.letPass(settle)
	for i, a := range t.agents {
		t.letPass(gap)
		began := time.Now()
		var err error
		if what == "cancel" {
			_, err = t.lead.Cancel(ctx, client.Selection{Keys: []string{want(i)}}, client.CancelOptions{})
		} else {
			_, err = t.lead.Send(ctx, client.Letter{To: []string{a.name}, Text: "please look at " + want(i)})
		}
		t.check(err)
		select {
		case got := <-answers:
			if t.check(got.err); got.agent != i || got.at.Before(began) {
				t.b.Fatalf("%s answered before its %s", t.agents[got.agent].name, what)
			}
			took = append(took, got.at.Sub(began))
		case <-ctx.Done():
			t.b.Fatalf("the %s never reached %s in %s", what, a.name, tool)
		}
	}
	return took
}

// letPass waits in real time, which only the benchmark does: its test asks for no pause.
func (s *scale) letPass(d time.Duration) { s.check(concurrent.Sleep(s.b.Context(), d)) }

// idle reports the CPU time of all nodes, in percent of one core.
func (s *steeringBench) idle(agents int, window time.Duration) {
	spent := func() (sum time.Duration) {
		for _, pid := range s.pids() {
			own, err := bench.CPUTime(pid)
			s.check(err)
			sum += own
		}
		return sum
	}
	measure := func(name string) {
		s.letPass(window / 10)
		before, began := spent(), time.Now()
		s.letPass(window)
		s.b.ReportMetric(100*(spent()-before).Seconds()/time.Since(began).Seconds(), "%core-"+name)
	}
	measure("no-agents")
	t := s.team(agents)
	measure("connected")
	wait := func(tool, name string) {
		defer t.each(func(ctx context.Context, _ int, a *benchAgent) error { return a.await(ctx, tool, "\x00") })()
		measure(name)
	}
	wait("bb_inbox", "in-bb_inbox")
	wait("bb_claim", "in-bb_claim")
	s.postItems(t.lead, "claims/held-", agents, []byte("1"))
	s.all(agents, func(ctx context.Context, i int) error {
		_, err := t.agents[i].call(ctx, "bb_claim", map[string]any{"key": fmt.Sprint("claims/held-", i)})
		return err
	})
	measure("holding-an-item")
	s.expectCounts(t.lead, "claims/held-*", &boardpb.NamespaceCounts{Held: uint64(agents)})
}

// lockBeside takes a path on two boards in turn, of which one has other locks on both sides of that path.
func (s *steeringBench) lockBeside(others, locksPerRound int) {
	const perCall = 250
	ctx := s.b.Context()
	lock := func(loop *client.Loop, paths ...string) *client.Lock {
		got, res, err := loop.Lock(ctx, paths, client.LockOptions{Duration: time.Hour})
		if s.check(err); got == nil {
			s.b.Fatalf("a lock was answered with %v", res)
		}
		return got
	}
	_, alone := s.roomyBoard("alone")
	board, beside := s.roomyBoard("beside")
	paths := make([]string, others)
	for i := range paths {
		paths[i] = fmt.Sprintf("src/pkg%d/file%d.go", i%100, i)
	}
	for some := range slices.Chunk(paths, perCall) {
		holder, err := board.OpenLoop(ctx, client.LoopOptions{})
		s.check(err)
		lock(holder, some...)
	}
	figures := roundFigures{}
	for range s.rounds {
		for kind, path := range map[string]string{"file": "src/pkg5/file5.txt", "directory": "src/pkg5x"} {
			var total [2]time.Duration
			for i := range 2 * locksPerRound {
				began := time.Now()
				got := lock([]*client.Loop{alone, beside}[i%2], path)
				total[i%2] += time.Since(began)
				s.check(got.Unlock(ctx))
			}
			figures.add("ms-"+kind+"-alone", total[0].Seconds()*1000/float64(locksPerRound))
			figures.add("x-"+kind, total[1].Seconds()/total[0].Seconds())
		}
	}
	res, err := board.Unlock(ctx, []string{"."}, client.UnlockOptions{})
	if s.check(err); res.GetTally().GetChanged() != uint64(others) {
		s.b.Fatalf("the board had %v other locks at the end, want %d", res.GetTally(), others)
	}
	s.reportMedians(figures)
}
