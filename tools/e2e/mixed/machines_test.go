//go:build wine

package mixed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client/localcluster"
)

const (
	armNode  = 2 // its index in Nodes
	patience = 10 * time.Minute
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func binary(t *testing.T, variable string) string {
	path := os.Getenv(variable)
	if path == "" {
		t.Fatalf("this test needs %s: run .ci/run mixed", variable)
	}
	return path
}

type cluster struct {
	*localcluster.Cluster
	t   *testing.T
	dir string
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	store := t.TempDir()
	site := func(node int) (host string, enter []string) {
		program := []string{binary(t, "RAFTBOARD_BIN")}
		if node == armNode {
			program = []string{"qemu-aarch64-static", binary(t, "RAFTBOARD_ARM")}
		}
		// The shell replaces Options.Binary, which is its first argument, with this node's program.
		script := fmt.Sprintf(`shift; exec '%s' "$@" --trace-file "$0"`, strings.Join(program, "' '"))
		return "127.0.0.1", []string{"sh", "-c", script, c.traceFile(node)}
	}
	var err error
	c.Cluster, err = localcluster.Start(t.Context(), localcluster.Options{
		Binary: "raftboard", Site: site, Dir: c.dir, Nodes: 3, TLS: true, Auth: "token", As: "lead",
		Flags: []string{"--attachments", store},
		Say:   func(who, what string) { t.Log(who, what) },
	})
	t.Cleanup(c.Close)
	must(t, err)
	must(t, c.AwaitLevel(t.Context()))
	return c
}

func (c *cluster) traceFile(node int) string {
	return filepath.Join(c.dir, fmt.Sprintf("trace-%d.jsonl", node))
}

func (c *cluster) makeLeader(node int) {
	ctx := c.t.Context()
	name := c.Nodes[node].Name
	must(c.t, c.Await(ctx, patience, name+" did not become the leader", func() bool {
		if c.Status(ctx).GetLeader().GetName() == name {
			return true
		}
		_, _ = c.Client.Cluster().StepDown(ctx, name) // it is refused while the node catches up
		return false
	}))
}

// A machine has the command line and a login of its own. All machines work in one folder.
type machine struct {
	t       *testing.T
	program []string
	dir     string
	env     []string
}

func (c *cluster) linuxMachine(dir string) *machine {
	program := binary(c.t, "RAFTBOARD_BIN")
	return &machine{t: c.t, dir: dir, program: []string{program}, env: []string{
		"RAFTBOARD_CONFIG_DIR=" + c.t.TempDir(),
		"PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH"),
	}}
}

func (c *cluster) windowsMachine(dir string) *machine {
	program := binary(c.t, "RAFTBOARD_EXE")
	return &machine{t: c.t, dir: dir, program: []string{"wine", program}, env: []string{
		"RAFTBOARD_CONFIG_DIR=" + windowsPath(c.t.TempDir()),
		"WINEPATH=" + windowsPath(filepath.Dir(program)) + ";" + os.Getenv("WINEPATH"),
		"PYTHONDONTWRITEBYTECODE=", `PYTHONPYCACHEPREFIX=C:\bytecode`, // or each job would compile Python's library
	}}
}

func windowsPath(path string) string { return "Z:" + strings.ReplaceAll(path, "/", `\`) }

func (c *cluster) logIn(m *machine, name, roles string) {
	invitation := c.linuxMachine(c.dir).run("invite", name, "--role", roles, "--data-dir", c.Nodes[0].Name, "--timeout", "1m")
	m.run("login", strings.TrimSpace(invitation))
}

func (m *machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.output(m.t.Context(), args...)
	must(m.t, err)
	return out
}

func (m *machine) output(ctx context.Context, args ...string) (string, error) {
	var notes strings.Builder
	cmd := exec.CommandContext(ctx, m.program[0], slices.Concat(m.program[1:], args)...)
	cmd.Dir, cmd.Stderr = m.dir, &notes
	cmd.Env = append(os.Environ(), m.env...)
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &notes)
	}
	return string(out), nil
}
