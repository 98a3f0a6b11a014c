//go:build compat

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The jobs double their input in a step, which notes each run in the file $RUNS.
const (
	shellJob = `n=$(cat); raftboard step double -- sh -c "echo $n >>$RUNS; echo $((2 * n))"`

	pythonWorker = `
import os, raftboard
def double(n):
    with open(os.environ["RUNS"], "a") as runs:
        print(n, file=runs)
    return 2 * n
raftboard.connect().work("claims/python-*", lambda lease: lease.step("double", double, lease.input), concurrency=2)`

	typescriptWorker = `
import { appendFileSync } from "node:fs";
import { connect } from "raftboard";
const double = (n) => (appendFileSync(process.env.RUNS, n + "\n"), 2 * n);
await (await connect()).work("claims/typescript-*", (job) => job.step("double", () => double(job.input)), { strict: true, concurrency: 2 });`
)

const itemsPerPost = 4

// releasedWorkers are the release's worker of each language, with a queue for each. None of them is ever restarted.
type releasedWorkers struct {
	c      *cluster
	names  []string
	posted int // to each queue
}

func startReleasedWorkers(c *cluster) *releasedWorkers {
	w, bin := &releasedWorkers{c: c}, c.t.TempDir()
	must(c.t, os.Symlink(os.Getenv(oldBinary), filepath.Join(bin, "raftboard")))
	for name, args := range map[string][]string{
		"shell":      {os.Getenv(oldBinary), "work", "claims/shell-*", "-j", "2", "--strict", "--", "sh", "-ec", shellJob},
		"python":     {"python", "-Bc", pythonWorker},
		"typescript": {"node", "--input-type=module", "-e", typescriptWorker},
	} {
		var output strings.Builder
		worker := exec.CommandContext(c.t.Context(), args[0], args[1:]...)
		worker.Dir, worker.Stdout, worker.Stderr, worker.WaitDelay = os.Getenv(oldProject), &output, &output, time.Second
		worker.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + bin, "TMPDIR=" + bin, "RAFTBOARD_AS=" + name, "RAFTBOARD_TIMEOUT=1m",
			"RAFTBOARD_ENDPOINTS=" + strings.Join(c.addrs, ","), "RAFTBOARD_URL=http://" + strings.Join(c.web, ",http://"),
			"PYTHONPATH=" + os.Getenv(oldTree) + "/client/python/src", "RUNS=" + filepath.Join(c.dir, name+".runs")}
		must(c.t, worker.Start())
		c.t.Cleanup(func() {
			if err := worker.Wait(); c.t.Failed() {
				c.t.Logf("the %s worker ended with %v:\n%s", name, err, &output)
			}
		})
		w.names = append(w.names, name)
	}
	return w
}

func (w *releasedWorkers) post() {
	w.c.t.Helper()
	for range itemsPerPost {
		w.posted++
		for _, name := range w.names {
			w.c.run(oldBinary, fmt.Sprintf("post claims/%s-%04d %d --timeout 1m", name, w.posted, w.posted))
		}
	}
}

// awaitResults checks that every item so far is done, with the right result.
func (w *releasedWorkers) awaitResults() {
	w.c.t.Helper()
	for _, name := range w.names {
		got := w.c.run(oldBinary, fmt.Sprintf("results claims/%s-* --wait %v --timeout 1m -o template={{.result}}", name, patience))
		if want := w.doubles(); !slices.Equal(strings.Fields(got), want) {
			w.c.t.Fatalf("the %s worker's results are %q, want %v", name, got, want)
		}
	}
}

// verify checks that each step has run once.
func (w *releasedWorkers) verify() {
	w.c.t.Helper()
	for _, name := range w.names {
		runs, err := os.ReadFile(filepath.Join(w.c.dir, name+".runs"))
		must(w.c.t, err)
		if got := strings.Fields(string(runs)); len(got) != w.posted {
			w.c.t.Errorf("the %s worker ran %d steps for %d items: %v", name, len(got), w.posted, got)
		}
	}
}

func (w *releasedWorkers) doubles() (numbers []string) {
	for n := 1; n <= w.posted; n++ {
		numbers = append(numbers, fmt.Sprint(2*n))
	}
	return numbers
}
