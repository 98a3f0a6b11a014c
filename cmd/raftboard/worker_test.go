//go:build medium || long

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/needs"
)

// commandLine runs raftboard processes against one cluster.
type commandLine struct {
	*testing.T
	endpoints string
}

func onOneNode(t *testing.T, flags ...string) commandLine {
	t.Helper()
	_, addr := launchNode(t, flags...)
	c := commandLine{t, addr}
	c.run("node", "settings", "grace=1ms") // a new leader would let nothing expire for 10 s
	return c
}

func (c commandLine) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c commandLine) run(args ...string) string {
	c.Helper()
	stdout, stderr, status := raftboard(c, os.TempDir(), []string{"RAFTBOARD_ENDPOINTS=" + c.endpoints}, args...)
	if status != 0 {
		c.Fatalf("%v: exit status %d, %s", args, status, stderr)
	}
	return strings.TrimSpace(stdout)
}

func (c commandLine) start(args ...string) *background {
	c.Helper()
	return launchWith(c, []string{"RAFTBOARD_ENDPOINTS=" + c.endpoints}, args...)
}

func (c commandLine) prints(want string, args ...string) {
	c.Helper()
	if got := c.run(args...); !strings.Contains(got, want) {
		c.Fatalf("%v does not print %q: %s", args, want, got)
	}
}

func (c commandLine) endsWith(want int, process *background) {
	c.Helper()
	if got := process.ends(); got != want {
		c.Fatalf("%v: exit status %d, want %d", process.cmd.Args, got, want)
	}
}

// awaitLine waits until n claims stand in the line for a key.
func (c commandLine) awaitLine(key string, n int) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	for strings.Count(c.run("why", key), " in the line") != n {
		c.check(concurrent.Sleep(ctx, 250*time.Millisecond))
	}
}

func (c commandLine) fifo() string {
	path := filepath.Join(c.TempDir(), "fifo")
	needs.FIFO(c, path)
	return path
}

// signalGroup sends a signal as a terminal does.
func (c commandLine) signalGroup(process *background, s syscall.Signal) {
	c.Helper()
	needs.Unix(c, "it sends a signal to a process group")
	group, err := os.FindProcess(-process.cmd.Process.Pid)
	c.check(err)
	c.check(group.Signal(s))
}

func (c commandLine) board() *client.Board {
	conn, err := client.Dial(client.Config{Endpoints: []string{c.endpoints}, As: "worker-1"})
	c.check(err)
	c.Cleanup(func() { c.check(conn.Close()) })
	return conn.Board("default")
}

func TestWorkDrainsAtTheFirstCtrlC(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	c.run("post", "claims/a", "1")
	c.run("post", "claims/b", "1")
	gate := c.fifo()
	worker := c.start("work", "claims/*", "--", "sh", "-c", `echo began >&2; cat "$0"`, gate)
	worker.says("began")
	c.signalGroup(worker, syscall.SIGINT)
	worker.says("draining")
	c.check(os.WriteFile(gate, []byte("finished"), 0o600))
	c.endsWith(0, worker)
	c.prints(`"finished"`, "get", "claims/a", "--raw")
	c.prints(`"attempts":0`, "get", "claims/b", "-o", "json")
}

func TestWorkLeavesNoProcessBehind(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	c.run("post", "claims/a", "1")
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL} {
		// A grandchild holds the FIFO open for as long as it lives.
		path := c.fifo()
		alive, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		c.check(err)
		worker := c.start("work", "claims/*", "--ttl", "1h", "--", "sh", "-c", `read -r item; exec 3>"$0"; sleep 120 & echo "attempt $RAFTBOARD_ATTEMPT" >&2; wait`, path)
		worker.says("] attempt 1")
		c.signalGroup(worker, s)
		if s != syscall.SIGKILL {
			worker.says("draining")
			c.check(concurrent.Sleep(t.Context(), 2*cli.SameSignal)) // any sooner, it counts as the same signal
			c.signalGroup(worker, s)
			worker.says("given back claims/a")
			c.endsWith(130, worker)
		}
		c.check(alive.SetReadDeadline(time.Now().Add(30 * time.Second)))
		if _, err := io.ReadAll(alive); err != nil {
			t.Errorf("the grandchild outlived %v: %v", s, err)
		}
		c.check(alive.Close())
	}
	c.run("claim", "claims/a", "--wait", "1m") // long before the killed worker's lease would end
}

func TestHoweverRunOrWorkEndsTheChildStopsAndTheItemIsFree(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	const obedient, stubborn = `echo began >&2; exec sleep 120`, `trap 'echo ignoring >&2' TERM; echo began >&2; for n in $(seq 120); do sleep 1; done`
	// Children inherit the default action of a handled signal, even if this test runs under nohup.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	for i, ending := range []struct {
		command, script string
		first, second   syscall.Signal
	}{
		{"run --claim", obedient, syscall.SIGHUP, 0},
		{"work", obedient, syscall.SIGHUP, 0},
		{"run --claim", stubborn, syscall.SIGINT, syscall.SIGINT},
		{"run --claim", stubborn, syscall.SIGINT, syscall.SIGKILL},
	} {
		key, path := fmt.Sprint("claims/", i), c.fifo()
		c.run("post", key, "1")
		alive, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		c.check(err)
		process := c.start(append(strings.Fields(ending.command), key, "--ttl", "1h", "--", "sh", "-c", `exec 3>"$0"; `+ending.script, path)...)
		process.says("began")
		c.signalGroup(process, ending.first)
		if ending.second == 0 {
			c.endsWith(130, process)
		} else {
			process.says("ignoring")
			c.check(concurrent.Sleep(t.Context(), 2*cli.SameSignal))
			c.signalGroup(process, ending.second)
		}
		c.check(alive.SetReadDeadline(time.Now().Add(time.Minute)))
		if _, err := io.ReadAll(alive); err != nil {
			t.Errorf("%+v: the child lives on: %v", ending, err)
		}
		c.check(alive.Close())
		c.run("claim", key, "--wait", "1m")
	}
}

func TestRunGoesOnUnderNohup(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	c.endsWith(0, begin(t, []string{"RAFTBOARD_ENDPOINTS=" + c.endpoints},
		exec.Command("nohup", "raftboard", "run", "--claim", "claims/a", "--", "sh", "-c", "kill -HUP $PPID; raftboard claims")))
	c.prints("claims/a", "watch", "--from", "1", "--kinds", "complete", "--count", "1")
}

func TestWorkPassesOnMorePrerequisitesThanAVariableHolds(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	b, last := c.board(), &boardpb.Item{Key: "claims/last", Value: []byte("1")}
	for range 4 {
		op := &boardpb.Enqueue{}
		for range 256 {
			key := fmt.Sprintf("claims/n%063d", len(last.Needs))
			op.Items, last.Needs = append(op.Items, &boardpb.Item{Key: key, Value: []byte("1")}), append(last.Needs, key)
		}
		_, err := b.Enqueue(t.Context(), op)
		c.check(err)
	}
	_, err := b.Enqueue(t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{last}})
	c.check(err)
	c.check(b.Work(t.Context(), client.WorkOptions{Pattern: "claims/n*", Concurrency: 32, UntilEmpty: true},
		func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{Result: []byte("2")}, nil
		}))
	c.prints("1024", "run", "--next", "claims/*", "--", "sh", "-c", `grep -c '@2$' "$RAFTBOARD_NEEDS_FILE"`)
}
