//go:build medium || long

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// outageRig is a lone node that a test can kill and restart.
type outageRig struct {
	commandLine
	node *background
	data string
}

func newOutageRig(t *testing.T, items ...string) *outageRig {
	r := &outageRig{data: t.TempDir()}
	r.T = t
	r.node, r.endpoints = launchNode(t, "--data-dir", r.data)
	for _, key := range items {
		r.run("post", key, "1")
	}
	return r
}

func (r *outageRig) killNode() {
	r.node.signal(syscall.SIGKILL)
	r.node.ends()
}

func (r *outageRig) restartNode() {
	r.node, _ = launchNode(r.T, "--data-dir", r.data, "--grpc-addr", r.endpoints)
}

// heldJob is a command that waits for its gate, with a daemon beside it.
type heldJob struct {
	holder    *background
	gate      string
	woken     string // exists once the command has acted on a SIGTERM
	processes []platform.Process
}

const heldScript = `trap 'touch "$1"; exit 1' TERM; setsid sleep 120 >/dev/null 2>&1 & daemon=$!
echo "began $$ $daemon" >&2; cat "$0" & wait $!; kill $daemon`

func (r *outageRig) hold(line string) *heldJob {
	r.Helper()
	j := &heldJob{gate: r.fifo(), woken: filepath.Join(r.TempDir(), "woken")}
	j.holder = r.start(append(strings.Fields(line), "--", "sh", "-c", heldScript, j.gate, j.woken)...)
	_, ids, _ := strings.Cut(j.holder.says("began "), "began ")
	for id := range strings.FieldsSeq(ids) {
		n, _ := strconv.Atoi(id)
		p, _ := platform.FindProcess(n)
		j.processes = append(j.processes, p)
		r.Cleanup(func() {
			if p.Runs() {
				_ = syscall.Kill(p.ID, syscall.SIGKILL)
			}
		})
	}
	return j
}

// await waits until the kernel shows each of the job's processes as wanted.
func (r *outageRig) await(j *heldJob, what string, wanted func(platform.Process) bool) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), 20*time.Second)
	defer cancel()
	for _, p := range j.processes {
		for !wanted(p) {
			if concurrent.Sleep(ctx, 10*time.Millisecond) != nil {
				r.Fatalf("the process %d is not %s", p.ID, what)
			}
		}
	}
}

func isSuspended(p platform.Process) bool {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(p.ID) + "/stat")
	return strings.Contains(string(stat), ") T ")
}

func isGone(p platform.Process) bool { return !p.Runs() }

func (r *outageRig) wantKilledAsleep(j *heldJob) {
	r.Helper()
	r.await(j, "gone", isGone)
	if _, err := os.Stat(j.woken); err == nil {
		r.Errorf("the command of %v ran without its lease", j.holder.cmd.Args)
	}
}

func TestACommandIsSuspendedThroughAnOutageAndRunsOnce(t *testing.T) {
	t.Parallel()
	r := newOutageRig(t, "claims/one", "claims/batch", "claims/run", "claims/nested", "claims/itself", "claims/drained")
	const work = "work --ttl 2s --max-attempts 1 --until-empty "
	printed := map[*heldJob]string{
		r.hold(work + "claims/one"):                                 "2",
		r.hold(work + "claims/batch --batch 2"):                     `{"key":"claims/batch","result":2}`,
		r.hold(work + "claims/nested -- raftboard lock a --ttl 1h"): "2",
		r.hold("run --ttl 2s --claim claims/run"):                   "",
		r.hold("lock b --ttl 2s"):                                   "",
	}
	completes := filepath.Join(t.TempDir(), "completes")
	r.check(os.WriteFile(completes, []byte(`raftboard complete "$RAFTBOARD_KEY"; shift; exec "$@"`), 0o600))
	printed[r.hold(work+"claims/itself --require-finish -- sh "+completes)] = ""
	drained := r.hold("work --ttl 2s claims/drained")
	printed[drained] = "2"
	r.killNode()
	for j := range printed {
		r.await(j, "suspended", isSuspended)
		j.holder.says("is suspended")
	}
	drained.holder.signal(syscall.SIGTERM)
	r.restartNode()
	for j, output := range printed {
		j.holder.says("goes on")
		r.check(os.WriteFile(j.gate, []byte(output), 0o600))
		r.endsWith(0, j.holder)
		r.await(j, "gone", isGone)
	}
	for _, name := range []string{"one", "batch", "run", "nested", "drained"} {
		item := r.run("get", "claims/"+name, "-o", "json")
		if !strings.Contains(item, `"state":"done"`) || !strings.Contains(item, `"generation":1`) {
			t.Errorf("it is not done by its first attempt: %s", item)
		}
	}
}

func TestASuspendedCommandNeverRunsWithoutItsLease(t *testing.T) {
	t.Parallel()
	r := newOutageRig(t, "claims/lost", "claims/run", "claims/aborted", "claims/killed", "claims/unguarded")
	lost := []*heldJob{r.hold("work claims/lost --ttl 2s"), r.hold("run --claim claims/run --ttl 2s"), r.hold("lock a --literal --ttl 2s")}
	aborted, killed, unguarded := r.hold("work claims/aborted --ttl 2s"), r.hold("work claims/killed --ttl 2s"), r.hold("work claims/unguarded --ttl 2s")
	r.killNode()
	for _, j := range append(lost, aborted, killed, unguarded) {
		r.await(j, "suspended", isSuspended)
		j.holder.says("is suspended")
	}

	aborted.holder.signal(syscall.SIGINT)
	aborted.holder.says("draining")
	r.check(concurrent.Sleep(t.Context(), 2*cli.SameSignal))
	aborted.holder.signal(syscall.SIGINT)
	r.wantKilledAsleep(aborted)

	killed.holder.signal(syscall.SIGKILL)
	r.wantKilledAsleep(killed)

	self, _ := os.Executable()
	for _, p := range platform.Processes() {
		program, _ := os.Readlink("/proc/" + strconv.Itoa(p.ID) + "/exe")
		if isGuard := p.Parent == unguarded.holder.cmd.Process.Pid && program == self; isGuard {
			r.check(syscall.Kill(p.ID, syscall.SIGKILL))
		}
	}
	unguarded.holder.signal(syscall.SIGKILL)
	r.wantKilledAsleep(unguarded)

	// These holders miss the node's return, and their leases are taken from them meanwhile.
	for _, j := range lost {
		j.holder.signal(syscall.SIGSTOP)
	}
	r.restartNode()
	r.run("release", "claims/lost", "--force")
	r.run("claim", "claims/lost", "--ttl", "1h", "--as", "successor")
	r.run("release", "claims/run", "--force")
	r.run("unlock", "a", "--literal", "--force")
	for _, j := range lost {
		j.holder.signal(syscall.SIGCONT)
		r.wantKilledAsleep(j)
	}
	r.endsWith(4, lost[1].holder)
	r.endsWith(4, lost[2].holder)
}

// Suspending the client of a container would leave the container running, whereas the client passes a SIGTERM on.
func TestACommandThatCannotBeSuspendedIsStoppedAndUsesNoAttempt(t *testing.T) {
	t.Parallel()
	r := newOutageRig(t, "claims/work", "claims/run")
	shell, err := exec.LookPath("sh")
	r.check(err)
	docker := filepath.Join(t.TempDir(), "docker")
	r.check(os.Symlink(shell, docker))
	const script = `trap 'echo told to stop >&2; exit 1' TERM; echo "attempt $RAFTBOARD_ATTEMPT began" >&2; sleep 120 & wait`
	worker := r.start("work", "claims/work", "--ttl", "2s", "--max-attempts", "1", "--", docker, "-c", script)
	run := r.start("run", "--claim", "claims/run", "--ttl", "2s", "--", docker, "-c", script)
	worker.says("attempt 1 began")
	run.says("attempt 1 began")
	r.killNode()
	worker.says("told to stop")
	run.says("told to stop")
	r.restartNode()
	worker.says("attempt 1 began")
	run.says("was lost: expired; the command was stopped")
	r.endsWith(4, run)
}
