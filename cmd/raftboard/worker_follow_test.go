//go:build medium || long

package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
	"raftboard/client/typed"
	"raftboard/internal/concurrent"
)

func (u loggedIn) until(what string, holds func() bool) {
	u.Helper()
	ctx, cancel := context.WithTimeout(u.Context(), 45*time.Second)
	defer cancel()
	for !holds() {
		if concurrent.Sleep(ctx, 100*time.Millisecond) != nil {
			u.Fatalf("waited in vain until %s", what)
		}
	}
}

// It sets variables, so it cannot run in parallel.
func TestChildrenAndTheSavedLoginFollowTheClusterToANewNode(t *testing.T) {
	c, first := commandLine{T: t}, launchManaged(t, "n1", "--init")
	operator, user := loggedIn{t, t.TempDir()}, loggedIn{t, t.TempDir()}
	operator.run("login", operator.run("invite", "olga", "--role", "operator,orchestrator", "--data-dir", first.data))
	user.run("login", operator.run("invite", "ann"))
	operator.run("post", "claims/work/1", "1")

	const child = `env > "$0.env"; echo began >&2; cat "$0"; `
	var gates []string
	start := func(env []string, command, then string) *background {
		gate := c.fifo()
		gates = append(gates, gate)
		args := append(strings.Fields(command), "--", "sh", "-c", child+then, gate)
		if strings.HasSuffix(command, "--exec") {
			args = append(strings.Fields(command), strings.ReplaceAll(child, "$0", gate)+then)
		}
		parent := launchWith(t, append(user.env(), env...), args...)
		parent.says("began")
		return parent
	}
	oneEndpoint := []string{"RAFTBOARD_ENDPOINTS=" + first.grpc, "RAFTBOARD_PROFILE=default"}
	worker := start(nil, "work claims/work/*", `raftboard progress half && raftboard step a -- echo stepped >&2`)
	others := []*background{
		start(oneEndpoint, "run --claim claims/run", `raftboard lock inner -- raftboard list`),
		start(oneEndpoint, "lock outer", `raftboard list`),
		start(oneEndpoint, "watch claims/** --from 1 --count 1 --exec", `raftboard list`),
	}
	killed := start(oneEndpoint, "run --claim claims/killed --ttl 10m", "")
	variables := func() map[string]string {
		text, err := os.ReadFile(gates[0] + ".env")
		c.check(err)
		found := map[string]string{}
		for line := range strings.SplitSeq(string(text), "\n") {
			if name, value, _ := strings.Cut(line, "="); strings.HasPrefix(name, "RAFTBOARD_") {
				found[name] = value
			}
		}
		return found
	}
	oldJob := variables()

	second := launchManaged(t, "n2", "--join", operator.run("invite", "--node"))
	operator.until("the new node votes", func() bool { return strings.Contains(operator.run("status"), "2/2 voters") })
	operator.run("node", "remove", "n1", "--yes")
	first.signal(syscall.SIGKILL)
	user.until("the worker has passed the new addresses on", func() bool {
		p, _ := profile.Store(user.dir).Read("default")
		file, _ := os.ReadFile(oldJob["RAFTBOARD_NODES_FILE"])
		saved := slices.Equal(p.Endpoints, []string{second.grpc}) && slices.Contains(p.URLs, second.url)
		return saved && strings.Contains(string(file), second.url)
	})
	for _, gate := range gates[:4] {
		c.check(os.WriteFile(gate, nil, 0))
	}
	worker.says("stepped")
	for _, parent := range others {
		c.endsWith(0, parent)
	}
	killed.signal(syscall.SIGKILL)
	user.run("claim", "claims/killed", "--wait=30s")
	user.until("the guard has removed the file", func() bool {
		left, _ := filepath.Glob(filepath.Join(killed.cmd.Dir, "raftboard-nodes-*"))
		return len(left) == 0
	})

	operator.run("post", "claims/work/2", "1")
	worker.says("began")
	newJob := variables()
	if got, want := newJob["RAFTBOARD_ENDPOINTS"], second.grpc+","+first.grpc; got != want {
		t.Errorf("a new job has the endpoints %s, want %s", got, want)
	}
	if got, want := newJob["RAFTBOARD_URL"], second.url+","+first.url; got != want {
		t.Errorf("a new job has the URLs %s, want %s", got, want)
	}

	for name, value := range oldJob {
		t.Setenv(name, value)
	}
	board, err := typed.Connect(t.Context())
	c.check(err)
	_, err = board.Client().Set(t.Context(), "claims/typed", []byte("1"), client.SetOptions{})
	c.check(err)
	c.check(board.Close())
	if _, _, status := raftboard(t, user.dir, []string{"RAFTBOARD_ENDPOINTS=" + unusedAddr()}, "list"); status == 0 {
		t.Error("a job that names other endpoints has reached its worker's cluster")
	}
}

func TestAStepAndAWatchSayWhyTheyWait(t *testing.T) {
	t.Parallel()
	node, addr := launchNode(t)
	c := commandLine{t, addr}
	gate := c.fifo()
	c.run("post", "claims/a", "1")
	job := c.start("run", "--claim", "claims/a", "--ttl", "10m", "--", "sh", "-c", `echo began >&2; cat "$0"; raftboard step plan -- true`, gate)
	watch := c.start("watch", "claims/*", "--from", "1", "--exec", "echo began >&2")
	job.says("began")
	watch.says("began")
	node.signal(syscall.SIGKILL)
	node.ends()
	c.check(os.WriteFile(gate, nil, 0))
	if line := job.says("the step plan waits"); !strings.Contains(line, addr) {
		t.Errorf("the step does not name the node: %s", line)
	}
	watch.says("waiting, because no node can be reached: " + addr)
}
