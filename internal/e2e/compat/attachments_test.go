//go:build compat

package compat

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/deploy/localcluster"
	"raftboard/fsm"
	"raftboard/fsm/state"
)

func TestAReleasedWorkerRunsOrAwaitsAnItemWithFilesOnlyIfItKnowsAttachments(t *testing.T) {
	t.Parallel()
	ports, releasePorts, err := localcluster.ReservePorts(1)
	t.Cleanup(releasePorts)
	must(t, err)
	web := fmt.Sprint("127.0.0.1:", ports[0])
	c := startCluster(t, 1, newBinary, "--http-addr="+web)
	c.awaitLevel(fsm.MaxLevel)
	must(t, os.WriteFile(filepath.Join(c.dir, "scan.pdf"), []byte("%PDF-1.4"), 0o600))

	workers := map[string][]string{"command": {os.Getenv(oldBinary), "work", "claims/command-*", "--until-empty", "--", "echo", "1"}}
	if oldLevel() == 1 { // the first release has neither work nor a Python client
		workers["command"] = []string{os.Getenv(oldBinary), "run", "--next", "claims/command-*", "--", "echo", "1"}
	} else {
		workers["python"] = []string{cmp.Or(os.Getenv("TEST_PYTHON"), "python3"), "-Bc",
			`import raftboard; raftboard.Board().work("claims/python-*", lambda lease: 1, until_empty=True)`}
	}
	for name, args := range workers {
		queue := "claims/" + name
		c.run(newBinary, "post "+queue+"-files 1 --attach scan.pdf")
		c.run(newBinary, "post "+queue+"-plain 1")
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		worker := exec.CommandContext(ctx, args[0], args[1:]...)
		worker.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.dir, "RAFTBOARD_AS=old", "RAFTBOARD_ENDPOINTS=" + c.addrs[0],
			"RAFTBOARD_URL=http://" + web, "PYTHONPATH=" + os.Getenv(oldTree) + "/client/python/src"}
		out := new(bytes.Buffer)
		worker.Stdout, worker.Stderr = out, out
		must(t, worker.Start())
		if oldLevel() == 2 { // 0.2.0 knows no assignees, so it waits for every item that is meant for others
			c.run(newBinary, "results "+queue+"-plain --wait 30s")
			cancel()
			_ = worker.Wait()
		} else {
			err = worker.Wait()
		}
		cancel()
		done, knowsFiles := c.run(newBinary, "results "+queue+"-*"), oldLevel() >= state.Level4
		if err != nil || !strings.Contains(done, "-plain") || strings.Contains(done, "-files") != knowsFiles {
			t.Errorf("the %s worker ended with %v, and should have done the plain item, and the other only from 0.4.0 on:\n%s\n%s", name, err, out, done)
		}
		if knowsFiles {
			continue
		}
		if out, err := c.try(oldBinary, "claim "+queue+"-files"); err == nil {
			t.Errorf("a claim by key got the item: %s", out)
		}
		c.run(newBinary, "work "+queue+"-* --until-empty --max-attempts 1 -- /bin/true")
		c.run(newBinary, "results "+queue+"-files --wait 1s")
	}
}
