//go:build compat

package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftboard/client/localcluster"
	"raftboard/internal/platform"
)

// patience bounds a script, which may compile a Go program. Only a failing test uses it up.
const patience = 10 * time.Minute

// startNode comes before a script that starts no node itself.
const startNode = `raftboard dev >node.log 2>&1 &
until raftboard list >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func setting(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Fatalf("this test needs %s: run tools/compat.sh manual", name)
	}
	return value
}

// run runs a script in a new directory with the files, beside a new node, and returns all that it has printed.
func run(t *testing.T, script string, files map[string]string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"node_modules", "package.json"} {
		must(t, os.Symlink(filepath.Join(setting(t, "COMPAT_PROJECT"), name), filepath.Join(dir, name)))
	}
	ports, releasePorts, err := localcluster.ReservePorts(3)
	t.Cleanup(releasePorts)
	must(t, err)
	grpc, web := fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	env := []string{"RAFTBOARD_GRPC_ADDR=" + grpc, "RAFTBOARD_ENDPOINTS=" + grpc, "RAFTBOARD_HTTP_ADDR=" + web, "RAFTBOARD_URL=http://" + web,
		fmt.Sprint("PORT=", ports[2])}
	ownPort := strings.NewReplacer("localhost:8972", web)
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(ownPort.Replace(text)), 0o600))
	}
	// curl prints as on a terminal, and ends each answer's line.
	must(t, os.WriteFile(filepath.Join(dir, ".curlrc"), []byte("silent\nshow-error\nwrite-out = \"\\n\"\n"), 0o600))
	env, script = append(env, "CURL_HOME="+dir), ownPort.Replace(script)
	if !strings.Contains(script, "raftboard dev") {
		script = startNode + script
	}
	// A pipe would stay open for as long as the node runs.
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(t, err)
	shell := command(t, dir, env, script)
	shell.Stdout, shell.Stderr = output, output
	must(t, shell.Start())
	err = shell.Wait()
	platform.KillOrphanedGroup(shell.Process.Pid)
	must(t, output.Close())
	return readFile(t, output.Name()), err
}

// command is a shell with this tree's command line and Python package. $TREE names this tree.
func command(t *testing.T, dir string, env []string, script string) *exec.Cmd {
	t.Helper()
	tree, err := filepath.Abs("../../../..")
	must(t, err)
	own := t.TempDir()
	must(t, os.Symlink(setting(t, "COMPAT_NEW_BINARY"), filepath.Join(own, "raftboard")))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	shell := exec.CommandContext(ctx, "sh", "-ec", script)
	shell.Dir, shell.SysProcAttr = dir, platform.OwnGroup()
	shell.Env = append(append(os.Environ(), env...), "PATH="+own+":"+os.Getenv("PATH"), "TREE="+tree, "TMPDIR="+own, "RAFTBOARD_CONFIG_DIR="+own,
		"RAFTBOARD_TIMEOUT=1m", "PYTHONPATH="+tree+"/client/python/src", "PYTHONDONTWRITEBYTECODE=1", "no_proxy=*")
	return shell
}
