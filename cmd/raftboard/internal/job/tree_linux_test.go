package job

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"raftboard/internal/platform"
)

// sleeper prints its id once it is where the words before it have put it.
const sleeper = ` sh -c 'echo $$; exec sleep 600' `

// escapes starts six sleepers outside the process group, of which the first three lose their parents.
const escapes = `(setsid` + sleeper + `&); (env -i timeout 600` + sleeper + `&)
	setsid sh -c '(env -i "$@" &); exec sleep 600' -` + sleeper + `&
	timeout 600` + sleeper + `& setsid` + sleeper + `& env -i setsid` + sleeper + `& wait`

// guardLines keeps what a guard process would read.
type guardLines struct {
	strings.Builder
	io.Closer
}

func sleeperOf(t *testing.T, line string) platform.Process {
	id, _ := strconv.Atoi(line)
	p, found := platform.FindProcess(id)
	if !found {
		t.Errorf("%q is no process", line)
	}
	t.Cleanup(func() { _ = send(p, syscall.SIGKILL) })
	return p
}

func startSleepers(t *testing.T, guard *Guard, script string, n int) (process *Process, sleepers []platform.Process) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = r.Close(), w.Close() }()
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdout = w
	if process, err = guard.Start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { killTrees(process.census, &process.tree) })
	for lines := bufio.NewScanner(r); len(sleepers) < n && lines.Scan(); {
		sleepers = append(sleepers, sleeperOf(t, lines.Text()))
	}
	return process, sleepers
}

func wantRunning(t *testing.T, want bool, processes []platform.Process) {
	t.Helper()
	for _, p := range processes {
		if p.Runs() != want {
			t.Errorf("%+v runs: %v", p, !want)
		}
	}
}

func TestAStopEndsTheWholeTreeAndNoOther(t *testing.T) {
	guard := &Guard{pipe: &guardLines{}}
	process, own := startSleepers(t, guard, escapes, 6)
	_, others := startSleepers(t, guard, escapes, 6)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if fate := Fate(process.Wait(ctx)); fate != "; the command was stopped" {
		t.Errorf("its fate is %q", fate)
	}
	wantRunning(t, false, own)
	wantRunning(t, true, others)
}

func TestTheGuardEndsTheTreesOfRunningCommandsOnly(t *testing.T) {
	lines := &guardLines{}
	guard := &Guard{pipe: lines}
	_, running := startSleepers(t, guard, "trap '' TERM;"+escapes, 6)
	process, forgotten := startSleepers(t, guard, escapes, 6)
	process.Forget()
	guardCommands(strings.NewReader(lines.String()))
	wantRunning(t, false, running)
	wantRunning(t, true, forgotten)
}

func TestACommandWhoseDaemonRunsOnIsNotCalledStopped(t *testing.T) {
	runner := &Runner{Argv: []string{"sh", "-c", fmt.Sprintf("%s= setsid %s >&2 & wait", markVariable, sleeper)}, Guard: &Guard{pipe: &guardLines{}}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var daemons []platform.Process
	_, err := runner.Run(ctx, nil, nil, Log{Show: func(line []byte) {
		daemons = append(daemons, sleeperOf(t, strings.TrimSpace(string(line))))
		cancel()
	}})
	if !strings.Contains(Fate(err), "still runs") {
		t.Errorf("its fate is %q", Fate(err))
	}
	wantRunning(t, true, daemons)
}
